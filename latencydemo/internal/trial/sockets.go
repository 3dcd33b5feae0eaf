package trial

import (
	"felix/internal/runrecord"
	"felix/internal/transport"
)

// socketWakeups reports how well UDP reads were batched during the measurement. For each role (publisher, subscriber, broker),
// it returns how often the socket readers woke up and how many datagrams each system call returned.
func (t *trial) socketWakeups() []runrecord.Wakeup {
	sums := map[string]*transport.Wakeups{}
	var places []string // the keys of sums, in insertion order
	seen := map[string]bool{}
	for _, e := range t.ends() {
		reads := e.Socket.Reads
		// Connections that share a socket all report that socket's counters, so count each socket only once.
		socket := e.process + " " + e.Final.Local
		if reads == nil || seen[socket] {
			continue
		}
		seen[socket] = true
		place := "socket read (" + e.Final.Role + ")"
		if sums[place] == nil {
			sums[place] = &transport.Wakeups{}
			places = append(places, place)
		}
		sums[place].Add(*reads)
		if warmup := e.SocketMarked; warmup != nil && warmup.Reads != nil {
			sums[place].Sub(*warmup.Reads)
		}
	}
	var out []runrecord.Wakeup
	for _, place := range places {
		out = append(out, wakeupRecord(place, *sums[place]))
	}
	return out
}

// socketRecords returns the socket configuration (buffer sizes, offloads), once per process and role. It also adds the sockets'
// warnings to the trial.
func (t *trial) socketRecords() []runrecord.Socket {
	var out []runrecord.Socket
	seen := map[string]bool{}
	for _, e := range t.ends() {
		key := e.process + "/" + e.Final.Role
		if seen[key] {
			continue
		}
		seen[key] = true
		s := runrecord.Socket{
			Process: e.process, Role: e.Final.Role, GSO: e.Socket.GSO, GRO: e.Socket.GRO,
			Shared: e.Socket.Shared, RecvGateBytes: e.Socket.RecvGateBytes,
		}
		// The receive gate pauses socket reads while QUIC's own queue is full, which leaves the packets in the kernel.
		if gate := e.Socket.Gate; gate != nil {
			s.GateWaits, s.GateWaitNs = int64(gate.Waits), int64(gate.WaitNs)
			if warmup := e.SocketMarked; warmup != nil && warmup.Gate != nil {
				s.GateWaits -= int64(warmup.Gate.Waits)
				s.GateWaitNs -= int64(warmup.Gate.WaitNs)
			}
		}
		if n := e.Socket.SendBufferGranted; n >= 0 { // negative if unknown
			s.SendBufferBytes = &n
		}
		if n := e.Socket.RecvBufferGranted; n >= 0 {
			s.RecvBufferBytes = &n
		}
		out = append(out, s)
		t.warnings = append(t.warnings, e.Socket.Warnings...)
	}
	return out
}
