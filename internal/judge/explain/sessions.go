package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// Ranks do not suit the trials of two sessions. Five on each side cannot reach the levels of an explanation, and many would take
// the between-session variance for a change. So these trials are tested as their comparison tests them, and its findings stand.

// Sessions holds what a comparison of two sessions has found in one case. It is empty if that has not judged the case.
type Sessions struct {
	Results map[runrecord.Metric]contrast.Change
	Places  []Change // see ChangedPlaces
}

const (
	// sessionSDOfCounter is the least deviation between sessions in the work that it takes, and in the sizes of its writes and packets.
	sessionSDOfCounter = 0.05
	// leastStageShare is the share of the median latency by which a stage must change for ChangedPlaces.
	leastStageShare = 0.05
)

// isWakingStage reports whether q is a stage that waits for another process, or for a timer.
func (q *quantity) isWakingStage() bool {
	return q.name == stageTime && slices.Contains([]string{"publish delay", "network in", "network out", "network and broker"}, q.at)
}

// wakeupsExplainNetwork reports whether two sessions differ in the stages of the network by no more than slow wake-ups can. These
// lengthen a round trip too, which then is no evidence against the network.
func (c *Case) wakeupsExplainNetwork() bool {
	changed := slices.ContainsFunc(c.Where, func(x Change) bool { return x.quantity.isWakingStage() })
	return c.trials.Sessions != nil && len(c.trials.stageNames()) > 0 && !changed
}

// ChangedPlaces returns the stages, MTUs, congestion windows and losses of packets that differ between two sessions of a case,
// whether or not a result does. The stages come first. risk bounds the chance that equal sessions have any.
func ChangedPlaces(t *Trials, risk float64) []Change {
	var stages []Change
	if !t.Case.MeasuresRate() { // there, messages wait in all stages before the slow one
		stages = t.compareStages(runrecord.P50, leastStageShare*medianOf(t.Base, runrecord.P50.Value)/1e3)
		slices.SortStableFunc(stages, byRatio)
	}
	places := append(stages, t.compareCounters((*quantity).isStateOfConnection)...)
	setFindings(places, risk)
	return slices.DeleteFunc(places, func(c Change) bool { return !c.significant() || c.ofSessions == nil })
}

// StageShifts sums up by how much the median times of the stages are longer in head.
type StageShifts struct {
	AllUs    float64
	WakingUs float64 // of the stages that wait for another process, or for a timer
	SavedUs  float64 // by how much those are shorter that are
}

// StageShifts returns the zero value if the trials have no stages.
func (t *Trials) StageShifts() (shifts StageShifts) {
	for _, name := range t.stageNames() {
		const useP99 = false
		s := t.values(func(r *runrecord.Record) float64 { return stageMicros(r, name, useP99) })
		if s.n() == 0 {
			continue
		}
		us := stat.Median(s.head) - stat.Median(s.base)
		shifts.AllUs, shifts.SavedUs = shifts.AllUs+us, shifts.SavedUs+max(0, -us)
		if q := (quantity{name: stageTime, at: name}); q.isWakingStage() {
			shifts.WakingUs += us
		}
	}
	return shifts
}

// IsWakingStage reports whether the quantity is the time in a stage that waits for another process, or for a timer.
func (c *Change) IsWakingStage() bool { return c.quantity.isWakingStage() }

func (q *quantity) isStateOfConnection() bool {
	ofConnection := q.at == toBroker || q.at == toSubscribers
	return ofConnection && (q.name == mtu || q.name == congestionWindow || q.kind == Loss && q.name != congestions)
}

// byRatio puts the stage first that has changed by the largest factor. Messages that queue up behind it can lose more time elsewhere.
func byRatio(a, b Change) int { return cmp.Compare(sizeOfRatio(b.Ratio), sizeOfRatio(a.Ratio)) }

// sessionSD returns the least deviation of the quantity between equal sessions.
func (q *quantity) sessionSD() float64 {
	switch {
	case q.at == "": // a result
		return estimate.SessionSDOfTime
	case q.name == mtu:
		return estimate.SessionSDOfCount
	case q.kind == Work || q.kind == Packing || q.kind == Writing:
		return sessionSDOfCounter
	}
	return estimate.SessionSDOfUnsteady
}

