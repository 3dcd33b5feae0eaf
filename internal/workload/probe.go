package workload

import "strings"

// Probe is a minimal stand-in for the broker, with its own publishers and subscribers. Benchmarking
// a probe gives a baseline: the best result that any broker could achieve on this machine.
type Probe int

const (
	ProbeNone      Probe = iota // no probe: measure the real broker
	ProbeRaw                    // publishers send directly to subscribers
	ProbeRelay                  // a relay copies every frame to all subscribers of its stream
	ProbeEcho                   // like ProbeRaw, but subscribers send every frame back
	ProbeEchoRelay              // like ProbeEcho, but through a relay
)

var probeTexts = []string{"none", "raw", "relay", "echo", "echo-relay"}

// Probes returns all probes except ProbeNone.
func Probes() []Probe { return []Probe{ProbeRaw, ProbeRelay, ProbeEcho, ProbeEchoRelay} }

// Hops returns the number of connections between a publisher and a subscriber.
func (v Probe) Hops() int {
	if v.isDirect() {
		return 1
	}
	return 2
}

// isDirect reports whether publishers connect to subscribers, with no broker or relay in between.
func (v Probe) isDirect() bool { return v == ProbeRaw || v == ProbeEcho }

// Echo reports whether the probe measures round trips.
func (v Probe) Echo() bool { return v == ProbeEcho || v == ProbeEchoRelay }

// Type returns the valid names except "none", for the flag's help.
func (v Probe) Type() string { return strings.Join(probeTexts[ProbeRaw:], "|") }

// Flags and JSON spell a Probe by its name.

func (v Probe) String() string                { return enumText(v, probeTexts) }
func (v *Probe) Set(s string) error           { return parseEnum(v, s, probeTexts) }
func (v Probe) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Probe) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// Kind returns the label of the case in result records: "case" for the real broker, otherwise
// "raw", "relay" or "echo". Both echo probes have the same label.
func (c Case) Kind() string {
	switch c.Probe {
	case ProbeNone:
		return "case"
	case ProbeEchoRelay:
		return ProbeEcho.String()
	}
	return c.Probe.String()
}

// Transport is the network protocol of a probe. A broker always uses QUIC.
type Transport int

const (
	TransportQUIC Transport = iota
	TransportTLS            // TLS over TCP
	TransportTCP            // unencrypted
)

var transportTexts = []string{"quic", "tls", "tcp"}

// Flags and JSON spell a Transport by its name.

func (v Transport) String() string                { return enumText(v, transportTexts) }
func (v *Transport) Set(s string) error           { return parseEnum(v, s, transportTexts) }
func (v Transport) Type() string                  { return strings.Join(transportTexts, "|") }
func (v Transport) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Transport) UnmarshalText(b []byte) error { return v.Set(string(b)) }
