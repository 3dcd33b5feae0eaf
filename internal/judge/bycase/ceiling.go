package bycase

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Ceiling tells how close a measured broker comes to the best result that any broker could reach on
// the same machine. That limit is measured by a probe: a minimal relay that runs in place of the
// broker. For example, a broker that delivers 126 MB/s where the relay delivers 200 MB/s reaches 63%.
type Ceiling struct {
	// Share is the broker's median divided by the probe's median, or NaN if there is no comparison.
	Share float64
	// Text is the table entry: Share as a percentage, or a short reason why there is no comparison.
	Text string
}

// The values of Ceiling.Text if there is no comparison.
const (
	textOneHop    = "one hop"           // the case is a probe that crosses one connection, not a broker's two
	textIsCeiling = "ceiling"           // the case is itself the limit
	textNoProbe   = "-"                 // no probe matches the case
	textNoMedian  = phrase.NotAvailable // the case or its probe lacks a usable median
)

// Ceilings returns the Ceiling of every case, keyed by MeasuredCase.ID, or nil if no case is a probe.
//
// A probe matches a case if it has the same payload, batch, fanout and topology, and ran in the
// same session on the same machine. If several probes match, Ceilings uses the probe that shares
// the most other settings with the case.
func Ceilings(cases []MeasuredCase) map[string]Ceiling {
	if !slices.ContainsFunc(cases, func(c MeasuredCase) bool { return c.Case.Probe != workload.ProbeNone }) {
		return nil
	}
	ceilings := map[string]Ceiling{}
	for i := range cases {
		c := &cases[i]
		ceilings[c.ID] = ceilingOf(c, cases)
	}
	return ceilings
}

func ceilingOf(c *MeasuredCase, all []MeasuredCase) Ceiling {
	if c.Case.Probe != workload.ProbeNone && c.Case.Probe.Hops() == 1 {
		return noComparison(textOneHop)
	}
	if measuresLimit(c, limitProbeFor(c)) {
		return noComparison(textIsCeiling)
	}
	probe := closestProbe(c, all)
	if probe == nil {
		return noComparison(textNoProbe)
	}
	share := shareOfProbe(c, probe)
	if !optional.Finite(share) {
		return noComparison(textNoMedian)
	}
	return Ceiling{Share: share, Text: fmt.Sprintf("%.0f%%", 100*share)}
}

func noComparison(reason string) Ceiling { return Ceiling{Share: math.NaN(), Text: reason} }

// limitProbeFor returns the kind of probe that sets the limit for c: the relay for throughput, and
// the echo relay for latency.
func limitProbeFor(c *MeasuredCase) workload.Probe {
	if c.MainIsRate {
		return workload.ProbeRelay
	}
	return workload.ProbeEchoRelay
}

// measuresLimit reports whether c ran the given kind of probe over QUIC.
func measuresLimit(c *MeasuredCase, kind workload.Probe) bool {
	return c.Case.Probe == kind && c.Case.Transport == workload.TransportQUIC
}

// closestProbe returns the matching probe that is most similar to c, or nil if no probe matches.
func closestProbe(c *MeasuredCase, all []MeasuredCase) *MeasuredCase {
	kind := limitProbeFor(c)
	var closest *MeasuredCase
	bestScore := -1
	for i := range all {
		candidate := &all[i]
		if !measuresLimit(candidate, kind) || !comparableWith(c, candidate) {
			continue
		}
		if score := similarity(c, candidate); score > bestScore {
			closest = candidate
			bestScore = score
		}
	}
	return closest
}

// comparableWith reports whether probe ran the same workload as c, on the same machine and in a
// common session.
func comparableWith(c, probe *MeasuredCase) bool {
	sameWorkload := c.Case.Payload == probe.Case.Payload &&
		c.Case.Batch == probe.Case.Batch &&
		c.Case.Fanout == probe.Case.Fanout &&
		c.Case.Topology == probe.Case.Topology &&
		c.MainIsRate == probe.MainIsRate &&
		workload.Refuses(&c.Case.Case, workload.UseCeiling) == nil
	return sameWorkload && c.Host.Same(probe.Host) && len(CommonSessions(c, probe)) > 0
}

// CommonSessions returns the sessions that have trials of both cases.
func CommonSessions(a, b *MeasuredCase) []string {
	var sessions []string
	for i := range a.Trials {
		session := a.Trials[i].Session
		if slices.Contains(sessions, session) {
			continue
		}
		if slices.ContainsFunc(b.Trials, func(t Trial) bool { return t.Session == session }) {
			sessions = append(sessions, session)
		}
	}
	return sessions
}

// similarity scores how closely probe resembles c, beyond what comparableWith requires. Higher is more similar.
func similarity(c, probe *MeasuredCase) int {
	// Parameters far outweigh transport settings, so that the settings only break ties.
	const parameterWeight, settingWeight = 100, 1
	parameterMatches := []bool{
		c.Case.Publishers == probe.Case.Publishers,
		c.Case.Streams == probe.Case.Streams,
		c.Case.PubConns == probe.Case.PubConns,
		c.Case.SubConns == probe.Case.SubConns,
		c.Case.Inflight == probe.Case.Inflight,
		c.Case.Rate == probe.Case.Rate && slices.Equal(c.Case.RateProfile, probe.Case.RateProfile),
		c.Case.Profile == probe.Case.Profile,
		c.Case.SendWindow == probe.Case.SendWindow,
		c.Arm == probe.Arm,
		optional.OrZero(c.Build.BinarySHA256) == optional.OrZero(probe.Build.BinarySHA256),
	}
	score := 0
	for _, same := range parameterMatches {
		if same {
			score += parameterWeight
		}
	}
	for name, value := range probe.Config { // a probe records only transport settings
		if c.Config[name] == value {
			score += settingWeight
		}
	}
	return score
}

// shareOfProbe returns the case's median divided by the probe's median. Only trials from their
// common sessions count.
func shareOfProbe(c, probe *MeasuredCase) float64 {
	sessions := CommonSessions(c, probe)
	probeMedian := medianIn(sessions, probe, c.Main.Metric)
	isOneWayLatency := !c.MainIsRate && !c.Case.Probe.Echo()
	if isOneWayLatency {
		probeMedian /= 2 // the probe measures a round trip
	}
	return medianIn(sessions, c, c.Main.Metric) / probeMedian
}

// medianIn returns the median of m over the trials of c that ran in the given sessions.
func medianIn(sessions []string, c *MeasuredCase, m runrecord.Metric) float64 {
	var values []float64
	for i := range c.Trials {
		t := &c.Trials[i]
		if value, ok := t.Value(m); ok && slices.Contains(sessions, t.Session) {
			values = append(values, value)
		}
	}
	return stat.Median(values)
}
