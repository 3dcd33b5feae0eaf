package causes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// A server that is fast but for a few long stalls has harmless means: it is idle between the stalls, and their cause is spread
// thin. So where stalls have made the result, the bottleneck is what the table has found in them.

// stall is an episode that nobody has planned.
type stall struct {
	*runrecord.Episode
	lost float64 // the share of the stretch that it has cost
}

type stalls []stall

func stallsOf(r *runrecord.Record, span Span, ofRate bool) (all stalls) {
	for i := range r.Episodes {
		e := &r.Episodes[i]
		lost := ratio(span.Overlap(Span{e.AtNs, e.AtNs + e.DurationNs}), span.Length())
		if rate := e.Rate; rate != nil && rate.UsualMsgsPerSec > 0 {
			lost *= 1 - rate.MsgsPerSec/rate.UsualMsgsPerSec
		} else if h := e.Hit; h != nil && ofRate { // a subscriber can hold up only those of its own stream
			lost *= min(1, float64(h.Count*r.Case.Fanout)/float64(h.Of))
		}
		if e.Evidence.Planned == "" && lost > 0 {
			all = append(all, stall{e, lost})
		}
	}
	return all
}

func (all stalls) lost() (share float64) {
	for _, s := range all {
		share += s.lost
	}
	return share
}

func (all stalls) lostTo(cause runrecord.EpisodeCause) float64 {
	return slices.DeleteFunc(slices.Clone(all), func(s stall) bool { return s.Cause != cause }).lost()
}

func (all stalls) worst() *runrecord.Episode {
	return slices.MaxFunc(all, func(a, b stall) int { return cmp.Compare(a.lost, b.lost) }).Episode
}

func (all stalls) String() string {
	return fmt.Sprintf("%s %s of the time", phrase.Plural(len(all), "stall takes", "stalls take"), percent(all.lost()))
}

// stallsDecide reports whether the stalls have made the result.
func (t *stretch) stallsDecide() bool {
	const leastToFallBehind = negligible / 2
	switch lost, offered := t.stalls.lost(), t.Rates.OfferedMsgsPerSec; {
	case t.scope&messages == 0:
	case t.ofRate && t.fromStart() && offered != nil:
		shortfall := 1 - t.perSec(t.Counts.Published) / *offered
		return lost >= max(leastToFallBehind, most*shortfall)
	case t.ofRate:
		return lost >= worthAThird
	case t.Case.Load == workload.LoadOpen: // the median lies among the delayed messages
		return ratio(optional.OrZero(t.EpisodeTotals).Messages, t.Completed()) >= most && lost >= goodPart
	}
	return false
}

// causesOfStalls returns the causes that a good part of the time in the stalls has, the largest first. overall are those of the whole
// stretch. They come first if they rest on what a stall cannot show, and stand in if the stalls have no known cause.
func (t *stretch) causesOfStalls(overall []row) (found []row) {
	counted := []runrecord.BottleneckCode{runrecord.BottleneckQuota, runrecord.BottleneckLoss, runrecord.BottleneckServerStopped}
	if t.explains(t.reported.expiry) { // keys that expire in every second stand out in no stall
		counted = append(counted, runrecord.BottleneckServerCPU)
	}
	if len(overall) > 0 && slices.Contains(counted, overall[0].code) {
		return overall
	}
	byCode := map[runrecord.BottleneckCode]stalls{}
	for _, s := range t.stalls {
		code := codeOf(s.Evidence.Sign)
		byCode[code] = append(byCode[code], s)
	}
	for _, code := range slices.Sorted(maps.Keys(byCode)) {
		if some := byCode[code]; code != runrecord.BottleneckUnknown && some.lost() >= goodPart*t.stalls.lost() {
			e := seen("%s; in the longest, %s", some, SignText(some.worst()))
			found = append(found, row{code: code, found: e.advising(t.adviceFor(code, some.worst().Evidence.Sign)...)})
		}
	}
	if len(found) == 0 {
		return overall
	}
	slices.SortStableFunc(found, func(a, b row) int { return cmp.Compare(byCode[b.code].lost(), byCode[a.code].lost()) })
	return found
}

func (t *stretch) unknownStalls() *runrecord.Bottleneck {
	worst, try := &t.stalls.worst().Evidence, "-v, which lists the episodes, and the server's log at their times"
	if slices.Contains(worst.Unseen, unseenServer) && !inProcess(&t.Case.Case) {
		try = ToSeeServer(t.Record)
	}
	return &runrecord.Bottleneck{
		Code: runrecord.BottleneckUnknown, Evidence: t.stalls.String(), Try: try,
		Unseen: phrase.Each(worst.Unseen, func(part string) string { return "the " + part }),
	}
}

// codeOf returns the bottleneck that stalls with a sign make.
func codeOf(sign runrecord.EpisodeSign) runrecord.BottleneckCode {
	if i := slices.IndexFunc(stallRules, func(r stallRule) bool { return r.sign == sign }); i >= 0 {
		return stallRules[i].code
	}
	return runrecord.BottleneckUnknown
}

// adviceFor returns what to try against stalls with a cause.
func (t *stretch) adviceFor(code runrecord.BottleneckCode, sign runrecord.EpisodeSign) advice.Advice {
	switch code {
	case runrecord.BottleneckServerDisk:
		return diskAdvice(&t.Case.Case, t.ofRate)
	case runrecord.BottleneckLoss:
		return advice.Advice{lossAdvice(&t.Case.Case, t.Link)}
	}
	return advice.Advice{advice.Say(cmp.Or(adviceForSign(t.Record, sign), map[runrecord.BottleneckCode]string{
		runrecord.BottleneckServerCPU:     "finding what it does at those times, with " + profileAdvice(t.Record),
		runrecord.BottleneckServerWait:    "a stack dump of the server during a stall",
		runrecord.BottleneckServerStopped: stoppedAdvice,
		runrecord.BottleneckQuota:         quotaAdvice,
		runrecord.BottleneckClients:       "more CPUs for the bench",
		runrecord.BottleneckOthers:        othersAdvice,
		runrecord.BottleneckOtherClients:  othersWorkAdvice,
		runrecord.BottleneckCollector:     collectorAdvice,
	}[code]))}
}

// adviceForSign returns what to try if the sign of a stall tells more than its cause, and otherwise "".
func adviceForSign(r *runrecord.Record, sign runrecord.EpisodeSign) string {
	return map[runrecord.EpisodeSign]string{
		runrecord.SignFork:       "fewer snapshots, or taking them on a replica",
		runrecord.SignExpiry:     expiryAdvice,
		runrecord.SignSlowReader: slowReaderAdvice(slowReaderOf(r)),
	}[sign]
}
