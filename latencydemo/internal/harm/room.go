// Package harm keeps a load from destroying what the other users of a server need. Drivers report the rooms of a server, and this
// package alone decides: it refuses a load that cannot fit or about which there is a doubt, stops one before a room is full, and reports
// what the server has counted all the same. What may be deleted is decided in package remains.
package harm

import (
	"fmt"
	"math"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// Markers is how many messages the check of a slow server or path sends, before any allowance applies.
const Markers = 8

// Load is what a trial is known to ask of a server.
type Load struct {
	// A room refuses only a load that is sure not to fit, so these are lower bounds.
	Messages int64 // in all
	AtOnce   int64 // that wait in the server although the readers keep up, as a backlog does
	Batch    int64 // that a publisher sends together
	Conns    int
	Fanout   int // deliveries of each message
	// Unconfirmed is true if neither acks nor deliveries hold the publishers back, so that a written message may still be in a socket.
	Unconfirmed bool

	// These tell whether the load is small.
	MostMessages int64   // in all, with the shortest automatic warm-up
	PerSecond    int64   // messages at a fixed rate that the subscribers are meant to follow; otherwise 0
	Skew         float64 // how many times as large as the mean a message can be
	Beside       int     // how many trials run at once
	Repeated     bool    // the trial is one of several
	OfCheck      int64   // the messages that a check sends in place of the load; 0 unless only that is asked for
}

// room is a driver.Room over the time of a trial.
type room struct {
	driver.Room // at the latest look

	// Fixed at the first look.
	reserve int64 // the part of Free that is left to others
	usable  int64 // the rest
}

// One part in shareOfFree of a free room is left to others.
const shareOfFree = 10

func newRoom(first driver.Room) *room {
	reserve := max(0, first.Free/shareOfFree)
	if first.Lasting {
		const shareOfSize, leastShareOfSize, largestFloor = 20, 100, 64 << 20
		toLiveOn := min(first.Size/shareOfSize, first.Free/2)
		floor := min(first.Size/leastShareOfSize, largestFloor) // or a series of runs would fill the room by ever smaller steps
		reserve = max(reserve, toLiveOn, floor)
	}
	if first.WhenFull == driver.DropsUnread || first.WhenFull == driver.DropsOld {
		reserve = min(reserve, max(0, first.Free)*2/5) // half of what is free can be used, although a load counts at an upper bound
	}
	if first.WhenFull == driver.DropsOld { // or else the load alone could fill it, which counts as harm
		reserve = max(reserve, int64(math.Ceil(first.PerMessage)))
	}
	return &room{Room: first, reserve: reserve, usable: max(0, first.Free-reserve)}
}

// limitsLoad reports whether the load could fill r, and must not.
func (r *room) limitsLoad() bool {
	bounded := r.AtMost > 0 && r.AtMost <= r.usable && r.Free >= r.reserve
	return !r.OnlyBench && !r.Vacant && (r.Unknown != "" || !bounded && (r.PerMessage > 0 || r.PerConn > 0))
}

// refuses reports whether a load is sure not to fit into r, or cannot be shown to fit.
func (r *room) refuses(l Load) bool {
	return r.limitsLoad() && (r.Unknown != "" || !r.Guessed && r.need(l) > float64(r.usable))
}

// watchedEvery returns after how many messages r needs another look although it does not limit the load.
func (r *room) watchedEvery() int64 {
	const looksPerTurn, fewest = 4, 100 // more looks would be a load of their own
	if r.Vacant && r.PerMessage > 0 {
		return max(1, r.messagesIn(r.Size)/looksPerTurn)
	}
	if !r.OnlyBench || r.Unknown != "" {
		return unlimited
	}
	return max(fewest, r.messagesIn(r.Size)/looksPerTurn)
}

// turnsOverAfter returns half of the messages that push all others out of r, or a batch if that is more and does not. With no more
// between two looks, a message of others is still there when the driver looks for it.
func (r *room) turnsOverAfter(batch int64) int64 {
	if !r.OnlyBench || r.Unknown != "" {
		return unlimited
	}
	whole := int64(min(float64(r.Size)/max(r.PerMessage, r.MostPerMessage), unlimited))
	return max(whole/2, min(batch, whole-1))
}

// need returns the least that a load takes of r.
func (r *room) need(l Load) float64 {
	messages := max(l.Messages, l.AtOnce)
	if r.Frees {
		messages = l.AtOnce
	}
	return float64(messages)*r.PerMessage + float64(l.Conns)*float64(r.PerConn)
}

// unlimited is more messages than any run has, and leaves room for sums.
const unlimited = math.MaxInt64 / 4

// messagesIn returns how many messages fit into an amount of r.
func (r *room) messagesIn(amount int64) int64 {
	if amount <= 0 {
		return 0
	}
	return int64(min(float64(amount)/r.PerMessage, unlimited))
}

// allowance returns how many messages may be published in all, if Free includes the first counted of them. It hands out only half
// of what is left, so that neither a wrong PerMessage nor the writes of others fill the room before the next look. A batch
// cannot be halved, so the last one that fits is handed out whole, unless its size is a guess.
func (r *room) allowance(counted, batch int64) int64 {
	if r.Unknown != "" {
		return 0
	}
	left := r.messagesIn(r.Free - r.reserve)
	most := counted + (left+1)/2
	if batch <= left && !r.Guessed {
		most = max(most, counted+batch)
	}
	if r.MostPerMessage > r.PerMessage {
		most = min(most, counted+int64(float64(max(0, r.Free-r.reserve))/r.MostPerMessage))
	}
	if !r.Frees { // this bound holds however late the messages arrive
		most = min(most, r.messagesIn(r.usable))
	}
	return most
}

// amount formats n in the unit of r.
func (r *room) amount(n float64) string {
	if r.Unit == driver.InMessages {
		return phrase.Count(int64(math.Ceil(max(0, n))), "message")
	}
	return bytesText(n)
}

func bytesText(n float64) string {
	const kB, mB, gB = 1e3, 1e6, 1e9
	switch n = max(0, n); {
	case n < mB:
		return fmt.Sprintf("%.0f kB", n/kB)
	case n < gB:
		return fmt.Sprintf("%.1f MB", n/mB)
	}
	return fmt.Sprintf("%.1f GB", n/gB)
}

// threat completes "the load would".
func (r *room) threat() string {
	switch r.WhenFull {
	case driver.EvictsKeys:
		return "evict the keys of others"
	case driver.DropsOld:
		return "push out messages " + phrase.Either(r.Unseen == "", "of others", "that may be those of others")
	case driver.DropsUnread:
		return "push out messages that somebody " + phrase.Either(r.Unseen == "", "has", "may have") + " yet to read"
	case driver.CutsOffReaders:
		return "cut off a subscriber of others" + phrase.Either(r.Unseen == "", "", " that is slow")
	case driver.EvictsClients:
		return "get clients of others disconnected"
	case driver.CutsOffNodes:
		return "cut off another node"
	}
	return "make the writes of others fail"
}

// caveat ends a sentence about r with what the bench has had to assume.
func (r *room) caveat() string {
	unseen := phrase.Either(r.WhenFull == driver.DropsOld, "whose they are", "how much is unread")
	return phrase.Either(r.Unseen == "", "", "; the bench cannot see "+unseen+", because "+r.Unseen)
}

// harm says what has happened in a room that has overflowed. The counters do not tell whose writes were the cause.
func (r *room) harm() string {
	if r.Vacant {
		return "somebody else has subscribed during the run, and the load may have filled " + r.Name
	}
	switch r.WhenFull {
	case driver.EvictsKeys:
		return fmt.Sprintf("the server evicted %s during the run, because %s was full", phrase.Count(r.Overflowed, "key"), r.Name)
	case driver.CutsOffReaders:
		return fmt.Sprintf("the server cut off %s of others during the run: %s", phrase.Count(r.Overflowed, "subscriber"), r.Name)
	case driver.EvictsClients:
		return fmt.Sprintf("the server disconnected %s during the run, and does not tell whose: %s was full", phrase.Count(r.Overflowed, "client"), r.Name)
	case driver.DropsOld:
		return fmt.Sprintf("%s has become full during the run, so the server deletes messages of others there%s", r.Name, r.caveat())
	case driver.DropsUnread:
		if r.Unseen != "" {
			return fmt.Sprintf("the server dropped %s during the run, which others may have needed: %s%s",
				phrase.Count(r.Overflowed, "message"), r.Name, r.caveat())
		}
		return fmt.Sprintf("the server dropped %s of others during the run: %s", phrase.Count(r.Overflowed, "unread message"), r.Name)
	}
	return fmt.Sprintf("the writes of others may have failed during the run, because %s was full", r.Name)
}

func (r *room) harmed() bool { return r.Overflowed > 0 }

// hint names the ways in which a load can fit.
func (r *room) hint(smaller string) string {
	switch {
	case r.Hint == "":
		return smaller
	case r.Unknown != "":
		return r.Hint
	case r.WhenFull == driver.DropsOld:
		return r.Hint + "; or " + smaller
	}
	return smaller + "; or " + r.Hint
}

// whyUnknown says that no load can be shown to fit into r.
func (r *room) whyUnknown() string {
	return fmt.Sprintf("the bench cannot tell how much room %s has, because %s%s", r.Name, r.Unknown, r.caveat())
}
