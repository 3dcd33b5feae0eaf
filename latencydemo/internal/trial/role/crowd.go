package role

import (
	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure/hist"
)

// The commands of the process that plays the crowd. At WordMark it begins to follow a connect rate, and at WordFreeze it starts
// no further client.
const (
	// WordGather opens the idle connections and begins the churn. With the argument 1, it fails if the first client does.
	WordGather = "gather"
	// WordDisperse waits for the clients that are under way, and closes all connections.
	WordDisperse = "disperse"
)

// CrowdMark begins every message of a crowd.
const CrowdMark = "latencydemo-crowd "

// CrowdResult is what the crowd has seen.
type CrowdResult struct {
	Idle         Arrivals `json:"idle"`
	Churn        Arrivals `json:"churn"`
	Dropped      Failures `json:"dropped"` // idle connections
	Misaddressed int64    `json:"misaddressed"`
}

// Arrivals counts one kind of clients. See runrecord.Arrivals.
type Arrivals struct {
	Tried  int64                               `json:"tried"`
	Done   int64                               `json:"done"`
	Failed map[runrecord.CrowdFailure]Failures `json:"failed,omitempty"`
	Late   int64                               `json:"late"` // of Tried: the bench started them much later than they were due

	Latency *hist.Histogram `json:"latency,omitempty"`
	SpanNs  int64           `json:"span_ns"` // the time that the clients of Latency took together
}

// Failures counts failures of one kind.
type Failures struct {
	N     int64  `json:"n"`
	First string `json:"first,omitempty"` // the text of the first error
}

// With returns f with one more failure.
func (f Failures) With(err error) Failures {
	if f.N++; f.N == 1 {
		f.First = err.Error()
	}
	return f
}

// WordCollect makes Felix's broker collect the garbage of the crowd's handshakes, which it would otherwise do in some measurements.
const WordCollect = "collect"
