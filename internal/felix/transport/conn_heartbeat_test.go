package transport

import (
	"context"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
)

// How a connection with heartbeats has fared, as one end sees it.
type fate string

const (
	lives      fate = "lives"
	blackHole  fate = "ends as a black hole"
	unanswered fate = "ends without a cause"
)

func fateOf(c *Conn) fate {
	switch err := context.Cause(c.Context()); {
	case err == nil:
		return lives
	case IsNoProgress(err):
		return blackHole
	}
	return unanswered
}

// sendEvery writes messages to a new stream until the connection ends, and the peer reads none of them.
func sendEvery(t *testing.T, c *Conn, pause time.Duration, size, count int) {
	s, err := c.OpenUniStream()
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for ; count > 0 && err == nil; count-- {
			_, err = s.Write(make([]byte, size))
			select {
			case <-time.After(pause):
			case <-c.Context().Done():
			}
		}
	}()
}

func TestHeartbeatsEndOnlyWhatIsDead(t *testing.T) {
	racetest.HeavyButRaced(t)
	const ms, all, endless = time.Millisecond, simMTU, 1 << 30
	for name, tt := range map[string]struct {
		limit       int64 // of the packets that the sender gets through
		lossPercent int64 // both ways
		pause       time.Duration
		size, count int
		want        fate
	}{
		"an idle connection in a black hole":       {1300, 0, 0, 0, 0, lives},
		"small messages in a black hole":           {1300, 0, 3 * ms, 100, endless, lives},
		"and a few of them are lost":               {1300, 2, 200 * ms, 20, endless, lives},
		"one large message in a black hole":        {1300, 0, 0, 2000, 1, blackHole},
		"a flood into a black hole":                {1300, 0, 0, 100_000, endless, blackHole},
		"a black hole just below the packet size":  {all - 8, 0, 50 * ms, 3000, endless, blackHole},
		"a cut in one direction":                   {0, 0, 50 * ms, 3000, endless, unanswered},
		"a reader that has stopped":                {all, 0, 0, 100_000, endless, lives},
		"large messages and a loss of 30 percent":  {all, 30, 200 * ms, 3000, endless, lives},
		"an idle connection that loses 40 percent": {all, 40, 0, 0, 0, lives},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(4) {
				synctest.Test(t, func(t *testing.T) {
					var limit, noLimit, loss atomic.Int64
					limit.Store(all)
					noLimit.Store(all)
					serverSends, latency := seed%2 == 0, time.Duration(1+rand.New(rand.NewPCG(seed, 3)).IntN(30))*ms
					cfg := Config{PacketSize: simMTU, StreamRecvWindow: 4 << 20}
					sender, receiver := simulatedPairThrough(t, cfg, latency, func(c net.PacketConn) net.PacketConn {
						if isServer := c.LocalAddr().String() == simServer.String(); isServer == serverSends {
							return lossyConn{limitedConn{c, &limit}, &loss}
						}
						return lossyConn{limitedConn{c, &noLimit}, &loss}
					})
					if serverSends {
						sender, receiver = receiver, sender
					}
					sender.StartHeartbeat(0)
					receiver.StartHeartbeat(0)
					pass(time.Duration(1+seed) * 3 * time.Second)
					limit.Store(tt.limit)
					loss.Store(tt.lossPercent)
					sendEvery(t, sender, tt.pause, tt.size, tt.count)

					pass(defaultIdleTimeout - defaultKeepAlive)
					early := fateOf(sender)
					pass(2 * defaultIdleTimeout) // heartbeats that have waited behind the lost data are not padded yet
					if diff := cmp.Diff([]fate{lives, tt.want, tt.want}, []fate{early, fateOf(sender), fateOf(receiver)}); diff != "" {
						t.Errorf("seed %d: the sender after 20 s, and both ends after 80 s (-want +got):\n%s", seed, diff)
					}
				})
			}
		})
	}
}

func TestAnAnswerIsLateAfterTheDeadline(t *testing.T) {
	const period = time.Second
	for _, latency := range []time.Duration{time.Millisecond, 400 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			cut := new(atomic.Bool)
			dialled, accepted := simulatedPairThrough(t, Config{}, latency, func(c net.PacketConn) net.PacketConn { return cutConn{c, cut} })
			dialled.StartHeartbeat(period)
			accepted.StartHeartbeat(0)
			const soundFor, cutFor = time.Minute, 8 * time.Second
			cutAt := time.Now().Add(soundFor)
			time.AfterFunc(soundFor, func() { cut.Store(true) })
			time.AfterFunc(soundFor+cutFor, func() { cut.Store(false) })

			late := dialled.AwaitLate()
			if after := time.Since(cutAt); after < 0 || after > period+2*dialled.Deadline() {
				t.Errorf("latency %v: an answer was late %v after the cut began, with a deadline of %v", latency, after, dialled.Deadline())
			}
			<-late.Done()
			if after := time.Since(cutAt.Add(cutFor)); after < 0 || after > 2*dialled.Deadline() || fateOf(dialled) != lives {
				t.Errorf("latency %v: it was late until %v after the cut, and the connection %s", latency, after, fateOf(dialled))
			}
		})
	}
}

// The network is cut for a moment, just as a heartbeat is sent.
func TestALostHeartbeatIsSentAgainInTime(t *testing.T) {
	const period = time.Second
	for name, tt := range map[string]struct {
		latency  time.Duration
		lost     int
		wantLate bool
	}{
		"one":                  {time.Millisecond, 1, false},
		"two":                  {time.Millisecond, 2, false},
		"two on a long path":   {150 * time.Millisecond, 2, false},
		"all three":            {time.Millisecond, 3, true},
		"three on a long path": {150 * time.Millisecond, 3, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cut := new(atomic.Bool)
				dialled, accepted := simulatedPairThrough(t, Config{}, tt.latency, func(c net.PacketConn) net.PacketConn { return cutConn{c, cut} })
				dialled.StartHeartbeat(period)
				accepted.StartHeartbeat(0)
				var late atomic.Bool
				go func() { late.Store(dialled.AwaitLate().Err() == nil) }()
				pass(20 * period)
				for answered := dialled.AnsweredAt(); answered.Equal(dialled.AnsweredAt()); {
					pass(time.Millisecond)
				}
				pass(period - 10*time.Millisecond)
				roundTrip := (dialled.Deadline() - leastDeadline) / 2
				cut.Store(true)
				pass(20*time.Millisecond + time.Duration(tt.lost-1)*leastDeadline/3 + time.Duration(min(1, tt.lost-1))*roundTrip)
				cut.Store(false)
				pass(5 * period)
				if diff := cmp.Diff(tt.wantLate, late.Load()); diff != "" {
					t.Errorf("late (-want +got):\n%s", diff)
				}
			})
		})
	}
}
