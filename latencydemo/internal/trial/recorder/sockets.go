package recorder

import (
	"math"
	"net/netip"
	"slices"

	"felix/internal/felix/transport"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/link"
)

// The record summarises the UDP sockets of a trial. The input is one report for each
// end of a connection. Connections that share a socket all report that socket, so duplicates are
// skipped. Counters include the warm-up, so the snapshot from its end (SocketMarked) is subtracted.

// socketWakeups reports how well UDP reads were batched during the measurement. For each role
// (publisher, subscriber, broker), it returns how often the socket readers woke up and how many
// datagrams each system call returned.
func (j *job) socketWakeups() []runrecord.Wakeup {
	type socketID struct{ process, addr string }
	seen := map[socketID]bool{}
	readsByRole := map[string]*transport.Wakeups{}
	var roles []string // the keys of readsByRole, in order of appearance
	for _, e := range j.ConnEnds {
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

// socketEnds returns an end for the first socket of each role in each process.
func (j *job) socketEnds() (ends []*ConnEnd) {
	for _, e := range j.ConnEnds {
		if !slices.ContainsFunc(ends, func(first *ConnEnd) bool { return first.process == e.process && first.Final.Role == e.Final.Role }) {
			ends = append(ends, e)
		}
	}
	return ends
}

func (j *job) sockets() (sockets []transport.SocketInfo) {
	for _, e := range j.socketEnds() {
		sockets = append(sockets, e.Socket)
	}
	return sockets
}

func (j *job) socketRecords() (records []runrecord.Socket) {
	for _, e := range j.socketEnds() {
		records = append(records, socketRecord(e))
	}
	return records
}

// socketRecord returns the buffer sizes and offloads of e's socket, and the waits of its receive
// gate. The gate pauses socket reads while QUIC's own queue is full, which leaves the packets in
// the kernel.
func socketRecord(e *ConnEnd) runrecord.Socket {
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

// The sending statistics of each end of a QUIC connection show what
// limited the sender. The counters in ConnEnd.Final include the warm-up, so the snapshot from the
// end of the warm-up (ConnEnd.atMark) is subtracted.

// addSending enters e's time in send calls, its mean round-trip time and congestion window, and
// the bytes queued on the path. Unknown values stay null: all of them if the socket has no
// counters, and the means if nothing was sent. measuredNs is the length of the measurement.
func addSending(e *ConnEnd, measuredNs int64) {
	if e.Final.Sending == nil {
		return
	}
	sent := *e.Final.Sending
	if warmup := e.atMark().Sending; warmup != nil {
		sent.Sub(*warmup)
	}
	e.Record.SendCallsNs = new(int64(sent.CallsNs))
	e.Record.CongestionEvents = new(int64(sent.CongestionEvents))
	if sent.Bytes == 0 {
		return
	}

	// Both sums are weighted by the bytes sent, so dividing by the bytes gives the means.
	sentBytes := float64(sent.Bytes)
	meanRTTNs := int64(sent.RTTSum / sentBytes)
	e.Record.RTTMeanNs = &meanRTTNs
	e.Record.CwndMeanBytes = new(int64(sent.CwndSum / sentBytes))

	if measuredNs > 0 {
		// Little's law: queued bytes = rate * waiting time. Any round-trip time above the minimum
		// is waiting time. For example, 100 MB/s at 2 ms above the minimum means 200 kB queued.
		waitNs := max(0, float64(meanRTTNs)-float64(e.Record.RTTMinNs))
		bytesPerNs := sentBytes / float64(measuredNs)
		e.Record.StandingQueueBytes = new(int64(math.Round(bytesPerNs * waitNs)))
	}
}

// heldRecord returns the time that e was kept from sending, by cause. It returns nil unless the diagnose setting was on.
func heldRecord(e *ConnEnd) *runrecord.Held {
	if e.Final.Held == nil {
		return nil
	}
	h := *e.Final.Held
	if warmup := e.atMark().Held; warmup != nil {
		h = h.Since(*warmup)
	}
	return &runrecord.Held{
		NothingToSendNs:   int64(h.NothingToSend),
		CongestionNs:      int64(h.Congestion),
		ConnCreditNs:      int64(h.ConnCredit),
		StreamCreditNs:    int64(h.StreamCredit),
		SocketNs:          int64(h.Socket),
		WorkingNs:         int64(h.Working),
		DataBlocked:       int64(h.DataBlocked),
		StreamDataBlocked: int64(h.StreamDataBlocked),
		Timeouts:          int64(h.Timeouts),
	}
}

// link returns the link's statistics since the warm-up, or nil, and Evidence.LinkUnread.
func (j *job) link() (_ *runrecord.Link, unread uint64) {
	if j.Results.Link == nil || !j.ReachedMeasuring() {
		return nil, 0
	}
	stats := j.Results.Link.Link
	unread = j.linkSocketDrops() + stats.Unread // over QUIC and over TCP
	return &runrecord.Link{Up: linkDirection(stats.Up), Down: linkDirection(stats.Down)}, unread
}

// linkDirection converts the counters of one direction of the link to the record format.
func linkDirection(c link.Counts) runrecord.LinkDirection {
	d := runrecord.LinkDirection{
		Datagrams:     int64(c.Received),
		Bytes:         int64(c.Bytes),
		DroppedLoss:   int64(c.Lost),
		DroppedQueue:  int64(c.QueueFull),
		MaxQueueBytes: c.MaxQueue,
	}
	if forwarded := int64(c.Forwarded); forwarded > 0 { // the times are means per datagram
		d.DelayNs = new(c.DelayNanos / forwarded)
		d.LateNs = new(c.LateNanos / forwarded)
	}
	return d
}

// linkSocketDrops returns how many datagrams the kernel dropped because a socket of the QUIC link was full. The link's sockets
// are found as the remote addresses of the clients' and the broker's connections.
func (j *job) linkSocketDrops() (n uint64) {
	ports := map[uint16]bool{}
	for _, e := range j.ConnEnds {
		if remote, err := netip.ParseAddrPort(e.Final.Remote); err == nil {
			ports[remote.Port()] = true
		}
	}
	for port := range ports {
		n += j.Machine.UDP.Drops[int(port)]
	}
	return n
}

// linkDropped returns how many packets sent by the connection end e were dropped by the link, or nil if that is unknown. The
// link counts per client socket, so connections that share a socket also share a count.
func (j *job) linkDropped(e *ConnEnd) *int64 {
	if j.Results.Link == nil {
		return nil
	}
	byClient := j.Results.Link.Link.Dropped
	if dropped, ok := byClient[addrOf(e)]; ok { // this end is the client
		return new(int64(dropped.Up))
	}
	if e.peer != nil {
		if dropped, ok := byClient[addrOf(e.peer)]; ok {
			return new(int64(dropped.Down))
		}
	}
	return nil
}

// addrOf returns the local address of e, or the zero value if the address is unknown.
func addrOf(e *ConnEnd) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(e.Final.Local)
	return addr
}
