package harm

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/finding"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/driver"
)

// told is a driver.Survey that has one room.
type told func() (driver.Room, error)

func (f told) Look(context.Context) (driver.Look, error) {
	r, err := f()
	return driver.Look{Rooms: []driver.Room{r}}, err
}

func (told) Close() {}

func always(r driver.Room) told { return func() (driver.Room, error) { return r, nil } }

func TestAdmit(t *testing.T) {
	plain, freeing := always(driver.Room{Free: 1000, PerMessage: 1, PerConn: 100}), always(driver.Room{Free: 1000, PerMessage: 1, Frees: true})
	full := driver.Room{WhenFull: driver.DropsOld, Size: 1000, PerMessage: 1}
	ofBench, unknown := full, driver.Room{WhenFull: driver.DropsOld, Free: 1e9, Unknown: "nobody tells"}
	ofBench.OnlyBench = true
	for _, tt := range []struct {
		name   string
		survey driver.Survey
		load   Load
		want   finding.Code
	}{
		{name: "fits", survey: plain, load: Load{Messages: 900}},
		{"takes the reserve", plain, Load{Messages: 901}, finding.CodeNoRoom},
		{"connections", plain, Load{Conns: 10}, finding.CodeNoRoom},
		{"both ends of a path", Together(plain, plain), Load{Messages: 451}, finding.CodeNoRoom},
		{name: "the room comes back", survey: freeing, load: Load{Messages: 1e6, AtOnce: 10}},
		{"but not during a backlog", freeing, Load{AtOnce: 1000}, finding.CodeNoRoom},
		{name: "bounded", survey: always(driver.Room{Free: 1000, PerMessage: 1, AtMost: 500}), load: Load{Messages: 1e6}},
		{"overfull", always(driver.Room{Free: -5, PerMessage: 1}), Load{Messages: 1}, finding.CodeNoRoom},
		{"the last per cent for good", always(driver.Room{Size: 1e5, Free: 1000, PerMessage: 1, Lasting: true}), Load{Messages: 1}, finding.CodeNoRoom},
		{
			name: "half of the last per cent before unread messages", load: Load{Messages: 500},
			survey: always(driver.Room{WhenFull: driver.DropsUnread, Size: 1e5, Free: 1000, PerMessage: 1, Lasting: true}),
		},
		{"a full stream", always(full), Load{Messages: 1}, finding.CodeNoRoom},
		{name: "one that is full of the bench's messages", survey: always(ofBench), load: Load{Messages: 1e6}},
		{"one in which the other end has found others", Together(always(ofBench), always(full)), Load{Messages: 1}, finding.CodeNoRoom},
		{"an unknown limit", always(unknown), Load{}, finding.CodeNoRoom},
		{"no answer", told(func() (driver.Room, error) { return driver.Room{}, errors.New("timeout") }), Load{}, finding.CodeNotRuledOut},
	} {
		g := NewGuard(t.Context(), tt.load, Site{Survey: tt.survey})
		_, err := g.Admit()
		g.Close(t.Context())
		if diff := cmp.Diff(tt.want, finding.CodeOf(err)); diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", tt.name, err, diff)
		}
	}
}

// store is a server whose messages take more room than its driver thinks, and whose figure is out of date.
type store struct {
	driver.Room
	truePerMessage float64
	kept           time.Duration // until a message is read, which frees its room
	silentAfter    int           // messages

	mu    sync.Mutex
	added []time.Time
}

func (s *store) freeAt(at time.Time) int64 {
	free := float64(s.Size)
	for _, added := range s.added {
		if age := at.Sub(added); age >= 0 && age < s.kept {
			free -= s.truePerMessage
		}
	}
	return int64(free)
}

func (s *store) tell() (driver.Room, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.Room
	if r.Free = s.freeAt(time.Now().Add(-s.Age)); s.silentAfter > 0 && len(s.added) > s.silentAfter {
		return r, errors.New("timeout")
	}
	return r, nil
}

