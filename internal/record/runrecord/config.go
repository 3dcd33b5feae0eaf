package runrecord

import "strings"

// Config holds every effective setting and its origin.
type Config struct {
	Broker    map[string]Setting `json:"broker"`           // settings of Felix's broker, by name
	Client    map[string]Setting `json:"client"`           // settings of Felix's client, by name
	Transport map[string]Setting `json:"transport"`        // settings of QUIC and its sockets, by name
	System    map[string]Setting `json:"system,omitempty"` // replaces the three maps above for a third-party system
	// Changed lists, as NAME=VALUE, the settings in which a built-in server differs from how it is shipped, and that can move a
	// figure. It is missing for the user's server, and in older records.
	Changed []string `json:"changed,omitempty"`
	// SyncPeriodNs is the time between two syncs of the server's files, if it syncs by a timer and has told that.
	SyncPeriodNs int64    `json:"sync_period_ns,omitempty"`
	Sockets      []Socket `json:"sockets"` // buffer sizes that the kernel granted
}

// Setting is the effective value of one setting.
type Setting struct {
	Value any    `json:"value"` // the value that was in effect
	From  string `json:"from"`  // where it was set, such as a flag, or "default"
}

// AssumedPrefix begins the origin of a value that the user's server has not confirmed.
const AssumedPrefix = "assumed: "

// Assumed reports whether the value is only assumed.
func (s Setting) Assumed() bool { return strings.HasPrefix(s.From, AssumedPrefix) }

// ToldByServer is the origin of a value that the server has told.
const ToldByServer = "server"

// Reported reports whether the server has told the value.
func (s Setting) Reported() bool { return s.From == ToldByServer }

// Socket describes the sockets of one role (broker, publisher or subscriber) as the kernel configured them. Values that
// cannot be read are -1 or null.
type Socket struct {
	Process         string `json:"process"`           // name of the process that owns them
	Role            string `json:"role"`              // broker | publisher | subscriber
	SendBufferBytes *int   `json:"send_buffer_bytes"` // size of the send buffer
	RecvBufferBytes *int   `json:"recv_buffer_bytes"` // size of the receive buffer
	GSO             *bool  `json:"gso"`               // one system call can send several packets
	GRO             *bool  `json:"gro"`               // one system call can read several packets
	Shared          bool   `json:"shared"`            // the socket may carry several connections
	// The receive gate.
	RecvGateBytes int64 `json:"recv_gate_bytes"` // packets stay in the kernel while a connection has more than this unread; 0 = no gate
	// How often and how long the gate of the role's first socket held packets back after the warm-up.
	GateWaits  int64 `json:"gate_waits"`   // how often the receive gate held packets back
	GateWaitNs int64 `json:"gate_wait_ns"` // for how long it did
}

// Keys of Config.System that tell how the clients of a third-party system were connected. Each may be missing.
const (
	ProtocolKey   = "protocol"    // of a system that has several, such as "MQTT 3.1.1"
	TLSVersionKey = "tls_version" // such as "TLS 1.2"
	TLSCipherKey  = "tls_cipher"  // the name of the cipher suite
)
