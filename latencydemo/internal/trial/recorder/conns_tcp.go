package recorder

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"felix/internal/machine/meters"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/role"
)

// tcpLine is a line of connsFile for one end of a TCP connection: its record, and a timeline with the names of connLine.
type tcpLine struct {
	runrecord.Conn
	Timeline []tcpSample `json:"samples,omitempty"`
	Marked   tcpSample   `json:"marked"` // at the end of the warm-up, or when the connection was opened after that
	Final    tcpSample   `json:"final"`
}

type tcpSample struct {
	At          time.Time     `json:"at"`
	MTUBytes    int64         `json:"mtu_bytes"`
	CwndBytes   int64         `json:"cwnd_bytes"`
	RTTMin      time.Duration `json:"rtt_min_ns"`
	RTTSmoothed time.Duration `json:"rtt_smoothed_ns"`
	PacketsLost int64         `json:"packets_lost"`
}

// tcpConn holds the known ends of a connection, the one that sent more first.
type tcpConn []tcpLine

func busierFirst(a, b tcpConn) int {
	return cmp.Compare(max(b[0].BytesSent, b[0].BytesReceived), max(a[0].BytesSent, a[0].BytesReceived))
}

// tcpLines returns all ends. They begin with the busiest connection of the publishers and that of the subscribers, so that a
// trimmed record still has the sender and the receiver of both hops.
func (j *job) tcpLines() []tcpLine {
	var first, rest []tcpConn
	for _, side := range [][]tcpConn{j.tcpConnsOf("publisher", j.Results.Pubs), j.tcpConnsOf("subscriber", j.Results.Subs)} {
		if slices.SortStableFunc(side, busierFirst); len(side) > 0 {
			first, rest = append(first, side[0]), append(rest, side[1:]...)
		}
	}
	if len(first) == 0 {
		return nil
	}
	slices.SortStableFunc(first, func(a, b tcpConn) int { return cmp.Compare(b[0].BytesSent, a[0].BytesSent) })
	slices.SortStableFunc(rest, busierFirst)
	first[0][0].Busiest = true
	return slices.Concat(append(first, rest...)...)
}

// tcpConnsOf returns the connections of the role "publisher" or "subscriber".
func (j *job) tcpConnsOf(ownRole string, result *role.Result) (conns []tcpConn) {
	peerRole := phrase.Either(j.Case.Probe.Hops() == 1, "subscriber", "broker")
	for i, c := range optional.OrZero(result).TCP {
		served := slices.IndexFunc(j.ServerEnds, func(e meters.TCPEnd) bool { return e.Local == c.Own.Remote && e.Remote == c.Own.Local })
		apart := c.Peer == nil && served >= 0
		if apart {
			c.Peer = &j.ServerEnds[served]
		}
		lineOf := func(e *meters.TCPEnd, endRole, name string) tcpLine {
			line := j.tcpLineOf(e, result.TCPMarkedAt)
			line.TCP.PeerApart = apart
			line.Role, line.Process = endRole, j.ProcessOf(endRole)
			line.ID = fmt.Sprintf("%s/%s%d", line.Process, name, i+1)
			return line
		}
		conn := tcpConn{lineOf(&c.Own, ownRole, ownRole)}
		if c.Peer != nil {
			conn = append(conn, lineOf(c.Peer, peerRole, "to-"+ownRole))
			conn[0].Peer, conn[1].Peer = new(conn[1].ID), new(conn[0].ID)
			if c.Peer.BytesSent > c.Own.BytesSent {
				slices.Reverse(conn)
			}
		}
		conns = append(conns, conn)
	}
	return conns
}

// tcpLineOf converts an end. markedAt is the end of the warm-up on its clock, which may be that of another machine.
func (j *job) tcpLineOf(e *meters.TCPEnd, markedAt int64) tcpLine {
	samples := make([]tcpSample, len(e.Points))
	for i, p := range e.Points {
		samples[i] = tcpSample{
			At:       j.MeasureStartTime.Add(time.Duration(p.At - markedAt)),
			MTUBytes: p.MTU, CwndBytes: p.Cwnd, RTTMin: p.RTTMin, RTTSmoothed: p.RTTSmoothed, PacketsLost: p.Retransmitted,
		}
	}
	last := len(samples) - 1
	line := tcpLine{Conn: tcpRecord(e), Marked: samples[0], Timeline: samples[1:last], Final: samples[last]}
	line.Samples = len(line.Timeline)
	if own := slicesOf(j.Results.Pubs); own != nil { // the connection rests between the slices
		line.TCP.Ns = max(own.OwnNs, line.TCP.BusyNs)
	}
	return line
}

// tcpRecord leaves StandingQueueBytes unknown: TCP's smoothed round trip includes delayed ACKs, so its excess is no queue.
func tcpRecord(e *meters.TCPEnd) runrecord.Conn {
	final, samples := e.Points[len(e.Points)-1], max(1, e.Samples)
	c := runrecord.Conn{
		Local: e.Local.String(), Remote: e.Remote.String(),
		MTUBytes: new(int(final.MTU)), CwndBytes: final.Cwnd, RTTMinNs: int64(final.RTTMin), RTTSmoothedNs: int64(final.RTTSmoothed),
		PacketsSent: e.Sent, PacketsReceived: e.Received, PacketsLost: final.Retransmitted,
		BytesSent: e.BytesSent, BytesReceived: e.BytesReceived,
		TCP: &runrecord.ConnTCP{
			Ns:     max(final.At-e.Points[0].At, int64(e.Busy)), // the kernel counts whole ticks
			BusyNs: int64(e.Busy), RwndLimitedNs: int64(e.RwndLimited), SndbufLimitedNs: int64(e.SndbufLimited),
			DataSegmentsSent: e.DataSent, DataSegmentsReceived: e.DataReceived, Retransmitted: final.Retransmitted, OutOfOrder: e.OutOfOrder,
			MSSBytes: e.MSS, PeerWindowMaxBytes: e.PeerWindow, OwnWindowMaxBytes: e.OwnWindow,
			UnreadMeanBytes: e.UnreadSum / samples, NotSentMeanBytes: e.NotSentSum / samples, InFlightMeanBytes: e.InFlightSum / samples,
			OnPathMeanBytes: e.OnPathSum / samples,
			RecvBufferBytes: e.RecvBuffer, SendBufferBytes: e.SendBuffer,
			Samples: e.Samples, SamplesUnread: e.SamplesUnread, SamplesCwndLimited: e.SamplesCwndLimited, SamplesRecovering: e.SamplesRecovering,
		},
	}
	if e.Weight > 0 {
		c.CwndMeanBytes, c.RTTMeanNs = new(int64(e.CwndSum/e.Weight)), new(int64(e.RTTNsSum/e.Weight))
	}
	if e.Closed {
		c.CloseReason = "closed during the measurement"
	}
	return c
}
