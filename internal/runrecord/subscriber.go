package runrecord

// Subscriber accounts for the deliveries to one subscription.
type Subscriber struct {
	ID          string    `json:"id"`
	Stream      int       `json:"stream"`
	Expected    int64     `json:"expected"`
	Delivered   int64     `json:"delivered"`
	Lost        int64     `json:"lost"`
	Duplicate   int64     `json:"duplicate"`
	Dropped     Dropped   `json:"dropped"`
	Unaccounted int64     `json:"unaccounted"`
	Missing     []Missing `json:"missing"`
	P50Ns       *int64    `json:"p50_ns"`
	P99Ns       *int64    `json:"p99_ns"`
}

// Missing is a range of messages that one subscriber never received. FirstSeq and LastSeq are inclusive.
type Missing struct {
	Publisher int    `json:"publisher"`
	Stream    int    `json:"stream"`
	FirstSeq  uint64 `json:"first_seq"`
	LastSeq   uint64 `json:"last_seq"`
}

// Tenant holds the results of one of several tenants that share the broker during the measurement. Expected, Delivered,
// Lost, Dropped and Unaccounted count deliveries.
type Tenant struct {
	Name                 string   `json:"name"`
	RateMsgsPerSec       float64  `json:"rate_msgs_per_sec"` // target rate
	Offered              int64    `json:"offered"`
	Published            int64    `json:"published"`
	Expected             int64    `json:"expected"`
	Delivered            int64    `json:"delivered"`
	Lost                 int64    `json:"lost"`
	Dropped              Dropped  `json:"dropped"`
	Unaccounted          int64    `json:"unaccounted"`
	PublishedMsgsPerSec  *float64 `json:"published_msgs_per_sec"`
	DeliveredMsgsPerSec  *float64 `json:"delivered_msgs_per_sec"`
	DeliveredBytesPerSec *float64 `json:"delivered_bytes_per_sec"`
	P50Ns                *int64   `json:"p50_ns"`
	P99Ns                *int64   `json:"p99_ns"`
}
