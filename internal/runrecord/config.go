package runrecord

// Config holds every effective setting and its origin.
type Config struct {
	Broker    map[string]Setting `json:"broker"`
	Client    map[string]Setting `json:"client"`
	Transport map[string]Setting `json:"transport"`
	System    map[string]Setting `json:"system,omitempty"` // replaces the three maps above for a third-party system
	Sockets   []Socket           `json:"sockets"`          // buffer sizes that the kernel granted
}

// Setting is the effective value of one setting.
type Setting struct {
	Value any    `json:"value"`
	From  string `json:"from"` // where it was set, such as a flag, or "default"
}

// Socket describes the sockets of one role (broker, publisher or subscriber) as the kernel configured them. Values that
// cannot be read are -1 or null.
type Socket struct {
	Process         string `json:"process"`
	Role            string `json:"role"`
	SendBufferBytes *int   `json:"send_buffer_bytes"`
	RecvBufferBytes *int   `json:"recv_buffer_bytes"`
	GSO             *bool  `json:"gso"`    // one system call can send several packets
	GRO             *bool  `json:"gro"`    // one system call can read several packets
	Shared          bool   `json:"shared"` // the socket may carry several connections
	// The receive gate leaves packets in the kernel while a connection has more than RecvGateBytes unread; 0 = no gate.
	RecvGateBytes int64 `json:"recv_gate_bytes"`
	// How often and how long the gate of the role's first socket held packets back after the warm-up.
	GateWaits  int64 `json:"gate_waits"`
	GateWaitNs int64 `json:"gate_wait_ns"`
}
