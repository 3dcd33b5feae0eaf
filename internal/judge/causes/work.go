package causes

import (
	"fmt"
	"math"
	"time"

	"felix/internal/plan/advice"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Work describes the group of a run that has the busiest subscriber, of those for which --slow gives a time for each message.
type Work struct {
	Each     time.Duration // that this subscriber takes
	Busy     float64       // the share of the run in which it has worked
	MeanBusy float64       // the same for all members of its group
	Share    float64       // of the group's messages that it has got
	Capacity float64       // messages/s that the group can work off; infinite if a member takes no time
	Offered  float64       // messages/s that the schedule has for the group; 0 without one
	Swamped  bool          // Offered exceeds Capacity

	c          *workload.Case
	idle       int  // members that get no messages, because there are too few partitions or keys
	othersLate bool // most messages went to members with time to spare, and were late all the same
}

// WorkOf returns the Work of a run, or nil if no subscriber has worked. A swamped group precedes all others.
func WorkOf(r *runrecord.Record) (busiest *Work) {
	c := &r.Case.Case
	if !c.Works() || r.Rates.WindowNs <= 0 || len(r.Subscribers) != c.Groups() {
		return nil
	}
	for i, s := range r.Subscribers {
		stream, group := i/c.Fanout, i%c.Fanout
		w := &Work{Capacity: c.GroupCapacity(stream, group), Offered: c.StreamRate(stream), Swamped: c.Swamps(stream, group), c: c}
		delivered := s.Members
		if len(delivered) == 0 {
			delivered = []int64{s.Delivered}
		}
		if optional.OrZero(r.Promise).Order == runrecord.OrderPerPartition {
			w.leaveOutIdle(stream, group, delivered)
		}
		var ofBusyMembers int64
		for member, n := range delivered {
			each := c.Slow.TimeOf(stream, group*c.Members()+member)
			busy := min(1, float64(n)*float64(each)/float64(r.Rates.WindowNs)) // the last message ends after the window
			w.MeanBusy += busy / float64(len(delivered))
			if busy >= usedUp {
				ofBusyMembers += n
			}
			if busy > w.Busy {
				w.Each, w.Busy, w.Share = each, busy, min(1, ratio(n, s.Delivered))
			}
		}
		const late = 100 * ms
		w.othersLate = ratio(ofBusyMembers, s.Delivered) < most && optional.OrZero(s.P50Ns) > late
		if workload.Has(c, workload.CyclingRate) && w.Busy < usedUp { // the run may have ended before the high steps
			w.Swamped = false
		}
		if w.Busy > 0 && (busiest == nil || w.outweighs(busiest)) {
			busiest = w
		}
	}
	return busiest
}

// leaveOutIdle lowers the capacity of a group in which each partition has one reader to that of the members that got messages.
func (w *Work) leaveOutIdle(stream, group int, delivered []int64) {
	working, capacity := 0, 0.0
	for member, n := range delivered {
		if n > 0 {
			working++
			capacity += 1 / w.c.Slow.TimeOf(stream, group*w.c.Members()+member).Seconds()
		}
	}
	if working < len(delivered) && working >= w.c.FilledPartitions() { // with fewer, the server may have starved a member
		w.idle, w.Capacity = len(delivered)-working, capacity
		w.Swamped = w.Offered > capacity
	}
}

func (w *Work) outweighs(other *Work) bool {
	if w.Swamped != other.Swamped {
		return w.Swamped
	}
	return w.Busy > other.Busy
}

// Limits reports whether the subscriber could not have taken more. w may be nil.
func (w *Work) Limits() bool {
	// A server that carries a little less than the schedule keeps a subscriber busy too, so that must ask for nearly all its time.
	const nearlyAll = 0.95
	if w == nil {
		return false
	}
	asked := w.Share * w.Offered * w.Each.Seconds()
	return w.Swamped || w.Busy >= usedUp && !w.othersLate && (w.Offered == 0 || max(w.Busy, asked) >= nearlyAll)
}

// InBurst returns the work in the highest step of a profile, or nil unless that brings more than the group can take. w may be nil.
func (w *Work) InBurst() *Work {
	if w == nil || !workload.Has(w.c, workload.CyclingRate) {
		return nil
	}
	burst := *w
	if burst.Offered *= w.c.PeakRate() / w.c.Rate; burst.Offered <= w.Capacity {
		return nil
	}
	return &burst
}

// uneven reports whether other members of the group had time to spare.
func (w *Work) uneven() bool { return w.Busy >= usedUp && w.MeanBusy < usedUp*w.Busy }

// Evidence says why the subscribers are the limit.
func (w *Work) Evidence() string {
	text := fmt.Sprintf("at %s a message (--slow), ", levels.ShortDuration(w.Each))
	switch members := w.c.Members(); {
	case w.idle > 0 && !math.IsInf(w.Capacity, 1):
		return text + fmt.Sprintf("a group with work for %d of its %d members takes at most %s msg/s", members-w.idle, members, phrase.Thousands(w.Capacity))
	case w.uneven():
		return text + fmt.Sprintf("one of %d members works %s of the time, for %s of the messages", members, percent(w.Busy), percent(w.Share))
	case math.IsInf(w.Capacity, 1):
		return text + fmt.Sprintf("a member works %s of the time", percent(w.Busy))
	case members > 1:
		return text + fmt.Sprintf("a group of %d takes at most %s msg/s", members, phrase.Thousands(w.Capacity))
	}
	return text + fmt.Sprintf("a subscriber takes at most %s msg/s", phrase.Thousands(w.Capacity))
}

// Remedy says what would carry more. It is empty if nothing would.
func (w *Work) Remedy() advice.Advice {
	const withinReach = 20 // times their capacity, beyond which more subscribers would only overload the machine
	if w.Offered > withinReach*w.Capacity && !workload.Has(w.c, workload.PlannedOverrun) {
		return nil
	}
	traits, members := w.c.System.Traits(), w.c.Members()
	traits.Groups = traits.Groups || members > 1 // traits are known only where the driver is
	traits.Partitions = traits.Partitions || w.idle > 0
	switch uneven := w.uneven() || w.idle > 0; {
	case uneven && traits.Partitions && w.c.PartitionCount()%members != 0:
		return advice.Advice{advice.Set("partitions", members*(w.c.PartitionCount()/members+1)).Noting("the same number for each member")}
	case uneven:
		return advice.Advice{advice.Say("a smaller prefetch or more keys, which spread the messages over the members")}
	}
	needed, less := 4*members, "a shorter time in --slow"
	if w.Offered > 0 && !workload.Has(w.c, workload.PlannedOverrun) { // a queue empties only if its workers have time to spare
		each := time.Duration(spare * float64(members) / w.Offered * float64(time.Second))
		needed, less = int(math.Ceil(w.Offered*w.Each.Seconds()/spare)), "at most "+phrase.Duration(int64(min(each, w.Each)))+" a message"
	}
	more := advice.Set("streams", needed*w.c.Streams)
	if traits.Groups {
		needed = max(needed, members+1)
		more = advice.Set("group_size", needed)
	}
	if traits.Groups && traits.Partitions {
		more = more.Set("partitions", needed)
	}
	return advice.Advice{more, advice.Say(less)}
}

// workingSubscribers names the time for each message if that has set the rate. delivered is that of the stretch of the result, which
// may be a part of the run. w may be nil.
func workingSubscribers(res result, w *Work, delivered float64) *evidence {
	if w == nil || !res.ofRate || !w.Limits() && !about(delivered/float64(w.c.Fanout), w.c.WorkCapacity()) {
		return nil
	}
	return seen("%s", w.Evidence()).advising(w.Remedy()...)
}
