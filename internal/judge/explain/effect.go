package explain

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// keepOneEstimate derives the difference from the ratio, which must be known. If a gate has proved the change, both become the
// gate's, although the explanation may have further pairs.
func (e *Effect) keepOneEstimate(judged []verdict.MetricResult) {
	e.setJudged(judged)
	if r := e.judged; e.proved() {
		e.N, e.Base, e.Head, e.Ratio, e.RatioLow, e.RatioHigh = r.Pairs, Number(r.Base), Number(r.Head), Number(r.Ratio), Number(r.Low), Number(r.High)
	}
	e.Delta, e.DeltaLow, e.DeltaHigh = e.Base*(e.Ratio-1), e.Base*(e.RatioLow-1), e.Base*(e.RatioHigh-1)
}

func (e *Effect) setJudged(judged []verdict.MetricResult) {
	if i := slices.IndexFunc(judged, func(r verdict.MetricResult) bool { return r.Metric == e.Metric }); i >= 0 {
		e.judged = &judged[i]
	}
}

// isLasting reports whether only a long run has the metric. It is about 0 in a sound server, and so has no ratio.
func (e *Effect) isLasting() bool { return pairing.SoakFloor(e.Metric) > 0 }

// isOfMemory reports whether the metric is an amount of memory, or its growth.
func isOfMemory(m runrecord.Metric) bool {
	return m.Info().Kind == runrecord.MemoryMetric || m == runrecord.RSSGrowth
}

func (e *Effect) isLatency() bool { return e.Metric.Info().Kind == runrecord.LatencyMetric }

func (e *Effect) proved() bool { return e.judged != nil && e.judged.ExceedsMargin() }
func (e *Effect) failed() bool { return e.judged != nil && e.judged.Outcome == verdict.Fail }

// rivalsVerdict reports whether the verdict has another estimate of the change, from other pairs.
func (e *Effect) rivalsVerdict() bool {
	const rounding = 1e-9
	return e.judged != nil && math.Abs(float64(e.Ratio)/e.judged.Ratio-1) > rounding
}

// confirmsVerdict reports whether the verdict has an estimate of the change that goes the same way.
func (e *Effect) confirmsVerdict() bool {
	return e.judged != nil && float64(e.Ratio-1)*(e.judged.Ratio-1) > 0
}

// stated returns the values of both sides that statement gives.
func (e *Effect) stated() (base, head float64) {
	if r := e.judged; e.confirmsVerdict() {
		return r.Base, r.Base * r.Ratio
	}
	return float64(e.Base), float64(e.Base + e.Delta)
}

// statement words a significant effect, as "p50 is 12.0 % higher [10.0, 14.0]: 200.0 -> 224.0 us".
func (e *Effect) statement() string {
	switch {
	case e.proved() && e.isLasting():
		return e.Name + " is higher: " + e.judged.Change.Values()
	case e.proved(), e.judged != nil && !e.rivalsVerdict() && !e.isLasting():
		return e.Name + " is " + e.judged.Change.String() + ": " + e.judged.Change.Values()
	case e.rivalsVerdict() && e.confirmsVerdict():
		return fmt.Sprintf("%s is %s: %s, n=%d; further pairs, which the verdict does not count, confirm it (%d in all)",
			e.Name, e.judged.Change.String(), e.judged.Change.Values(), e.judged.Pairs, e.N)
	case e.rivalsVerdict():
		return fmt.Sprintf("%s is %s with further pairs, which the verdict does not count (%d in all)", e.Name, phrase.Either(e.Ratio > 1, "higher", "lower"), e.N)
	case e.P > alphaEffect && e.logs != nil && e.compared == nil: // another test has judged it, such as that of a ranking
		return e.Name + " is " + e.tested().Words() + ": " + e.scaled()
	}
	return e.Name + " is " + e.relativeChange()
}

// item words the effect for a list of those that are not significant.
func (e *Effect) item() string {
	if e.rivalsVerdict() {
		return e.Name
	}
	if e.judged != nil && !e.isLasting() && optional.Finite(e.tested().Low) { // or the list says that the trials are too few
		return e.Name + " " + e.judged.Change.String() + ": " + e.judged.Change.Values()
	}
	return e.Name + " " + e.relativeChange()
}

// detectableNote says how large a change the trials could have shown. It is "" if that is unknown, or if the estimate is larger.
func (e *Effect) detectableNote() string {
	detectable := float64(e.Detectable)
	if !optional.Finite(detectable) || sizeOfRatio(e.Ratio) >= math.Log1p(detectable) {
		return ""
	}
	return fmt.Sprintf(" (a change of %.0f %% would have been found)", 100*math.Abs(verdict.RatioOf(e.Metric, detectable)-1))
}

// isStated reports whether the effect gets a sentence of its own.
func (e *Effect) isStated() bool { return e.significant() || e.knownBetter && e.Finding != Same }

// provedServerCPU returns the change of the server's CPU time per message if a gate has proved it, and otherwise nil.
func (c *Case) provedServerCPU() *Effect {
	if i := slices.IndexFunc(c.Effects, func(e Effect) bool { return e.Metric == runrecord.ServerCPUPerMessage && e.proved() }); i >= 0 {
		return &c.Effects[i]
	}
	return nil
}
