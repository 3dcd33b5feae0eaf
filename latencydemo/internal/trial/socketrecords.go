package trial

import (
	"felix/internal/runrecord"
	"felix/internal/transport"
)

// This file summarises the UDP sockets of a trial for its record. The input is one report for each
// end of a connection. Connections that share a socket all report that socket, so duplicates are
// skipped. Counters include the warm-up, so the snapshot from its end (SocketMarked) is subtracted.

// socketWakeups reports how well UDP reads were batched during the measurement. For each role
// (publisher, subscriber, broker), it returns how often the socket readers woke up and how many
// datagrams each system call returned.
func (j *judgement) socketWakeups() []runrecord.Wakeup {
	type socketID struct{ process, addr string }
	seen := map[socketID]bool{}
	readsByRole := map[string]*transport.Wakeups{}
	var roles []string // the keys of readsByRole, in order of appearance
	for _, e := range j.ends() {
		id := socketID{process: e.process, addr: e.Final.Local}
		if e.Socket.Reads == nil || seen[id] {
			continue
		}
		seen[id] = true

		role := e.Final.Role
		reads := readsByRole[role]
		if reads == nil {
			reads = &transport.Wakeups{}
			readsByRole[role] = reads
			roles = append(roles, role)
		}
		reads.Add(*e.Socket.Reads)
		if warmup := e.SocketMarked; warmup != nil && warmup.Reads != nil {
			reads.Sub(*warmup.Reads)
		}
	}

	var records []runrecord.Wakeup
	for _, role := range roles {
		records = append(records, wakeupRecord("socket read ("+role+")", *readsByRole[role]))
	}
	return records
}

// socketRecords describes the first socket of each role in each process. It also adds the warnings
// of those sockets to the trial.
func (j *judgement) socketRecords() []runrecord.Socket {
	type socketOwner struct{ process, role string }
	seen := map[socketOwner]bool{}
	var records []runrecord.Socket
	for _, e := range j.ends() {
		owner := socketOwner{process: e.process, role: e.Final.Role}
		if seen[owner] {
			continue
		}
		seen[owner] = true
		records = append(records, socketRecord(e))
		j.warnings = append(j.warnings, e.Socket.Warnings...)
	}
	return records
}

// socketRecord returns the buffer sizes and offloads of e's socket, and the waits of its receive
// gate. The gate pauses socket reads while QUIC's own queue is full, which leaves the packets in
// the kernel.
func socketRecord(e *connEnd) runrecord.Socket {
	s := runrecord.Socket{
		Process:         e.process,
		Role:            e.Final.Role,
		SendBufferBytes: bufferSizeIfKnown(e.Socket.SendBufferGranted),
		RecvBufferBytes: bufferSizeIfKnown(e.Socket.RecvBufferGranted),
		GSO:             e.Socket.GSO,
		GRO:             e.Socket.GRO,
		Shared:          e.Socket.Shared,
		RecvGateBytes:   e.Socket.RecvGateBytes,
	}
	gate := e.Socket.Gate
	if gate == nil {
		return s
	}
	s.GateWaits = int64(gate.Waits)
	s.GateWaitNs = int64(gate.WaitNs)
	if warmup := e.SocketMarked; warmup != nil && warmup.Gate != nil {
		s.GateWaits -= int64(warmup.Gate.Waits)
		s.GateWaitNs -= int64(warmup.Gate.WaitNs)
	}
	return s
}

// bufferSizeIfKnown returns nil for a negative size, which is how package transport says "unknown".
func bufferSizeIfKnown(bytes int) *int {
	if bytes < 0 {
		return nil
	}
	return &bytes
}
