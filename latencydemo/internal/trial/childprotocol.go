package trial

import (
	"crypto/tls"
	"encoding/json"

	"felix/internal/transport"
	"felix/internal/wire"
	"felix/internal/workload"
)

// This file defines the protocol between the process that drives a trial (the runner) and its child
// processes (the roles: broker, publisher, subscriber and so on). The runner sends a roleDoc and
// then one command, called a word, per line. The role answers with lines of JSON. An abridged example:
//
//	stdin                 stdout
//	{"case":{...},...}    {"ready":{}}
//	warmup                {"done":{"word":"warmup","published":{...}}}
//	mark 123456789        {"done":{"word":"mark"}}
//	measure               {"done":{"word":"measure","published":{...}}}
//	stop 10000            {"result":{...}}
//
// "The mark" below is the moment at which the warm-up ends and the measurement begins.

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

	UsersServer bool `json:"users_server,omitempty"` // see system.Trial

	// Set only in a trial on several machines.
	Rank         bool  `json:"rank,omitempty"`           // the process has no role and only monitors its machine
	Sharing      int   `json:"sharing,omitempty"`        // number of roles on the same processors, including this role
	ClockAheadNs int64 `json:"clock_ahead_ns,omitempty"` // the role's clock minus the runner's clock
}

// brokerDoc configures the process that accepts connections. That is usually the broker. A probe,
// which measures the bare transport, has a relay instead (two hops), or lets the publishers connect
// directly to the subscribers (one hop).
type brokerDoc struct {
	CertPEM []byte            `json:"cert_pem"`
	KeyPEM  []byte            `json:"key_pem"`
	JWKS    map[string][]byte `json:"jwks"`           // the keys that verify the clients' tokens
	Host    string            `json:"host,omitempty"` // listening host of a probe or third-party server; "" = as configured
}

// access holds the address and the credentials with which a client reaches the broker.
type access struct {
	Addr   string       `json:"addr"`
	Scopes []wire.Scope `json:"scopes"` // the full name of each stream

	// How the client verifies the broker's certificate.
	ServerName string `json:"server_name"`
	CAPEM      []byte `json:"ca_pem"`
	PinSHA256  string `json:"pin_sha256"`

	// How the client authenticates. Tokens maps each tenant, including Tenant, to its token. It is
	// set only if the benchmark configures tenants.
	Tenant string            `json:"tenant"`
	Token  string            `json:"token"`
	Tokens map[string]string `json:"tokens,omitempty"`

	Prepared *prepared `json:"prepared,omitempty"` // for a third-party server, once it has been asked

	Listen *brokerDoc `json:"listen,omitempty"` // the subscribers' own listener in a one-hop probe
}

// clientTLS returns the TLS configuration with which a client verifies the broker.
func (a *access) clientTLS() (*tls.Config, error) {
	return transport.ClientTLS(transport.ClientTLSOptions{
		ServerName: a.ServerName,
		CAPEM:      a.CAPEM,
		PinSHA256:  a.PinSHA256,
	})
}

// Commands without an argument.
const (
	wordWarmup   = "warmup"   // publish the warm-up
	wordMeasure  = "measure"  // publish the messages to measure
	wordEnd      = "end"      // stop publishing
	wordCounters = "counters" // report the broker's counters
	wordFreeze   = "freeze"   // end CPU accounting and profiles; implied by stop
)

// Commands with a numeric argument, which follows after a space.
const (
	// wordMark ends the warm-up and starts counting. The argument is the start time of the
	// measurement, which is identical for all roles.
	wordMark = "mark"
	// wordReserve locks the machine against other measurements. The argument is 1 if no other
	// instance of this program runs on the machine.
	wordReserve = "reserve"
	// wordStop shuts the role down and makes it print its result. The argument is the timeout in
	// milliseconds.
	wordStop = "stop"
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

// readyLine reports that the role has started and accepts commands.
type readyLine struct {
	Addr   string `json:"addr,omitempty"`   // address that clients dial; has no port if Listen is set
	Listen string `json:"listen,omitempty"` // host on which the server behind a simulated TCP link must listen

	Prepared *prepared `json:"prepared,omitempty"` // set by the role that starts a third-party server
}

// doneLine reports that the command Word has ended.
type doneLine struct {
	Word      string        `json:"word"`
	Error     string        `json:"error,omitempty"`
	Published *published    `json:"published,omitempty"` // answers warmup and measure
	Counters  *serverCounts `json:"counters,omitempty"`
}

// errorLine holds an error and advice for the user, which may be empty.
type errorLine struct {
	Text string `json:"text"`
	Hint string `json:"hint"`
}

// published counts the messages that the publishers of one process handed to the client during the
// warm-up or the measurement, excluding refused messages.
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
	Published      int64                `json:"published,omitempty"` // messages since the mark
	PublishedBytes int64                `json:"published_bytes,omitempty"`
	Subs           []subscriberProgress `json:"subs,omitempty"`
}

// subscriberProgress is the progress of one subscription.
type subscriberProgress struct {
	Warmup   int64   `json:"warmup"`   // warm-up messages received
	Measured int64   `json:"measured"` // messages since the mark, without duplicates
	Bytes    int64   `json:"bytes"`
	Next     []int64 `json:"next"` // per publisher, the highest sequence number received since the mark, plus 1
	// Dropped counts messages that the client's own queue dropped since the mark. Before the mark, it counts from the start.
	Dropped int64  `json:"dropped,omitempty"`
	Err     string `json:"err,omitempty"`
}

// passed returns the number of messages that the subscriber has received or skipped.
func (s subscriberProgress) passed() (n int64) {
	for _, next := range s.Next {
		n += next
	}
	return n
}
