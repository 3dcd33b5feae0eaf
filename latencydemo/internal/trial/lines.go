package trial

import (
	"crypto/tls"
	"encoding/json"

	"felix/internal/host"
	"felix/internal/link"
	"felix/internal/transport"
	"felix/internal/wire"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/probe"
)

// This file has the protocol between the processes of a trial: the runner, which drives the trial, and the roles, such as
// broker, publisher and subscriber. A role reads one JSON document on stdin and prints one line {"ready":…}. Then it reads
// words (commands) on stdin, one a line, and answers on stdout with one JSON object a line. The last answer is {"result":…}.

// roleDoc is the document that a role reads first.
type roleDoc struct {
	Case     workload.Case   `json:"case"`
	Sizes    Sizes           `json:"sizes"`
	Settings json.RawMessage `json:"settings"` // made by settings.Resolved.Marshal
	Broker   *brokerDoc      `json:"broker,omitempty"`
	Serve    Serve           `json:"serve,omitzero"` // how to start the server of another system than Felix
	Access   *access         `json:"access,omitempty"`
	Tag      uint32          `json:"tag"` // in every message of this trial
	Profile  *profileDoc     `json:"profile,omitempty"`

	// Only in a trial on several machines:
	Rank         bool  `json:"rank,omitempty"`           // this process only looks after its machine
	Sharing      int   `json:"sharing,omitempty"`        // how many roles share the processors of this one, with itself
	ClockAheadNs int64 `json:"clock_ahead_ns,omitempty"` // the clock of the machine minus that of the runner
}

// brokerDoc is for the process to which the others connect: a broker, a relay in its place, or the subscribers if nothing
// stands between them and the publishers (a one-hop probe).
type brokerDoc struct {
	CertPEM []byte            `json:"cert_pem"`
	KeyPEM  []byte            `json:"key_pem"`
	JWKS    map[string][]byte `json:"jwks"`
	Host    string            `json:"host,omitempty"` // address at which a probe listens; "" = as in the settings
}

// access is how a client reaches the broker.
type access struct {
	Addr       string `json:"addr"`
	ServerName string `json:"server_name"`
	CAPEM      []byte `json:"ca_pem"`
	PinSHA256  string `json:"pin_sha256"`
	Tenant     string `json:"tenant"`
	Token      string `json:"token"`
	// Tokens has the token of every tenant, if the case has several. Tenant is one of them.
	Tokens     map[string]string `json:"tokens,omitempty"`
	Scopes     []wire.Scope      `json:"scopes"`
	Listen     *brokerDoc        `json:"listen,omitempty"` // one-hop probes only: what the subscribers listen with
	simulation *simulation       // runs in this process, in place of the broker; nil = none
}

func (a *access) clientTLS() (*tls.Config, error) {
	return transport.ClientTLS(transport.ClientTLSOptions{ServerName: a.ServerName, CAPEM: a.CAPEM, PinSHA256: a.PinSHA256})
}

// The words. Some carry a number.
const (
	wordWarmup   = "warmup"   // publish the warm-up
	wordMark     = "mark"     // the warm-up is over: count from now on; carries the time, which is the same for all roles
	wordMeasure  = "measure"  // publish the messages to measure
	wordEnd      = "end"      // stop publishing
	wordCounters = "counters" // tell what the broker has counted
	wordReserve  = "reserve"  // keep other measurements off the machine; carries 1 if no other rank runs there
	wordFreeze   = "freeze"   // end CPU accounting and profiles; without it stop ends them
	wordStop     = "stop"     // close, and print the result; carries how many milliseconds closing may take
)

// line is what a role prints. Exactly one field is set.
type line struct {
	Ready    *readyLine    `json:"ready,omitempty"`
	Progress *roleProgress `json:"progress,omitempty"`
	Done     *doneLine     `json:"done,omitempty"` // answers a word
	Result   *roleResult   `json:"result,omitempty"`
	Error    *errorLine    `json:"error,omitempty"`  // why the role cannot start, or cannot go on
	Signal   string        `json:"signal,omitempty"` // name of a signal that asked the role to end; the runner decides what follows
	Exit     string        `json:"exit,omitempty"`   // how the process of a role on another machine has ended
}

