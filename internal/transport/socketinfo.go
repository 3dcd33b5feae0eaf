package transport

import (
	"runtime"
	"slices"
)

// SocketInfo describes a UDP socket as the kernel actually configured it, which may differ from the
// requested Config.
type SocketInfo struct {
	// SendBufferGranted and RecvBufferGranted are the usable buffer sizes in bytes, or -1 if unknown.
	// On Linux they are half the values that the kernel reports.
	SendBufferGranted int `json:"send_buffer_granted"`
	RecvBufferGranted int `json:"recv_buffer_granted"`
	// Warnings describe requested settings that could not be applied, and possible remedies.
	Warnings []string `json:"warnings,omitempty"`
	// GSO reports whether a send call may carry several packets (UDP_SEGMENT). It is nil if unknown.
	GSO *bool `json:"gso"`
	// GRO reports whether the kernel may merge received packets (UDP_GRO). It is nil if unknown.
	GRO *bool `json:"gro"`
	// RecvGateBytes is the threshold of the receive gate, which pauses reading while a connection has
	// more than this many bytes in quic-go's receive queue. It is 0 if there is no gate.
	RecvGateBytes int64 `json:"recv_gate_bytes"`
	// Shared is true if several connections may use the socket.
	Shared bool `json:"shared"`
	// Reads counts the wake-ups of the goroutine that reads the socket. Nil if they are not counted.
	Reads *Wakeups `json:"reads,omitempty"`
	// Gate counts the waits of the receive gate. Nil if there is no gate.
	Gate *RecvGateStats `json:"gate,omitempty"`
	// Unavailable maps the JSON name of each null or -1 field to the reason why the value is missing.
	Unavailable map[string]string `json:"unavailable,omitempty"`
}

// info describes the socket. connGSO says whether quic-go uses segmentation offload on the calling
// connection, and is nil when the caller is a listener.
func (s *socket) info(connGSO *bool) SocketInfo {
	const unknown = -1
	info := SocketInfo{
		SendBufferGranted: unknown,
		RecvBufferGranted: unknown,
		Warnings:          slices.Clone(s.warnings),
		GSO:               s.gso,
		GRO:               s.gro,
		Shared:            s.shared,
		Unavailable:       s.unavailable,
	}
	if s.udp == nil {
		return info // a simulated socket has nothing more to report
	}

	s.buffersMu.Lock()
	defer s.buffersMu.Unlock()
	info.SendBufferGranted = s.buffers[sendBuffer].granted
	info.RecvBufferGranted = s.buffers[recvBuffer].granted
	for _, b := range s.buffers {
		if b.warning != "" {
			info.Warnings = append(info.Warnings, b.warning)
		}
	}
	if s.gso != nil && connGSO != nil { // if s.gso is nil, Unavailable already reports GSO as unknown
		info.GSO = connGSO
	}
	if gate := s.udp.gate; gate != nil {
		info.RecvGateBytes = gate.limit
		info.Gate = gate.stats()
	}
	if receiveCounted {
		info.Reads = new(s.udp.reads.Snapshot())
	}
	return info
}

// The JSON names of the fields that may lack a value. They are the keys of SocketInfo.Unavailable and
// ConnStats.Unavailable.
var (
	bufferInfoNames  = []string{"send_buffer_granted", "recv_buffer_granted"}
	offloadInfoNames = []string{"gso", "gro"}
	readInfoNames    = []string{"reads"}

	sendStatNames    = []string{mtuStatName, "datagrams_sent", "send_calls", "send_errors", "sending"}
	receiveStatNames = []string{"datagrams_received", "bytes_handed_over"}
)

// whyNoReadBatch explains why read counters and the receive gate are unavailable when receiveCounted is
// false.
const whyNoReadBatch = "quic-go reads single datagrams on " + runtime.GOOS

// setUnavailableOnThisSystem records which values the operating system cannot provide.
func (s *socket) setUnavailableOnThisSystem() {
	if whyNoBufferSize != "" {
		for _, name := range bufferInfoNames {
			s.setUnavailable(name, whyNoBufferSize)
		}
	}
	if !receiveCounted {
		for _, name := range readInfoNames {
			s.setUnavailable(name, whyNoReadBatch)
		}
		s.connUnavailable = sameReason("not counted on "+runtime.GOOS, receiveStatNames)
	}
}

// setAllUnavailable records why the socket provides no values at all.
func (s *socket) setAllUnavailable(reason string) {
	s.unavailable = sameReason(reason, bufferInfoNames, offloadInfoNames, readInfoNames)
	s.connUnavailable = missingSocketStats(reason)
}

// setUnavailable records why the SocketInfo field with the given JSON name has no value.
func (s *socket) setUnavailable(name, reason string) {
	if s.unavailable == nil {
		s.unavailable = make(map[string]string)
	}
	s.unavailable[name] = reason
}

// missingSocketStats returns a ConnStats.Unavailable map that gives the same reason for every
// socket-level statistic.
func missingSocketStats(reason string) map[string]string {
	return sameReason(reason, sendStatNames, receiveStatNames)
}

// sameReason returns a map from every name in the lists to reason.
func sameReason(reason string, lists ...[]string) map[string]string {
	reasons := make(map[string]string)
	for _, names := range lists {
		for _, name := range names {
			reasons[name] = reason
		}
	}
	return reasons
}