// publish returns how many of n messages the guard has let through, and the least that was free.
func (s *store) publish(t *testing.T, n int, gap time.Duration) (sent int, leastFree int64, found finding.Findings) {
	g := NewGuard(t.Context(), Load{}, Site{Survey: told(s.tell)})
	for leastFree = s.Size; sent < n && (g.Take(1) || g.Await(t.Context(), 1, time.Now())); sent++ {
		s.mu.Lock()
		s.added = append(s.added, time.Now())
		leastFree = min(leastFree, s.freeAt(time.Now()))
		s.mu.Unlock()
		g.Settle(1)
		time.Sleep(gap)
	}
	if stopped := finding.CodeOf(g.Err()) == finding.CodeNoRoom; stopped != (sent < n) {
		t.Errorf("%d of %d sent, with the error %v", sent, n, g.Err())
	}
	return sent, leastFree, g.Close(t.Context())
}

func TestLoadNeverFillsARoom(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			upTo := func(most time.Duration) time.Duration {
				return time.Duration(random.Int64N(2) * random.Int64N(int64(most)))
			}
			s := &store{
				Room:           driver.Room{Size: 500 + random.Int64N(3000), PerMessage: 10, Frees: seed%2 == 0, Age: upTo(time.Second)},
				truePerMessage: 10 + 10*random.Float64(), kept: time.Hour, silentAfter: random.IntN(400),
			}
			if sent, leastFree, _ := s.publish(t, 1000, upTo(50*time.Millisecond)); leastFree <= 0 || int64(sent) < s.Size/40 {
				t.Errorf("seed %d: %d sent, which left %d of %d free", seed, sent, leastFree, s.Size)
			}
		})
	}
}

// The allowance followed from the mean over eight partitions, although all messages could go to one.
func TestLargestMessagesNeverFillARoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &store{Room: driver.Room{Size: 8000, PerMessage: 10, MostPerMessage: 80}, truePerMessage: 80, kept: time.Hour, silentAfter: 1}
		sent, leastFree, _ := s.publish(t, 1000, 0)
		if diff := cmp.Diff([]int64{90, 800}, []int64{int64(sent), leastFree}); diff != "" {
			t.Errorf("messages sent, and bytes left (-want +got):\n%s", diff)
		}
	})
}

func TestLoadThatIsReadGoesOnUnhindered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &store{Room: driver.Room{Size: 100, PerMessage: 1, Frees: true}, truePerMessage: 1, kept: 20 * time.Millisecond}
		if sent, _, found := s.publish(t, 2000, time.Millisecond); sent != 2000 || len(found) > 0 {
			t.Errorf("%d sent, findings %v", sent, found)
		}
	})
}

func TestOnlyUndeliveredMessagesAreCharged(t *testing.T) {
	for name, tt := range map[string]struct {
		freedByDelivery bool
		delivered, want int
	}{
		"all are delivered":    {true, 1000, 1000},
		"the subscriber stops": {true, 300, 345},
		"a log keeps them":     {false, 1000, 45},
	} {
		synctest.Test(t, func(t *testing.T) {
			room := driver.Room{Free: 100, PerMessage: 1, Frees: true, FreedByDelivery: tt.freedByDelivery, Age: time.Minute}
			g, sent := NewGuard(t.Context(), Load{}, Site{Survey: always(room)}), 0
			defer g.Close(t.Context())
			for ; sent < 1000 && (g.Take(1) || g.Await(t.Context(), 1, time.Now())); sent++ {
				if g.Settle(1); sent < tt.delivered {
					g.Deliver(1, int64(sent+1))
				}
				time.Sleep(time.Millisecond)
			}
			if diff := cmp.Diff(tt.want, sent); diff != "" {
				t.Errorf("%s: messages sent (-want +got):\n%s", name, diff)
			}
		})
	}
}

// The load turns the stream over many times, until somebody else writes to it.
func TestLoadStopsBeforeALateMessageOfOthersGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, theirsAt = 1000, 10_300
		var sent atomic.Int64
		g := NewGuard(t.Context(), Load{}, Site{Survey: told(func() (driver.Room, error) {
			n := sent.Load()
			return driver.Room{WhenFull: driver.DropsOld, Size: size, Free: max(0, size-n), PerMessage: 1, OnlyBench: n < theirsAt}, nil
		})})
		for ; sent.Load() < 2*theirsAt && (g.Take(1) || g.Await(t.Context(), 1, time.Now())); sent.Add(1) {
			g.Settle(1)
			time.Sleep(10 * time.Microsecond)
		}
		if found := g.Close(t.Context()); sent.Load() < theirsAt || sent.Load() > theirsAt+size/2 || len(found) > 0 {
			t.Errorf("%d sent, findings %v; want a stop soon after %d", sent.Load(), found, theirsAt)
		}
	})
}
