package recorder

import (
	"math"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Traced is what follows from the traces of all processes.
type Traced struct {
	RepeatedID   *uint64               // of several subscriptions, which rules out stages
	StageSummary *tracing.StageSummary // nil without stages
	StageDoubts  []string
	LostEvents   uint64 // of the tracers

	journeys []tracing.Journey // the stages of each traced delivery
	every    uint64            // the sampling interval at the end
	heldBack int               // subscribers that the summary leaves out
}

func (j *job) traced() (t Traced) {
	traces, complete := j.tracesOfAllSides()
	if j.TraceEvery() == 0 || j.Aborted || j.Merged == nil || !complete {
		return t
	}
	if t.RepeatedID = repeatedSubscription(j.Results.Subs.Receivers); t.RepeatedID != nil {
		return t
	}
	t.journeys, t.every, t.LostEvents = tracing.Join(uint64(j.TraceEvery()), traces...)
	journeys, latencies, heldBack := j.withoutHeldBack(t.journeys, j.Merged.EndToEnd)
	t.StageSummary = new(tracing.SummariseStages(j.stages(), journeys))
	t.StageDoubts, t.heldBack = t.StageSummary.Doubts(latencies), heldBack
	return t
}

// withoutHeldBack leaves out the subscribers that --stall or --slow holds back, unless there are no others, and returns their
// number. The time in which they do not read would pass for that of the network.
func (j *job) withoutHeldBack(journeys []tracing.Journey, all *hist.Histogram) ([]tracing.Journey, *hist.Histogram, int) {
	if len(j.Case.Stall)+len(j.Case.Slow) == 0 {
		return journeys, all, 0
	}
	held, others := map[uint64]bool{}, hist.New()
	for _, r := range j.Results.Subs.Receivers {
		if episode.HeldBack(&j.Case, r.ID) {
			held[r.Subscription] = true
		} else {
			_ = others.Merge(r.EndToEnd) // all has taken it without an error
		}
	}
	if others.N() == 0 {
		return journeys, all, 0
	}
	return slices.DeleteFunc(slices.Clone(journeys), func(x tracing.Journey) bool { return held[x.Subscription] }), others, len(held)
}

// tracesOfAllSides returns the traces of the publishers, the subscribers and the broker. complete
// is false if one of them has no result. Only an external broker may be without one.
func (j *job) tracesOfAllSides() (traces []*tracing.Result, complete bool) {
	res := j.Results
	if res.Pubs == nil || res.Subs == nil {
		return nil, false
	}
	traces = []*tracing.Result{res.Pubs.Traces, res.Subs.Traces}
	if res.Broker == nil {
		return traces, j.External != nil
	}
	return append(traces, res.Broker.Traces), true
}

// repeatedSubscription returns the first subscription id that occurs twice in receivers, or nil.
func repeatedSubscription(receivers []role.ReceiverResult) *uint64 {
	seen := map[uint64]bool{}
	for _, r := range receivers {
		if seen[r.Subscription] {
			return &r.Subscription
		}
		seen[r.Subscription] = true
	}
	return nil
}

// stageRecords returns the duration of each stage, and the sample on which that rests or nil.
func (t *Traced) stageRecords() ([]runrecord.Stage, *runrecord.Traces) {
	summary := t.StageSummary
	if summary == nil {
		return []runrecord.Stage{}, nil // encoded as [] rather than null
	}
	traces := &runrecord.Traces{
		Every: int64(t.every), Messages: int64(summary.Messages), Deliveries: int64(summary.Deliveries),
		Whole: int64(summary.FullyTimedDeliveries), P50EndToEndNs: summary.P50Ns, HeldBack: t.heldBack,
	}
	if summary.FullyTimedDeliveries > 0 { // the means cover only deliveries for which every stage is known
		traces.MeanEndToEndNs = new(int64(math.Round(summary.MeanEndToEndNs)))
		traces.MeanSumNs = new(int64(math.Round(summary.MeanSumNs)))
		traces.Reconciled = len(t.StageDoubts) == 0
	}
	return summary.Stages, traces
}

// stages returns the stages that this trial can measure.
func (j *job) stages() []tracing.Stage {
	openLoop := j.Case.Load == workload.LoadOpen
	return tracing.Stages(openLoop, BrokerTraced(j.Plan, j.Machines))
}

// BrokerTraced reports whether the broker provides timestamps that are comparable with the clients'
// timestamps. An external broker provides none, and a broker on another machine uses a different
// clock.
func BrokerTraced(p *runplan.Plan, machines *ranks.Map) bool {
	if !p.Traits.OwnServer {
		return false
	}
	oneMachine := machines == nil
	return oneMachine || machines.SameClock("broker", "publisher")
}

// journeyLine is one traced delivery as JSON.
type journeyLine struct {
	Publisher    uint32 `json:"publisher"`
	Stream       uint32 `json:"stream"`
	Seq          uint64 `json:"seq"`
	Subscription uint64 `json:"subscription"`
	AtNs         int64  `json:"at_ns"` // when the message was due, relative to the start of the measurement
	// StagesNs holds the duration of each stage, in the order of Record.Stages. An unknown duration is null.
	StagesNs []*int64 `json:"stages_ns"`
}

func (j *job) journeyLines() (lines []journeyLine) {
	stages := j.stages()
	for i := range j.journeys {
		lines = append(lines, newJourneyLine(&j.journeys[i], stages, j.MeasureStart))
	}
	return lines
}

func newJourneyLine(j *tracing.Journey, stages []tracing.Stage, measureStart int64) journeyLine {
	l := journeyLine{
		Publisher:    j.Publisher,
		Stream:       j.Stream,
		Seq:          j.Seq,
		Subscription: j.Subscription,
		AtNs:         j.Due - measureStart,
	}
	for _, stage := range stages {
		var took *int64
		if ns, known := j.Takes(stage); known {
			took = &ns
		}
		l.StagesNs = append(l.StagesNs, took)
	}
	return l
}