// betweenSessions returns the estimate for the values of two sessions. It is nil if they are others, too few, or all 0. A quantity
// that can be 0 is raised by its minDelta, which gives it a ratio.
func (s *sample) betweenSessions(q quantity) *estimate.Comparison {
	all := slices.Concat(s.base, s.head)
	if !s.ofSessions || s.n() < stat.FewestTrials || slices.Min(all) < 0 || slices.Max(all) == 0 {
		return nil
	}
	if !s.positive() {
		floor := cmp.Or(q.minDelta, sameWithin*slices.Max(all))
		for i := range all {
			all[i] += floor
		}
	}
	e := estimate.OfSessions(all[:len(s.base)], all[len(s.base):], q.sessionSD())
	if q.isWakingStage() {
		e.Allowance.Slack = math.Log(estimate.SlowWakeups)
	}
	return &e
}

// testSessions replaces the test of ranks, and lets the change be that between the medians.
func (c *Change) testSessions(e *estimate.Comparison) {
	c.ofSessions, c.P, c.smallestP, c.needed = e, Number(e.P()), 0, 0
	c.Delta = c.Head - c.Base
	c.DeltaLow, c.DeltaHigh = min(c.DeltaLow, c.Delta), max(c.DeltaHigh, c.Delta)
	if c.logs != nil {
		c.Ratio = c.Head / c.Base
		c.RatioLow, c.RatioHigh = min(c.RatioLow, c.Ratio), max(c.RatioHigh, c.Ratio)
	}
}

// allowForMachine leaves a stage only the change that goes beyond that of the typical stage. A slower machine stretches them all.
func allowForMachine(stages []Change) {
	var changes []float64
	for i := range stages {
		if e := stages[i].ofSessions; e != nil {
			changes = append(changes, e.Centre())
		}
	}
	typical := stat.Median(changes)
	for i := range stages {
		if e := stages[i].ofSessions; e != nil {
			if sameWay := e.Centre()*typical > 0; sameWay {
				e.Allowance.Slack += math.Abs(typical)
			}
			stages[i].P = Number(e.P())
		}
	}
}

// changedResults returns the metrics that differ. s may be nil.
func (s *Sessions) changedResults() []runrecord.Metric {
	return slices.DeleteFunc(slices.Clone(runrecord.Metrics()), func(m runrecord.Metric) bool { return s == nil || !s.Results[m].Significant })
}

// acceptResults gives the effects the estimates and the findings of the comparison.
func (c *Case) acceptResults(s *Sessions) {
	for i := range c.Effects {
		e := &c.Effects[i]
		r, judged := s.Results[e.Metric]
		if !judged {
			continue
		}
		e.compared, e.needed = &r, 0
		e.Base, e.Head, e.Ratio, e.RatioLow, e.RatioHigh = Number(r.Base), Number(r.Head), Number(r.Ratio), Number(r.Low), Number(r.High)
		e.keepOneEstimate(nil)
		switch {
		case r.Significant:
			e.Finding = Moved
		case r.Low > 1/(1+sameWithin) && r.High < 1+sameWithin:
			e.Finding = Same
		default:
			e.Finding = Unclear
		}
	}
}

// explainSessions takes the places of the comparison, and looks for others only behind a result that has changed.
func (c *Case) explainSessions(effect *Effect, stages, counters, places []Change) {
	if !effect.significant() && len(places) == 0 {
		return
	}
	if effect.significant() {
		c.explainEffect(effect, stages, counters)
	} else {
		setFindings(stages, alphaDetail)
		setFindings(counters, alphaDetail)
	}
	for _, place := range places {
		if !slices.ContainsFunc(c.Where, place.SamePlace) {
			c.Where = append(c.Where, place)
		}
	}
	if !c.Throughput {
		slices.SortStableFunc(c.Where, byRatio)
	}
	c.listRest(slices.Concat(stages, counters))
}
