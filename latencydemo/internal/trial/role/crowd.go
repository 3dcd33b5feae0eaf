package role

import (
	"bytes"
	"fmt"
	"strconv"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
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

// The digits of two numbers follow the mark of a message, up to the size of a stamp.
const (
	copyDigits    = 4
	lastCopy      = 9999
	visitorDigits = workload.StampBytes - len(measure.CrowdMark) - copyDigits
)

// CrowdMessage is what a client of the churn gets.
type CrowdMessage struct {
	Visitor int
	Copy    int // from measure.Repeats
}

// Payload returns the bytes of m.
func (m CrowdMessage) Payload() []byte {
	return fmt.Appendf(nil, "%s%0*d%0*d", measure.CrowdMark, copyDigits, min(m.Copy, lastCopy), visitorDigits, m.Visitor)
}

// ParseCrowdMessage reverses CrowdMessage.Payload. ok is false for any other payload.
func ParseCrowdMessage(payload []byte) (m CrowdMessage, ok bool) {
	digits, marked := bytes.CutPrefix(payload, []byte(measure.CrowdMark))
	if !marked || len(payload) != workload.StampBytes {
		return m, false
	}
	number, copyErr := strconv.ParseUint(string(digits[:copyDigits]), 10, 31)
	visitor, visitorErr := strconv.ParseUint(string(digits[copyDigits:]), 10, 31)
	return CrowdMessage{Visitor: int(visitor), Copy: int(number)}, copyErr == nil && visitorErr == nil
}

// CrowdResult is what the crowd has seen.
type CrowdResult struct {
	Idle         Arrivals `json:"idle"`
	Churn        Arrivals `json:"churn"`
	Dropped      Failures `json:"dropped"` // idle connections
	Misaddressed int64    `json:"misaddressed"`

	SubscriptionDelay runrecord.SubscriptionDelay `json:"subscription_delay,omitzero"` // of the churn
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
