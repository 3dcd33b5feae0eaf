package runrecord

import (
	"cmp"
	"fmt"
	"strings"

	"felix/internal/workload"
)

// Promise is what a system promises for the messages of a case. Figures of two systems can only be compared if their
// promises are equal. Every text is one of the constants below.
type Promise struct {
	Ack        string `json:"ack"`         // what an ack means
	SlowReader string `json:"slow_reader"` // what happens if a subscriber is too slow
	Batch      string `json:"batch"`       // how a batch travels
	TLS        bool   `json:"tls"`
}

// What an ack means, from the weakest to the strongest.
const (
	AckNone     = "none"          // there is none: the publisher only knows that the message is written to a socket
	AckReceived = "received"      // the server has the message in memory
	AckOnce     = "received once" // like received, and the server delivers the message exactly once
	AckStored   = "stored"        // the server has written the message to a file, but the kernel may still hold it
	AckSynced   = "synced"        // the message is on the disk
)

// What happens if a subscriber is too slow.
const (
	SlowBlocks  = "publishers wait"
	SlowDrops   = "dropped"       // the subscriber misses messages
	SlowCutOff  = "cut off"       // the server closes the connection
	SlowCatchUp = "read it later" // the server has stored the messages
)

// How a batch travels.
const (
	BatchOne  = "one"  // one message of the protocol holds the whole batch; also if a batch has one message
	BatchMany = "many" // each message travels by itself
)

// String returns the promise in a few words, or "" if p is nil.
func (p *Promise) String() string {
	if p == nil {
		return ""
	}
	words := []string{"ack " + p.Ack, "slow readers: " + p.SlowReader}
	if p.Batch == BatchMany {
		words = append(words, "each message of a batch by itself")
	}
	if !p.TLS {
		words = append(words, "no TLS")
	}
	return strings.Join(words, ", ")
}

// BetweenUnequal is appended to the headline of every result that compares unequal promises.
const BetweenUnequal = ", between UNEQUAL promises"

// UnequalWarning turns the result of UnequalPromises into a warning to append to a headline. Equal promises give "".
func UnequalWarning(difference string) string {
	if difference == "" {
		return ""
	}
	return BetweenUnequal + ": " + difference
}

// SidePromise is what one side of a comparison promises.
type SidePromise struct {
	Side   string // its name, such as "base"
	System workload.System
	Text   string // from Promise.String
}

// PromiseAs returns the promise of the trial as that of the named side.
func (r *Record) PromiseAs(side string) SidePromise {
	return SidePromise{Side: side, System: r.Case.System, Text: r.Promise.String()}
}

// UnequalPromises returns a sentence with the promises of both sides, or "" if their figures may be compared. Two sides that
// both measure Felix may always be compared, because the user has chosen the settings in which they differ.
func UnequalPromises(base, head SidePromise) string {
	bothFelix := base.System == workload.SystemFelix && head.System == workload.SystemFelix
	if bothFelix || base.Text == head.Text {
		return ""
	}
	return fmt.Sprintf("%s promises: %s; %s promises: %s", base.Side, cmp.Or(base.Text, "nothing"), head.Side, cmp.Or(head.Text, "nothing"))
}
