package causes

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// A server that is fast but for a few long stalls has harmless means: it is idle between the stalls, and their cause is spread
// thin. So where stalls have made the result, the bottleneck is what the table has found in them.

// stalls are episodes that nobody has planned.
type stalls []*runrecord.Episode

func (t *Signals) stalls() (all stalls) {
	for i := range t.Episodes {
		if e := &t.Episodes[i]; e.Evidence.Planned == "" && t.lostIn(e) > 0 {
			all = append(all, e)
		}
	}
	return all
}

// lostIn returns the share of the stretch that an episode has cost.
func (t *Signals) lostIn(e *runrecord.Episode) float64 {
	lost := t.share(t.span.Overlap(Span{e.AtNs, e.AtNs + e.DurationNs}))
	if r := e.Rate; r != nil && r.UsualMsgsPerSec > 0 {
		return lost * (1 - r.MsgsPerSec/r.UsualMsgsPerSec)
	}
	if h := e.Hit; h != nil && t.ofRate { // a subscriber can hold up only those of its own stream
		return lost * min(1, float64(h.Count*t.Case.Fanout)/float64(h.Of))
	}
	return lost
}

// stalledBy returns the share of the stretch that the stalls have cost which match.
func (t *Signals) stalledBy(matches func(*runrecord.Episode) bool) (share float64) {
	for _, e := range t.stalls() {
		if matches(e) {
			share += t.lostIn(e)
		}
	}
	return share
}

func anyStall(*runrecord.Episode) bool { return true }

// decisiveStalls returns the stalls if they have made the result, and otherwise none.
func (t *Signals) decisiveStalls() stalls {
	const leastToFallBehind = negligible / 2
	lost, decisive := t.stalledBy(anyStall), false
	switch offered := t.Rates.OfferedMsgsPerSec; {
	case t.scope&messages == 0:
	case t.ofRate && t.wholeRun() && offered != nil:
		shortfall := 1 - t.perSec(t.Counts.Published) / *offered
		decisive = lost >= max(leastToFallBehind, most*shortfall)
	case t.ofRate:
		decisive = lost >= worthAThird
	case t.Case.Load == workload.LoadOpen: // the median lies among the delayed messages
		decisive = ratio(optional.OrZero(t.EpisodeTotals).Messages, t.Completed()) >= most && lost >= goodPart
	}
	if !decisive {
		return nil
	}
	return t.stalls()
}

// causesOf returns the one or two causes that most of the time in the stalls has. overall are those of the whole stretch. They come
// first if they rest on what a stall cannot show, and stand in if the stalls have no known cause.
func (t *Signals) causesOf(all stalls, overall []*runrecord.Bottleneck) (found []*runrecord.Bottleneck) {
	counted := []runrecord.BottleneckCode{runrecord.BottleneckQuota, runrecord.BottleneckLoss, runrecord.BottleneckServerStopped}
	if expiring(t) != nil { // keys that expire in every second stand out in no stall
		counted = append(counted, runrecord.BottleneckServerCPU)
	}
	if len(overall) > 0 && slices.Contains(counted, overall[0].Code) {
		return overall
	}
	byCode, lost := map[runrecord.BottleneckCode]stalls{}, map[runrecord.BottleneckCode]float64{}
	var codes []runrecord.BottleneckCode
	for _, e := range all {
		code := codeOf(e.Evidence.Sign)
		if byCode[code] == nil && code != runrecord.BottleneckUnknown {
			codes = append(codes, code)
		}
		byCode[code], lost[code] = append(byCode[code], e), lost[code]+t.lostIn(e)
	}
	slices.SortStableFunc(codes, func(a, b runrecord.BottleneckCode) int { return cmp.Compare(lost[b], lost[a]) })
	for _, code := range codes {
		if lost[code] >= goodPart*t.stalledBy(anyStall) {
			worst := t.worst(byCode[code])
			found = append(found, &runrecord.Bottleneck{
				Code: code, Try: t.adviceFor(code, worst.Evidence.Sign),
				Evidence: fmt.Sprintf("%s; in the longest, %s", stallsText(len(byCode[code]), lost[code]), SignText(worst)),
			})
		}
	}
	if len(found) > 0 {
		return found
	}
	if len(overall) > 0 {
		return overall
	}
	worst, try := &t.worst(all).Evidence, "-v, which lists the episodes, and the server's log at their times"
	if slices.Contains(worst.Unseen, unseenServer) && !t.inProcess() {
		try = ToSeeServer(t.Record)
	}
	return []*runrecord.Bottleneck{{
		Code: runrecord.BottleneckUnknown, Evidence: stallsText(len(all), t.stalledBy(anyStall)),
		Unseen: phrase.Each(worst.Unseen, func(part string) string { return "the " + part }),
		Try:    try,
	}}
}

func (t *Signals) worst(some stalls) *runrecord.Episode {
	return slices.MaxFunc(some, func(a, b *runrecord.Episode) int { return cmp.Compare(t.lostIn(a), t.lostIn(b)) })
}

func stallsText(n int, lost float64) string {
	return fmt.Sprintf("%s %s of the time", phrase.Plural(n, "stall takes", "stalls take"), percent(lost))
}

// codeOf returns the bottleneck that stalls with a sign make.
func codeOf(sign runrecord.EpisodeSign) runrecord.BottleneckCode {
	if i := slices.IndexFunc(table, func(c cause) bool { return c.sign == sign }); sign != "" && i >= 0 {
		return table[i].code
	}
	return runrecord.BottleneckUnknown
}

// adviceFor returns what to try against stalls with a cause.
func (t *Signals) adviceFor(code runrecord.BottleneckCode, sign runrecord.EpisodeSign) string {
	if try := adviceForSign(t.Record, sign); try != "" {
		return try
	}
	return map[runrecord.BottleneckCode]string{
		runrecord.BottleneckServerCPU:     "finding what it does at those times, with " + t.profileFlags(),
		runrecord.BottleneckServerDisk:    t.diskAdvice(),
		runrecord.BottleneckServerWait:    "a stack dump of the server during a stall",
		runrecord.BottleneckServerStopped: stoppedAdvice,
		runrecord.BottleneckQuota:         quotaAdvice,
		runrecord.BottleneckLoss:          t.lossAdvice(),
		runrecord.BottleneckClients:       "more CPUs for the bench",
		runrecord.BottleneckOthers:        othersAdvice,
		runrecord.BottleneckOtherClients:  othersWorkAdvice,
		runrecord.BottleneckCollector:     collectorAdvice,
	}[code]
}

// adviceForSign returns what to try if the sign of a stall tells more than its cause, and otherwise "".
func adviceForSign(r *runrecord.Record, sign runrecord.EpisodeSign) string {
	return map[runrecord.EpisodeSign]string{
		runrecord.SignFork:       "fewer snapshots, or taking them on a replica",
		runrecord.SignExpiry:     expiryAdvice,
		runrecord.SignSlowReader: slowReaderAdvice(slowReaderOf(r)),
	}[sign]
}
