package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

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
	return c.Trials.Sessions != nil && len(c.Trials.stageNames()) > 0 && !changed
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
	return slices.DeleteFunc(places, func(c Change) bool { return !c.Significant })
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
func byRatio(a, b Change) int { return cmp.Compare(b.Size(), a.Size()) }

// sessionSD returns the least deviation of the quantity between equal sessions.
func (q *quantity) sessionSD() float64 {
	switch {
	case q.at == "": // a result
		return compare.SessionSDOfTime
	case q.name == mtu:
		return compare.SessionSDOfCount
	case q.kind == Work || q.kind == Packing || q.kind == Writing:
		return sessionSDOfCounter
	}
	return compare.SessionSDOfUnsteady
}

// allowForMachine leaves a stage only the change that goes beyond that of the typical stage. A slower machine stretches them all.
func allowForMachine(stages []Change) {
	var changes []float64
	for i := range stages {
		if e := &stages[i]; e.Apart && e.Enough {
			changes = append(changes, e.sample.Centre())
		}
	}
	typical := stat.Median(changes)
	for i := range stages {
		if e := &stages[i]; e.Apart && e.Enough && e.sample.Centre()*typical > 0 {
			e.sample.Allowance.Slack += math.Abs(typical)
		}
	}
}

// result returns the comparison's result for the metric, if it has judged that. s may be nil.
func (s *Sessions) result(m runrecord.Metric) (r contrast.Change, judged bool) {
	r, judged = optional.OrZero(s).Results[m]
	return r, judged
}

// changedResults returns the metrics that differ. s may be nil.
func (s *Sessions) changedResults() []runrecord.Metric {
	return slices.DeleteFunc(slices.Clone(runrecord.Metrics()), func(m runrecord.Metric) bool { return s == nil || !s.Results[m].Significant })
}

// explainSessions takes the places of the comparison, and looks for others only behind a result that has changed.
func (c *Case) explainSessions(effect *Effect, stages, counters, places []Change) {
	if !effect.Established && len(places) == 0 {
		return
	}
	if effect.Established {
		c.explainEffect(effect, stages, counters)
	} else {
		setFindings(stages, compare.RiskOfDetails)
		setFindings(counters, compare.RiskOfDetails)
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