type readyLine struct {
	Addr   string `json:"addr,omitempty"`   // where clients connect; without a port if Listen is set
	Listen string `json:"listen,omitempty"` // where the server behind a simulated link must listen, without a port; only over TCP
}

type doneLine struct {
	Word      string        `json:"word"`
	Error     string        `json:"error,omitempty"`
	Published *published    `json:"published,omitempty"` // answers warmup and measure
	Counters  *serverCounts `json:"counters,omitempty"`
}

type errorLine struct {
	Text string `json:"text"`
	Hint string `json:"hint"`
}

// published counts what the publishers of one process handed to the client in the warm-up or in the measurement. Refused
// messages do not count.
type published struct {
	Counts     [][]int64 `json:"counts"`      // [publisher][stream] messages
	StreamsUse []int     `json:"streams_use"` // how many QUIC streams each connection has used
}

// perStream returns the messages of each stream, summed over the publishers.
func (p *published) perStream(streams int) []int64 {
	sums := make([]int64, streams)
	for _, counts := range p.Counts {
		for s, n := range counts {
			sums[s] += n
		}
	}
	return sums
}

// roleProgress is what a role has done so far. It is cheap enough to send every few milliseconds.
type roleProgress struct {
	Published      int64                `json:"published,omitempty"` // messages since the mark
	PublishedBytes int64                `json:"published_bytes,omitempty"`
	Subs           []subscriberProgress `json:"subs,omitempty"`
}

type subscriberProgress struct {
	Warmup   int64   `json:"warmup"`
	Measured int64   `json:"measured"` // messages since the mark, without duplicates
	Bytes    int64   `json:"bytes"`
	Next     []int64 `json:"next"` // by publisher: the highest sequence number since the mark that arrived, plus 1
	// Dropped counts messages that the client's own queue dropped since the mark. Before the mark, it counts from the start.
	Dropped int64  `json:"dropped,omitempty"`
	Err     string `json:"err,omitempty"`
}

// roleResult is the result of a role. Each role sets only the fields that are about it.
type roleResult struct {
	Process processResult `json:"process"`

	Senders   []measure.SenderResult `json:"senders,omitempty"`
	BlockedNs int64                  `json:"blocked_ns,omitempty"` // how long the system blocked the publishers
	Publisher *publisherCounts       `json:"publisher,omitempty"`  // since the mark; nil: unknown

	Receivers []receiverResult `json:"receivers,omitempty"`

	Server *serverCounts `json:"server,omitempty"` // nil: unknown
	Relay  *probe.Stats  `json:"relay,omitempty"`  // since the mark
	Link   *link.Stats   `json:"link,omitempty"`   // since the mark

	Traces *measure.TraceResult `json:"traces,omitempty"` // nil: nothing is traced

	Conns []transport.Timeline `json:"conns"`
	Warn  []string             `json:"warn,omitempty"`
}

type receiverResult struct {
	measure.ReceiverResult
	Subscription uint64             `json:"subscription"`
	LocalAddr    string             `json:"local_addr"`
	Counts       subscriptionCounts `json:"counts"` // since the mark
}

type processResult struct {
	Name       string             `json:"name"`
	Pid        int                `json:"pid"`
	GOMAXPROCS int                `json:"gomaxprocs"`
	CPUs       *string            `json:"cpus"`
	TimerSlack *int64             `json:"timer_slack_ns"`
	Usage      host.Usage         `json:"usage"` // since the mark
	Clock      measure.ClockCheck `json:"clock"`
	Gaps       []gapLine          `json:"gaps"`              // times in which the process stood still
	Machine    *machineResult     `json:"machine,omitempty"` // nil: another process looks after the machine
	Warn       []string           `json:"warn,omitempty"`

	Elsewhere   bool `json:"-"`                      // runs on another machine, so its CPU time is not part of this machine's
	FromOutside bool `json:"from_outside,omitempty"` // only the kernel's figures are known
}
