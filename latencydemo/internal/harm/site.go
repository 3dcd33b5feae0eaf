package harm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"felix/latencydemo/driver"
)

// Site is a server that a load reaches.
type Site struct {
	Survey driver.Survey
	Label  string // begins all that is said about it, as "far end: "; may be ""
	// Reached returns how many messages are known to have got there. If it is nil, those are the ones that are settled.
	Reached func() int64
	// AllowUnchecked says that the user accepts the doubts about this server.
	AllowUnchecked bool
}

// site is a Site with what its looks have shown.
type site struct {
	Site
	rooms   []*room // in the order in which they were first told
	byKey   map[roomKey]*room
	small   *smallLoad // nil unless the first look has left the free space unknown, and the user does not accept that
	doubts  Doubts     // of all looks, but for those of small
	open    Doubts     // of the latest look, unless the user accepts them
	err     error      // of the latest look
	history []moment   // of the recent looks that have succeeded, the latest last
}

type roomKey struct {
	name     string
	whenFull driver.Overflow
}

// moment says how many messages had reached a site when a look began.
type moment struct {
	at        time.Time
	reached   int64
	delivered int64 // those have surely left every socket on the way there
}

// socketTime is how long a written message may wait in the buffers of a server that still answers.
const socketTime = 100 * time.Millisecond

func (s *site) look(ctx context.Context, l Load, settled, delivered int64, lacking func() int64) {
	now := moment{time.Now(), settled, delivered}
	if s.Reached != nil {
		now.reached = min(settled, s.Reached())
	}
	var seen driver.Look
	if seen, s.err = s.Survey.Look(ctx); s.err != nil {
		return
	}
	var oldest time.Duration
	for _, told := range seen.Rooms {
		oldest = max(oldest, told.Age)
		if told.CountsOwn {
			told.Overflowed = max(0, told.Overflowed-lacking())
		}
		if told.Vacant && s.AllowUnchecked { // its doubt says all that is known
			told.Overflowed = 0
		}
		key := roomKey{told.Name, told.WhenFull}
		if known := s.byKey[key]; known != nil {
			told.Overflowed = max(told.Overflowed, known.Overflowed) // a restart resets the counters
			known.Room = told
			continue
		}
		s.byKey[key] = newRoom(told)
		s.rooms = append(s.rooms, s.byKey[key])
	}
	if len(s.history) == 0 && !s.AllowUnchecked {
		s.small = newSmallLoad(seen, s.Label, l)
	}
	s.open = nil
	for _, doubt := range slices.DeleteFunc(DoubtsIn(seen, s.Label), s.small.covers) {
		if !slices.Contains(s.doubts, doubt) {
			s.doubts = append(s.doubts, doubt)
		}
		if !s.AllowUnchecked {
			s.open = append(s.open, doubt)
		}
	}
	if len(s.open) > 0 && len(s.history) > 0 { // as without an answer, the load gets no more than was shown to fit
		return
	}
	s.history = append(s.history, now)
	for len(s.history) > 1 && now.at.Sub(s.history[1].at) > oldest+socketTime {
		s.history = s.history[1:]
	}
}

// lostConnection reports whether the latest look has failed because the server refused or closed its connection.
func (s *site) lostConnection() bool {
	ends := []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EPIPE}
	return slices.ContainsFunc(ends, func(end error) bool { return errors.Is(s.err, end) })
}

// allDoubts adds to those of the looks that the latest has failed.
func (s *site) allDoubts() Doubts {
	if s.err == nil {
		return s.doubts
	}
	text := fmt.Sprintf("the load harms others, because the server did not report its free memory or disk space: %v", s.err)
	return append(slices.Clip(s.doubts), Doubt{s.Label, text, "try again when the server answers"})
}

// counted returns the messages that a figure of the latest look is sure to include, if it has the given age.
func (s *site) counted(age time.Duration) moment {
	for _, m := range slices.Backward(s.history) {
		if s.history[len(s.history)-1].at.Sub(m.at) >= age {
			return m
		}
	}
	return moment{}
}

// Together joins two surveys of one server. With both ends of a path there, a message may take the same room twice.
func Together(near, far driver.Survey) driver.Survey { return bothEnds{near, far} }

type bothEnds struct{ near, far driver.Survey }

func (b bothEnds) Look(ctx context.Context) (driver.Look, error) {
	near, err := b.near.Look(ctx)
	if err != nil {
		return near, err
	}
	far, err := b.far.Look(ctx)
	var all driver.Look
	all.Add(near)
	all.Add(far.WithoutRooms())
	for doubt, f := range far.Footprints {
		if twice, both := near.Footprints[doubt]; both {
			all.Footprints[doubt] = f.Plus(twice)
		}
	}
	for _, r := range far.Rooms {
		i := slices.IndexFunc(near.Rooms, func(n driver.Room) bool { return n.Name == r.Name && n.WhenFull == r.WhenFull })
		if i < 0 {
			all.Rooms = append(all.Rooms, r)
			continue
		}
		shared := &all.Rooms[i]
		shared.Free, shared.Overflowed = min(shared.Free, r.Free), max(shared.Overflowed, r.Overflowed)
		shared.Unseen, shared.FreedByDelivery = cmp.Or(shared.Unseen, r.Unseen), shared.FreedByDelivery && r.FreedByDelivery
		shared.Unknown, shared.OnlyBench = cmp.Or(shared.Unknown, r.Unknown), shared.OnlyBench && r.OnlyBench
		if ofOneStream := r.WhenFull == driver.DropsUnread || r.WhenFull == driver.DropsOld; ofOneStream { // as a mirror, which both ends know
			shared.PerMessage, shared.MostPerMessage = max(shared.PerMessage, r.PerMessage), max(shared.MostPerMessage, r.MostPerMessage)
		} else {
			shared.MostPerMessage = max(shared.MostPerMessage, shared.PerMessage) + max(r.MostPerMessage, r.PerMessage)
			shared.PerMessage += r.PerMessage
		}
		shared.Frees, shared.Lasting = shared.Frees || r.Frees, shared.Lasting || r.Lasting // the looks show what really comes back
		if bounded := shared.AtMost > 0 && r.AtMost > 0; bounded {
			shared.AtMost += r.AtMost
		} else {
			shared.AtMost = 0
		}
	}
	return all, err
}

func (b bothEnds) Close() {
	b.near.Close()
	b.far.Close()
}
