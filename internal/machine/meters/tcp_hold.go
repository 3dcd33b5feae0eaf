package meters

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"felix/internal/machine/netstat"
)

// A Passage is a connection that a proxy has accepted, and the one on which it passes the same bytes on. Both are its own ends.
type Passage struct{ FrontLocal, FrontRemote, BackLocal, BackRemote netip.AddrPort }

// Held tells how long a proxy has kept the bytes on their way to the server, and on their way back.
type Held struct{ Up, Down Hold }

// Hold is one direction of Held. runrecord.Hold describes the figures.
type Hold struct{ Bytes, MeanNs, Looks, LooksHolding int64 }

// A HoldMeter measures how long bytes stay in a proxy. It samples how many have reached one socket and have yet to leave the
// other. By Little's law, the mean of that over the bytes' rate is their mean stay. It needs no privileges.
//
// Call Start while no bytes are under way, then Follow every few milliseconds, and Stop in any case. Follow makes no garbage,
// and only calls that do not block. It is not safe for concurrent use.
type HoldMeter struct {
	diag         *netstat.Diag // nil if nothing can be measured
	passages     []meteredPassage
	began, due   int64
	looks        int64
	holdingLooks [2]int64 // up and down
	heldSum      [2]int64 // in bytes
}

type meteredPassage struct {
	ends  [2]Route // front and back, so that the index of a direction is that of the end at which it enters
	start [2]tcpState
}

// OpenHoldMeter returns a meter for all connections of one proxy.
func OpenHoldMeter(passages []Passage) *HoldMeter {
	m := &HoldMeter{}
	for _, p := range passages {
		m.passages = append(m.passages, meteredPassage{ends: [2]Route{{p.FrontLocal, p.FrontRemote}, {p.BackLocal, p.BackRemote}}})
	}
	if len(passages) > 0 {
		m.diag = netstat.OpenDiag()
	}
	return m
}

// read returns the states of both ends. If one has closed, the measurement is over.
func (m *HoldMeter) read(p *meteredPassage) (ends [2]tcpState) {
	for i := 0; i < len(ends) && m.diag != nil; i++ {
		var open bool
		if ends[i], open = readState(m.diag, p.ends[i]); !open {
			m.diag.Close()
			m.diag = nil
		}
	}
	return ends
}

// moved returns the bytes of one direction that have entered and left the proxy since the start.
func (p *meteredPassage) moved(now *[2]tcpState, direction int) (in, out int64) {
	sent := func(s *tcpState) int64 { return s.bytesSent - s.bytesResent }
	return now[direction].bytesReceived - p.start[direction].bytesReceived, sent(&now[1-direction]) - sent(&p.start[1-direction])
}

// Start begins the measurement.
func (m *HoldMeter) Start(now int64) {
	m.began = now
	for i := range m.passages {
		m.passages[i].start = m.read(&m.passages[i])
	}
}

// Follow takes a sample if that is due.
func (m *HoldMeter) Follow(now int64) {
	const meanRestPerPassage = 2 * time.Millisecond // a passage takes some microseconds
	if m.diag == nil || now < m.due {
		return
	}
	m.due = now + rand.Int64N(2*int64(meanRestPerPassage)*int64(len(m.passages))) // a fixed step could keep time with the load
	var held [2]int64
	for i := range m.passages {
		p := &m.passages[i]
		ends := m.read(p)
		for direction := range held {
			// If the socket by which the bytes leave has a queue, they wait for the receiver or the network, and not for the proxy.
			if in, out := p.moved(&ends, direction); ends[1-direction].notSent == 0 {
				held[direction] += max(0, in-out)
			}
		}
	}
	m.looks++
	for direction, bytes := range held {
		m.heldSum[direction] += bytes
		m.holdingLooks[direction] += min(1, bytes)
	}
}

// Stop must be called when all bytes have arrived. It returns nil if a connection has closed, or if other bytes have left than
// have entered.
func (m *HoldMeter) Stop(now int64) *Held {
	var in, out [2]int64
	for i := range m.passages {
		p := &m.passages[i]
		ends := m.read(p)
		for direction := range in {
			entered, left := p.moved(&ends, direction)
			in[direction], out[direction] = in[direction]+entered, out[direction]+left
		}
	}
	measured := m.diag != nil && m.looks > 0
	m.diag.Close()
	m.diag = nil
	var holds [2]Hold
	for direction := range holds {
		// Bytes that never leave would seem to be held until the end. They may explain only a small part of the mean.
		const partOfMean = 10
		meanBytes := float64(m.heldSum[direction]) / float64(max(1, m.looks))
		if gap := in[direction] - out[direction]; !measured || partOfMean*float64(max(gap, -gap)) > meanBytes {
			return nil
		}
		holds[direction] = Hold{
			Bytes: in[direction], MeanNs: int64(meanBytes * float64(now-m.began) / float64(max(1, in[direction]))),
			Looks: m.looks, LooksHolding: m.holdingLooks[direction],
		}
	}
	return &Held{Up: holds[0], Down: holds[1]}
}
