package runrecord

// Probe describes a baseline trial, in which a minimal program replaces the broker to show what the transport can carry. In
// the record of an ordinary case, Probe describes the comparison with such a baseline.
type Probe struct {
	// Set in the record of a probe.
	Name        string            `json:"name,omitempty"`        // raw | relay | echo | echo-relay
	Transport   string            `json:"transport,omitempty"`   // quic | tls | tcp; also set in the record of a case
	Hops        int               `json:"hops,omitempty"`        // connections that each message passes
	RTT         bool              `json:"rtt,omitempty"`         // whether Latency.EndToEnd is the round trip of an echo
	Unavailable map[string]string `json:"unavailable,omitempty"` // why a value is unknown, by the name of its field

	// Set in the record of a case. Ratio is the case's main figure divided by the probe's, for this pair of trials. The main
	// figure is payload bytes/s, p50, or wire bytes/s if the probe has one hop. Ratio is null if the pair was dropped.
	Against string   `json:"against,omitempty"` // the probe with which the case was paired
	Ratio   *float64 `json:"ratio"`             // the case's main figure over the probe's, in this pair
	Paired  *Paired  `json:"paired,omitempty"`  // results over all pairs; only in the case's record of the last pair
}

// Paired summarises all pairs of trials of a case and a probe.
type Paired struct {
	Pairs          int            `json:"pairs"`            // pairs in which both trials were valid
	DroppedByCase  int            `json:"dropped_by_case"`  // pairs in which the case was invalid
	DroppedByProbe int            `json:"dropped_by_probe"` // pairs in which only the probe was invalid
	Metrics        []PairedMetric `json:"metrics"`          // the figures that are compared
}

// PairedMetric compares one figure of the case and the probe over all pairs. Ratio is the Hodges-Lehmann estimate of case /
// probe. Low and High are the interval that a gate would give it. Too few pairs give none.
type PairedMetric struct {
	Name        string   `json:"name"`               // name of the figure
	Unit        string   `json:"unit"`               // unit of Case and Probe
	N           int      `json:"n"`                  // pairs with this figure
	Ratio       *float64 `json:"ratio"`              // case over probe
	Low         *float64 `json:"low"`                // lower end of the interval
	High        *float64 `json:"high"`               // upper end of the interval
	Coverage    *float64 `json:"coverage"`           // the least chance that the interval holds the true ratio
	Case        *float64 `json:"case"`               // median of the case
	Probe       *float64 `json:"probe"`              // median of the probe
	CaseSpread  *float64 `json:"case_spread"`        // p90 / p10 of the case's trials
	ProbeSpread *float64 `json:"probe_spread"`       // p90 / p10 of the probe's trials
	Obscured    bool     `json:"obscured,omitempty"` // the bench's own delays could explain it in many pairs
}
