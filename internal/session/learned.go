package session

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"felix/internal/build"
	"felix/internal/machine/noise"
	"felix/internal/plan/runsize"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// ClimbEnv tells a trial for how long the server's rate climbs in a warm-up, if earlier trials have learned that. As a variable,
// this lesson stays out of the record's command.
const ClimbEnv = "LATENCYDEMO_WARMUP_CLIMB"

// LeadEnv tells a trial in slices how many bytes its automatic lead needs, if the first pair has shown that.
const LeadEnv = "LATENCYDEMO_USUAL_LEAD"

// SharedProfileEnv tells a trial that its CPU profile is added to those of other trials, so it need not last longer for samples.
const SharedProfileEnv = "LATENCYDEMO_SHARED_PROFILE"

// lessons returns these variables for t, and that of build.HashVariable.
func (s *Session) lessons(t Trial) (env []string) {
	if hash, err := build.HashVariable(t.Arm.Binary); err == nil { // otherwise the trial says what is wrong
		env = append(env, hash)
	}
	if s.File == store.ProfiledFile {
		env = append(env, SharedProfileEnv+"=1")
	}
	peers := []*Arm{t.Arm}
	if t.Arm.Name != "" { // the sides of a comparison warm up alike
		peers = s.Arms
	}
	climb, known := longestClimb(s.Done, t.Case, peers)
	if !known && t.Arm.Name != "" && !slices.ContainsFunc(s.Done, func(d Done) bool { return d.Case == t.Case }) {
		known = climbsNowhere(s.Done, peers)
	}
	if known {
		env = append(env, ClimbEnv+"="+climb.String())
	}
	if lead := usualLead(s.Done, t.Case); lead > 0 {
		env = append(env, LeadEnv+"="+strconv.FormatInt(lead, 10))
	}
	return env
}

// usualLead returns the largest mean lead in the first valid pair of a case in slices, or 0. An automatic lead follows the highest
// recent rate, and the server's peak of memory follows the lead. That would make equal servers differ by a fifth in a short trial.
//
// Many clients get none, because their rate depends on the lead.
func usualLead(done []Done, caseIndex int) (bytes int64) {
	for _, pair := range slicedPairs(done, caseIndex) {
		records := slices.Collect(maps.Values(pair))
		unfit := func(r *runrecord.Record) bool {
			return !r.Valid || r.Rates.Lead == nil || runsize.LeadSlack(&r.Case.Case) > runsize.LeastLeadSlack
		}
		if !slices.ContainsFunc(records, unfit) {
			for _, r := range records {
				bytes = max(bytes, r.Rates.Lead.MeanBytes)
			}
			return bytes
		}
	}
	return 0
}

// climbsNowhere reports whether every arm has been watched for a climb, and none has shown one in any case.
func climbsNowhere(done []Done, arms []*Arm) bool {
	watched := map[*Arm]bool{}
	for _, d := range done {
		if lead := d.Record.Rates.Lead; d.Record.Valid && lead != nil && lead.ClimbNs != nil {
			if watched[d.Arm] = true; *lead.ClimbNs > 0 {
				return false
			}
		}
	}
	return !slices.ContainsFunc(arms, func(a *Arm) bool { return !watched[a] })
}

// longestClimb returns how long the rate of the slowest starter among the arms climbs in a case. A machine that speeds up looks
// like a climb, so a second trial must confirm one. An arm that has had its chances without showing a rate does not count.
func longestClimb(done []Done, caseIndex int, arms []*Arm) (longest time.Duration, known bool) {
	const chances = 3
	for _, a := range arms {
		var climbs []time.Duration
		trials := 0
		for _, d := range done {
			if d.Arm != a || d.Case != caseIndex {
				continue
			}
			if trials++; d.Record.Valid && d.Record.Rates.Lead != nil && d.Record.Rates.Lead.ClimbNs != nil {
				climbs = append(climbs, time.Duration(*d.Record.Rates.Lead.ClimbNs))
			}
		}
		switch {
		case len(climbs) > 1 || len(climbs) == 1 && climbs[0] == 0:
			longest, known = max(longest, slices.Min(climbs)), true
		case len(climbs) == 1 || trials < chances:
			return 0, false
		}
	}
	return longest, known
}

// commonRest returns for how long all trials of a pair in slices rest after their long slices. Without that, only the last is
// spared a long rest before it measures. Redis trims the buffer of a client that pauses, and then carries a third less, so that
// the order would decide each pair. A case gets the rest once any two of its concurrent trials have differed by as much as such a
// mode makes, while the machine was not busy with other work. The order is not the cause if that was always the same arm, whether it
// had the last turn or not, and then the rest would only delay the proof.
//
// Redis 7.0 reads 16 KB at a time from a publisher until its query buffer happens to grow, and then 37 to 45 KB. The buffer still
// grows in some trials after the rest, so such a case needs many pairs, and its rate in slices is mostly the lower one.
func commonRest(done []Done, caseIndex int) time.Duration {
	const rest, suspectRatio = 750 * time.Millisecond, 1.25
	rateOf := func(r *runrecord.Record) float64 { return r.Case.ComparedMetrics()[0].Value(r) }
	leaders, wasLast := map[string]bool{}, map[bool]bool{}
	for _, pair := range slicedPairs(done, caseIndex) {
		arms := slices.DeleteFunc(slices.Collect(maps.Keys(pair)), func(arm string) bool {
			r := pair[arm]
			return !r.Valid || !(rateOf(r) > 0) || optional.OrZero(r.Host.Noise).Grade == string(noise.Contaminated)
		})
		slices.SortFunc(arms, func(a, b string) int { return cmp.Compare(rateOf(pair[b]), rateOf(pair[a])) })
		if len(arms) < 2 || rateOf(pair[arms[0]]) <= suspectRatio*rateOf(pair[arms[len(arms)-1]]) {
			continue
		}
		ranLater := func(arm string) bool { return optional.OrZero(pair[arm].Order) > optional.OrZero(pair[arms[0]].Order) }
		leaders[arms[0]], wasLast[!slices.ContainsFunc(arms, ranLater)] = true, true
	}
	if len(leaders) == 0 || len(leaders) == 1 && len(wasLast) == 2 {
		return 0
	}
	return rest
}
