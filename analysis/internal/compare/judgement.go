package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/verdict"
	"felix/internal/small/phrase"
)

// judgement is the answer of one comparison to Report.FailOn.
type judgement struct {
	answer evidence.Outcome
	why    string
}

// VerdictText words the outcome of --fail-on.
func VerdictText(o evidence.Outcome) string {
	switch o {
	case evidence.Pass:
		return "no regression found"
	case evidence.Fail:
		return "regression"
	default:
		return "inconclusive"
	}
}

func (j judgement) exitCode() int {
	return evidence.ExitCode(evidence.Judging, evidence.Clear, j.answer)
}

func (j judgement) headline() string {
	return fmt.Sprintf("%s: %s (exit code %d)", strings.ToUpper(VerdictText(j.answer)), j.why, j.exitCode())
}

// judge answers Report.FailOn. Sides that are the same keep their answer, because the user may have changed what no record shows.
func (c *Comparison) judge(failOn float64) judgement {
	j := c.judgeFigures(failOn)
	if same := c.Sameness(); same != "" {
		j.why = same + "; " + j.why
	}
	return j
}

// judgeFigures finds a regression as a history does: the change must be significant, and its estimate must reach the share failOn.
func (c *Comparison) judgeFigures(failOn float64) judgement {
	limit, percent := math.Log1p(failOn), phrase.Percent(failOn)+" %"
	weight := c.weight()
	switch regression, doubt := c.regression(limit), c.whyInconclusive(limit); {
	case weight == evidence.Guilty:
		return judgement{evidence.Fail, "more faults or anomalies than before"}
	case c.count(NoRatio) == len(c.Rows):
		return judgement{evidence.CannotJudge, "no case has valid trials on both sides"}
	case regression != "":
		return judgement{evidence.Fail, regression + ", and the limit is " + percent}
	case weight == evidence.Suspect:
		return judgement{evidence.Inconclusive, "there may be more faults or anomalies than before"}
	case doubt != "":
		return judgement{evidence.Inconclusive, doubt}
	}
	why := "nothing is shown to be " + percent + " worse"
	if n := c.countRows(func(r *Row) bool { return r.Main && worseBy(r.Change()) >= limit }); n > 0 {
		why += fmt.Sprintf("; %d of %d cases %s so, within their scatter", n, c.cases(), phrase.Either(n == 1, "looks", "look"))
		if c.countRows(func(r *Row) bool { return r.shareOfWakeups() > 0 }) > 0 {
			why += " and the machine's slower wake-ups"
		}
	}
	return judgement{evidence.Pass, why}
}

// worseBy returns the logarithm of the factor by which head is worse. It is negative if head is better.
func worseBy(c contrast.Change) float64 {
	if c.HigherIsBetter {
		return -math.Log(c.Ratio)
	}
	return math.Log(c.Ratio)
}

// regression words the clearest change that is significant and at least limit, or returns "".
func (c *Comparison) regression(limit float64) string {
	for i := range c.Rows {
		if change := c.Rows[i].Change(); change.Significant && worseBy(change)-c.Rows[i].expectedOfWakeups() >= limit {
			return c.Rows[i].Label + " is " + change.Words()
		}
	}
	for _, p := range c.Pools {
		if p.Change.Significant && worseBy(p.Change)-c.meanIn(&p, (*Row).expectedOfWakeups) >= limit {
			return p.text()
		}
	}
	return c.regressionInStages(limit)
}

func (c *Comparison) cases() int { return c.countRows(func(r *Row) bool { return r.Main }) }

// raisesDoubt reports whether a row without a finding may hide a regression. A tail often moves by the limit in equal sessions, so a
// figure other than the main one must look several times worse. And among many cases some always look worse, so the row must
// stand out, unless it is a main figure that is several times worse.
func (r *Row) raisesDoubt(limit float64, cases int) bool {
	change := r.Change()
	severalTimes := verdict.SeveralTimesWorse(r.Metric, change.Base, change.Head)
	return worseBy(change)-r.shareOfWakeups() >= limit && (r.Main && severalTimes || (r.Main || severalTimes) && r.standsOut(cases))
}

// standsOut reports whether the scatter of the row's trials would rarely give such a change in any of so many cases. The machine's
// share is no excuse, because it may as well be that of the build.
func (r *Row) standsOut(cases int) bool {
	const rarely = 0.25
	return cases == 1 || r.FromPairs() || !r.judged() || r.POfScatter <= rarely/float64(cases-1)
}

// whyInconclusive says where a regression may hide, or returns "".
func (c *Comparison) whyInconclusive(limit float64) string {
	const unclear = ", which may be chance or the machine"
	cases := c.cases()
	for i := range c.Rows {
		r := &c.Rows[i]
		change := r.Change()
		switch {
		case r.lacksJudgement():
			return "cannot judge " + r.Label + ": " + c.whyUnjudged(r)
		case r.raisesDoubt(limit, cases):
			return r.Label + " is " + change.Words() + unclear
		}
	}
	for _, p := range c.Pools {
		if p.main && worseBy(p.Change)-c.meanIn(&p, (*Row).shareOfWakeups) >= limit {
			return p.text() + unclear
		}
	}
	for i := range c.places {
		p := &c.places[i]
		outweighed := c.countRows(func(r *Row) bool { return r.Main && r.Key == p.in.Key && r.High < math.Exp(limit) }) > 0
		if p.IsStage() && math.Log1p(p.in.shareOfLatency(float64(p.Delta))) >= limit && !outweighed {
			return p.At + " alone has grown by more than the limit allows"
		}
	}
	if c.countRows(func(r *Row) bool { return r.Main && (!r.FromPairs() || c.Base.hasCell(r.Key)) }) < len(c.Base.Cells) {
		return "a case of the baseline is missing"
	}
	if n := len(c.unread()); n > 0 {
		return "cannot judge " + phrase.Count(n, "case") + " that both sides have"
	}
	return ""
}

// gravest returns the judgement that sets the exit code. A regression comes first, and then a head without an answer.
func (r *Report) gravest() judgement {
	order := []evidence.Outcome{evidence.Pass, evidence.Inconclusive, evidence.CannotJudge, evidence.Fail}
	gravest := judgement{answer: evidence.Pass}
	for _, c := range r.Comparisons {
		if j := c.judge(r.FailOn); slices.Index(order, j.answer) > slices.Index(order, gravest.answer) {
			gravest = j
		}
	}
	return gravest
}
