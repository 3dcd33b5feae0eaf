package runrecord

import (
	"cmp"
	"strings"
	"time"

	"felix/internal/plan/advice"
	"felix/internal/small/phrase"
)

// Bottleneck names what has limited the rate of a trial, or has taken most of its median latency. It follows from the rest of the
// record, above all from Activity, Conns, Windows and ServerLimits.
type Bottleneck struct {
	// Code is server-cpu | server-disk | server-wait | server-stopped | server-warmup | quota | server-window | client-window |
	// lead | network-loss | network-window | network-packets | network-bandwidth | network-delay | nagle | clients | link-emulator |
	// server-collector | other-clients | receive-queue | proxy | middle | machine | other-programs | unknown.
	Code     BottleneckCode `json:"code"`
	Evidence string         `json:"evidence,omitempty"`  // the figures that show it
	Try      string         `json:"try,omitempty"`       // what should improve the result
	RuledOut []string       `json:"ruled_out,omitempty"` // what an unknown bottleneck is not
	Unseen   []string       `json:"unseen,omitempty"`    // what was not measured, if the bottleneck is unknown
	Open     []string       `json:"open,omitempty"`      // what was measured, and is neither proved nor ruled out
	Also     *SecondCause   `json:"also,omitempty"`      // another cause that is large too
	Advice   advice.Advice  `json:"advice,omitempty"`    // Try as a value, if a change of the case helps
}

// SecondCause is a cause that is large beside the Bottleneck.
type SecondCause struct {
	Code     BottleneckCode `json:"code"`          // as in the bottleneck
	Evidence string         `json:"evidence"`      // the figures that show it
	Try      string         `json:"try,omitempty"` // what should improve the result
}

// BottleneckCode identifies a cause.
type BottleneckCode string

const (
	BottleneckServerCPU     BottleneckCode = "server-cpu"
	BottleneckServerDisk    BottleneckCode = "server-disk"
	BottleneckServerWait    BottleneckCode = "server-wait"
	BottleneckServerStopped BottleneckCode = "server-stopped"
	BottleneckServerWarmup  BottleneckCode = "server-warmup"
	BottleneckCollector     BottleneckCode = "server-collector"
	BottleneckOtherClients  BottleneckCode = "other-clients"
	BottleneckEmulator      BottleneckCode = "link-emulator"
	BottleneckProxy         BottleneckCode = "proxy"
	BottleneckMiddle        BottleneckCode = "middle"
	BottleneckQuota         BottleneckCode = "quota"
	BottleneckServerWindow  BottleneckCode = "server-window"
	BottleneckClientWindow  BottleneckCode = "client-window"
	BottleneckLead          BottleneckCode = "lead"
	BottleneckLoss          BottleneckCode = "network-loss"
	BottleneckNetworkWindow BottleneckCode = "network-window"
	BottleneckReceiveQueue  BottleneckCode = "receive-queue"
	BottleneckPackets       BottleneckCode = "network-packets"
	BottleneckBandwidth     BottleneckCode = "network-bandwidth"
	BottleneckDelay         BottleneckCode = "network-delay"
	BottleneckNagle         BottleneckCode = "nagle"
	BottleneckClients       BottleneckCode = "clients"
	BottleneckMachine       BottleneckCode = "machine"
	BottleneckOthers        BottleneckCode = "other-programs"
	BottleneckUnknown       BottleneckCode = "unknown"
)

var bottleneckNames = map[BottleneckCode]string{
	BottleneckServerCPU:     "the server's CPU",
	BottleneckServerDisk:    "the server's disk",
	BottleneckServerWait:    "the server's sleeping or locks",
	BottleneckServerStopped: "a stopped server",
	BottleneckServerWarmup:  "the server's warm-up",
	BottleneckCollector:     "the server's garbage collector",
	BottleneckOtherClients:  "other clients",
	BottleneckEmulator:      "the emulator of --link",
	BottleneckProxy:         "a proxy",
	BottleneckMiddle:        "the service in the middle",
	BottleneckQuota:         "a quota",
	BottleneckServerWindow:  "the server's window",
	BottleneckClientWindow:  "our clients' window",
	BottleneckLead:          "our publishers' lead",
	BottleneckLoss:          "packet loss",
	BottleneckNetworkWindow: "the connection's window",
	BottleneckReceiveQueue:  "the receiver's packet queue",
	BottleneckPackets:       "the packet size",
	BottleneckBandwidth:     "the network's bandwidth",
	BottleneckDelay:         "the network's round trip",
	BottleneckNagle:         "Nagle's algorithm",
	BottleneckClients:       "our own clients",
	BottleneckMachine:       "this machine's CPUs",
	BottleneckOthers:        "other programs",
}

// Name returns the cause in words, such as "the server's disk".
func (c BottleneckCode) Name() string { return cmp.Or(bottleneckNames[c], string(c)) }

// Known reports whether b names a cause. b may be nil.
func (b *Bottleneck) Known() bool { return b != nil && b.Code != BottleneckUnknown }

// OfCPUs reports whether the cause is a lack of CPU time. b may be nil.
func (b *Bottleneck) OfCPUs() bool {
	return b != nil && (b.Code == BottleneckMachine || b.Code == BottleneckServerCPU || b.Code == BottleneckOthers)
}

// Investigation begins the command that is the next step where no cause is proved.
const Investigation = "matrix run --grid investigate/suspects"

// String returns the cause and its evidence.
func (b *Bottleneck) String() string {
	if b.Evidence == "" {
		return b.Code.Name()
	}
	return b.Code.Name() + ": " + b.Evidence
}

// Lines returns String, what is known of an unknown cause, what to try, and a second cause. b may be nil.
func (b *Bottleneck) Lines() []string {
	if b == nil {
		return nil
	}
	var known []string
	if len(b.RuledOut) > 0 {
		known = append(known, "ruled out: "+phrase.List(b.RuledOut))
	}
	if len(b.Open) > 0 {
		known = append(known, "possible: "+phrase.List(b.Open))
	}
	if len(b.Unseen) > 0 {
		known = append(known, "not seen: "+phrase.List(b.Unseen))
	}
	lines := []string{b.String()}
	if len(known) > 0 {
		lines = append(lines, strings.Join(known, "; "))
	}
	if b.Try != "" {
		lines = append(lines, "try "+b.Try)
	}
	if also := b.Also; also != nil {
		lines = append(lines, "also "+also.Code.Name()+": "+also.Evidence+phrase.Either(also.Try == "", "", "; try "+also.Try))
	}
	return lines
}

// Linger returns for how long the settings of our clients let a message wait for a full batch, on its whole way.
func (r *Record) Linger() (sum time.Duration) {
	for _, w := range r.Windows {
		sum += time.Duration(w.LingerNs)
	}
	return sum
}

// Window is a limit of our clients on what is under way between them and the server.
type Window struct {
	Setting   string `json:"setting"`             // the flag and the key that change it
	Receiving bool   `json:"receiving,omitempty"` // it limits deliveries, and not publishes
	Messages  int64  `json:"messages,omitempty"`  // its size, if that is in messages
	Bytes     int64  `json:"bytes,omitempty"`     // its size otherwise
	Count     int    `json:"count"`               // how many such windows carry the load together
	// LingerNs is set in place of a size if the setting makes messages wait, for at most so long, until a batch is full.
	LingerNs    int64 `json:"linger_ns,omitempty"`
	FullAt      int64 `json:"full_at,omitempty"` // about how many messages of a stream fill that batch
	RoundTripNs int64 `json:"round_trip_ns"`     // the shortest time in which it was refilled; 0 if unknown
}
