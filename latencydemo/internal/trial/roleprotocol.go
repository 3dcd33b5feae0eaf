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

// This file defines the protocol between the process that drives a trial (the runner) and its child processes (the roles:
// broker, publisher, subscriber and so on). The runner sends one JSON document and then one command, called a word, per line.
// The role answers with one JSON object per line. An abridged example:
//
//	stdin                 stdout
//	{"case":{...},...}    {"ready":{}}
//	warmup                {"done":{"word":"warmup","published":{...}}}
//	stop 10000            {"result":{...}}

// roleDoc is the first line that a role reads. It holds the role's whole configuration.
type roleDoc struct {
	Case     workload.Case   `json:"case"`
	Sizes    Sizes           `json:"sizes"`
	Settings json.RawMessage `json:"settings"` // made by settings.Resolved.Marshal
	Broker   *brokerDoc      `json:"broker,omitempty"`
	Serve    Serve           `json:"serve,omitzero"` // how to start the server of a system other than Felix
	Access   *access         `json:"access,omitempty"`
	Tag      uint32          `json:"tag"` // embedded in every message of this trial
	Profile  *profileDoc     `json:"profile,omitempty"`

	// Set only in a trial on several machines.
	Rank         bool  `json:"rank,omitempty"`           // the process has no role and only monitors its machine
	Sharing      int   `json:"sharing,omitempty"`        // number of roles on the same processors, including this role
	ClockAheadNs int64 `json:"clock_ahead_ns,omitempty"` // the role's clock minus the runner's clock
}

// brokerDoc configures the process that accepts connections: a broker, a relay in its place, or the subscribers if the
// publishers connect to them directly (a one-hop probe).
type brokerDoc struct {
	CertPEM []byte            `json:"cert_pem"`
	KeyPEM  []byte            `json:"key_pem"`
	JWKS    map[string][]byte `json:"jwks"`
	Host    string            `json:"host,omitempty"` // listening host of a probe or third-party server; "" = as configured
}

// access holds the address and the credentials with which a client reaches the broker.
type access struct {
	Addr       string `json:"addr"`
	ServerName string `json:"server_name"`
	CAPEM      []byte `json:"ca_pem"`
	PinSHA256  string `json:"pin_sha256"`
	Tenant     string `json:"tenant"`
	Token      string `json:"token"`
	// Tokens maps each tenant, including Tenant, to its token. It is set only if the benchmark configures tenants.
	Tokens     map[string]string `json:"tokens,omitempty"`
	Scopes     []wire.Scope      `json:"scopes"`
	Listen     *brokerDoc        `json:"listen,omitempty"` // the subscribers' listener configuration; one-hop probes only
	simulation *simulation       // an in-process fake that replaces the broker; nil = none
}

func (a *access) clientTLS() (*tls.Config, error) {
	return transport.ClientTLS(transport.ClientTLSOptions{ServerName: a.ServerName, CAPEM: a.CAPEM, PinSHA256: a.PinSHA256})
}

// The commands. Some take a numeric argument, separated by a space.
const (
	wordWarmup   = "warmup"   // publish the warm-up
	wordMark     = "mark"     // end the warm-up and start counting; argument: the start time, identical for all roles
	wordMeasure  = "measure"  // publish the messages to measure
	wordEnd      = "end"      // stop publishing
	wordCounters = "counters" // report the broker's counters
	wordReserve  = "reserve"  // lock the machine against other measurements; argument: 1 if no other rank runs on it
	wordFreeze   = "freeze"   // end CPU accounting and profiles; implied by stop
	wordStop     = "stop"     // shut down and print the result; argument: the timeout in milliseconds
)

// line is one line of a role's output. Exactly one field is set.
type line struct {
	Ready    *readyLine    `json:"ready,omitempty"`
	Progress *roleProgress `json:"progress,omitempty"`
	Done     *doneLine     `json:"done,omitempty"` // the answer to a command
	Result   *roleResult   `json:"result,omitempty"`
	Error    *errorLine    `json:"error,omitempty"`  // why the role cannot start or continue
	Signal   string        `json:"signal,omitempty"` // a termination signal that the role received; the runner reacts to it
	Exit     string        `json:"exit,omitempty"`   // exit status of a role on another machine
}

type readyLine struct {
	Addr   string `json:"addr,omitempty"`   // address that clients dial; has no port if Listen is set
	Listen string `json:"listen,omitempty"` // host on which the server behind a simulated TCP link must listen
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

// published counts the messages that the publishers of one process handed to the client during the warm-up or the measurement,
// excluding refused messages.
type published struct {
	Counts     [][]int64 `json:"counts"`      // [publisher][stream] messages
	StreamsUse []int     `json:"streams_use"` // per connection, the number of QUIC streams used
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

// roleProgress is a snapshot of a role's progress. It is cheap enough to send every few milliseconds.
type roleProgress struct {
	Published      int64                `json:"published,omitempty"` // messages since the end of the warm-up (the mark)
	PublishedBytes int64                `json:"published_bytes,omitempty"`
	Subs           []subscriberProgress `json:"subs,omitempty"`
}

type subscriberProgress struct {
	Warmup   int64   `json:"warmup"`   // warm-up messages received
	Measured int64   `json:"measured"` // messages since the mark, without duplicates
	Bytes    int64   `json:"bytes"`
	Next     []int64 `json:"next"` // per publisher, the highest sequence number received since the mark, plus 1
	// Dropped counts messages that the client's own queue dropped since the mark. Before the mark, it counts from the start.
	Dropped int64  `json:"dropped,omitempty"`
	Err     string `json:"err,omitempty"`
}

// roleResult is the final report of a role. Each role sets only the fields that apply to it.
type roleResult struct {
	Process processResult `json:"process"`

	Senders   []measure.SenderResult `json:"senders,omitempty"`
	BlockedNs int64                  `json:"blocked_ns,omitempty"` // how long the system blocked the publishers
	Publisher *publisherCounts       `json:"publisher,omitempty"`  // since the mark; nil if unknown

	Receivers []receiverResult `json:"receivers,omitempty"`

	Server *serverCounts `json:"server,omitempty"` // nil if unknown
	Relay  *probe.Stats  `json:"relay,omitempty"`  // since the mark
	Link   *link.Stats   `json:"link,omitempty"`   // since the mark

	Traces *measure.TraceResult `json:"traces,omitempty"` // nil if tracing is off

	Conns []transport.Timeline `json:"conns"`
	Warn  []string             `json:"warn,omitempty"`
}

type receiverResult struct {
	measure.ReceiverResult
	Subscription uint64             `json:"subscription"`
	LocalAddr    string             `json:"local_addr"`
	Counts       subscriptionCounts `json:"counts"` // since the mark
}

// processResult holds the resource usage and the environment of one process.
type processResult struct {
	Name       string             `json:"name"`
	Pid        int                `json:"pid"`
	GOMAXPROCS int                `json:"gomaxprocs"`
	CPUs       *string            `json:"cpus"`
	TimerSlack *int64             `json:"timer_slack_ns"`
	Usage      host.Usage         `json:"usage"` // since the mark
	Clock      measure.ClockCheck `json:"clock"`
	Gaps       []gapLine          `json:"gaps"`              // periods in which the process did not run
	Machine    *machineResult     `json:"machine,omitempty"` // nil if another process monitors the machine
	Warn       []string           `json:"warn,omitempty"`

	Elsewhere   bool `json:"-"`                      // ran on another machine, so its CPU time is not counted for this machine
	FromOutside bool `json:"from_outside,omitempty"` // observed through the kernel, so Go runtime statistics are unknown
}
