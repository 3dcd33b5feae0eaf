package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/judge/stat"
	"felix/internal/machine/cputime"
	"felix/internal/machine/waitfor"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// waiting estimates one kind of the server's waits. Wait profiles time each wait, and see goroutines and mutexes. The sampled
// thread states in the records stand in if the profiles are missing, or have missed most of the time.
func (d *divider) waiting(kind waitfor.Kind) Part {
	part, recorded := d.profiledWaits(kind), d.recordedWaits(kind)
	if kind == waitfor.Disk && part.Ns < recorded.Ns/2 { // the kernel shows that reads or writes wait for the disk
		part = d.profiledWaits(waitfor.File)
		part.Ns = min(part.Ns, recorded.Ns)
	}
	if kind == waitfor.Sleep {
		if output := d.blockedOutput(); output.Ns > part.Ns {
			part = output
		}
	}
	if part.Ns < recorded.Ns/2 {
		part = recorded
	}
	if part.Kind, part.Lock = PartSleep, kind == waitfor.Lock; kind == waitfor.Disk {
		part.Kind = PartDisk
	}
	return part
}

// blockedOutput estimates for how long a Go server is blocked in writes to something other than a disk, as to a full pipe for
// its log. That is the time in those calls that neither the disk, nor all its CPU time, nor the run queue can account for.
func (d *divider) blockedOutput() Part {
	part := d.profiledWaits(waitfor.File)
	part.Ns -= d.delayed * medianOf(d.slower, perPublished(func(r *runrecord.Record) float64 {
		disk, _ := causes.ServerWait(r, waitfor.Disk) // if it is unknown, so is the run queue
		return cpuNs(r, ServerProcess) + runQueueNs(r) + float64(disk.Ns)
	}))
	if part.Call != "write" { // a read may wait for work
		return Part{}
	}
	part.Output = true
	return part
}

func (d *divider) recordedWaits(kind waitfor.Kind) (part Part) {
	part.Ns = d.delayed * d.rise(perPublished(func(r *runrecord.Record) float64 {
		wait, sampled := causes.ServerWait(r, kind)
		if !sampled {
			return math.NaN()
		}
		if d.tooLong(float64(causes.LongWait)) {
			wait.Ns -= wait.LongNs
		}
		return float64(wait.Ns)
	}))
	calls := map[string]int{}
	for _, r := range d.slower {
		wait, _ := causes.ServerWait(r, kind) // without looks if it is unknown
		calls[wait.Call] += int(wait.Looks)
	}
	if len(calls) > 0 {
		part.Call = phrase.MostFrequentFirst(calls)[0]
	}
	return part
}

// tooLong reports whether the latency would be far higher if its messages had met a wait of this length.
func (d *divider) tooLong(waitNs float64) bool {
	const farLonger = 4
	return d.effect.IsLatency() && waitNs > farLonger*max(d.effect.Base, d.effect.Head)
}

// withWaits returns the profiles of the server that come with a wait profile.
func withWaits(profiles []Profile) []Profile {
	return slices.DeleteFunc(serverProfiles(profiles), func(p Profile) bool { return p.Waits == nil })
}

// profiledWaits sums the changes of all functions that wait in one way, so a wait that has only moved cancels out.
func (d *divider) profiledWaits(kind waitfor.Kind) (largest Part) {
	faster, slower := withWaits(d.baseProfiles), withWaits(d.headProfiles)
	if len(faster) == 0 || len(slower) == 0 {
		return Part{}
	}
	if d.sign < 0 {
		faster, slower = slower, faster
	}
	sum := 0.0
	for _, w := range waitersOf(slices.Concat(faster, slower), kind) {
		before, after := habitOf(w, faster), habitOf(w, slower)
		if before.keepsPaceWith(after) {
			continue
		}
		ns := d.delayBy(after) - d.delayBy(before)
		if sum += ns; ns > largest.Ns {
			largest = Part{Ns: ns, Function: w.Function, Call: w.Call, Line: after.line, File: after.file}
		}
	}
	largest.Ns = positive(sum)
	return largest
}

func waitersOf(profiles []Profile, kind waitfor.Kind) (all []cputime.Waiter) {
	for _, p := range profiles {
		for w := range p.Waits.ByWaiter {
			if w.Kind == kind {
				all = append(all, w)
			}
		}
	}
	slices.SortFunc(all, func(a, b cputime.Waiter) int {
		return cmp.Or(cmp.Compare(a.Function, b.Function), cmp.Compare(a.Call, b.Call))
	})
	return slices.Compact(all)
}

// waitHabit describes how one function waits on one side, by medians over the profiles.
type waitHabit struct {
	share      float64 // of the time; above 1 if several threads wait at once
	perSecond  float64 // number of waits
	msgsPerSec float64
	line, file string
}

func habitOf(w cputime.Waiter, profiles []Profile) (h waitHabit) {
	var shares, frequencies, rates []float64
	for _, p := range profiles {
		waited, seconds := p.Waits.ByWaiter[w], p.Waits.Covered.Seconds()
		shares = append(shares, waited.Time.Seconds()/seconds)
		frequencies = append(frequencies, float64(waited.Count)/seconds)
		rates = append(rates, p.MsgsPerSec)
		if waited.Count > 0 {
			h.line, h.file = waited.Line, beside(p.File, cputime.WaitSuffix)
		}
	}
	h.share, h.perSecond, h.msgsPerSec = stat.Median(shares), stat.Median(frequencies), stat.Median(rates)
	return h
}

// keepsPaceWith reports whether the function waits as often and as long on both sides, as a ticker does. Its time per message
// then changes with the rate, but is not the reason.
func (h waitHabit) keepsPaceWith(other waitHabit) bool {
	const tolerance = 0.15
	return math.Abs(h.share/other.share-1) < tolerance && math.Abs(h.perSecond/other.perSecond-1) < tolerance
}

// delayBy returns how much of the result the waits of one function take.
func (d *divider) delayBy(h waitHabit) float64 {
	lengthNs := 1e9 * h.share / h.perSecond
	if d.tooLong(lengthNs) {
		return 0
	}
	meanNs := positive(d.delayed * 1e9 * h.share / h.msgsPerSec)
	percentile := d.effect.Metric.Info().Percentile
	if percentile <= medianPercentile {
		return meanNs
	}
	// A rare wait shows in the tail. It delays one message by its whole length, and those that arrive during it by the rest.
	tail := 1 - percentile/100
	if h.perSecond/h.msgsPerSec > tail {
		return max(meanNs, lengthNs)
	}
	return max(meanNs, positive(lengthNs*(1-tail/h.share)))
}
