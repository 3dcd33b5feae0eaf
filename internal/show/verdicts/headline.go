package verdicts

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// outcomeWords begin a headline. Scripts know them.
var outcomeWords = map[verdict.Outcome]string{
	verdict.Pass: "PASS", verdict.Fail: "FAIL", verdict.Inconclusive: "INCONCLUSIVE",
	verdict.Continue: "NOT DECIDED YET", verdict.CannotJudge: "CANNOT JUDGE",
}

var outcomeTones = map[verdict.Outcome]doc.Tone{verdict.Pass: doc.Good, verdict.Fail: doc.Bad}

// headline answers whether head is worse, and by how much. If that takes one of the caveats, it returns that too.
func (s *summary) headline(figures []figure) (h doc.Headline, told string) {
	word, tone, faults := outcomeWords[s.outcome]+s.unjudgedCosts()+": ", outcomeTones[s.outcome], s.Evidence()
	sides := phrase.Either(s.sides.Named(), s.sides.Head+" against "+s.sides.Base+": ", "")
	isFailed := func(f figure) bool { return f.Outcome == verdict.Fail && !f.part.secondary }
	var answer string
	switch {
	case faults.BlameHead() || faults.InHead() && s.outcome != verdict.Fail: // other faults are not why a gate has failed
		sides, answer, tone = "", s.faultText(), doc.Bad
	case s.outcome == verdict.Fail && !slices.ContainsFunc(figures, isFailed):
		answer, told = s.otherFailure()
	case s.systemsDiffer && (s.outcome == verdict.Pass || s.outcome == verdict.Fail):
		word, tone = "", doc.Plain
		answer = cmp.Or(s.changesText(figures), "no significant difference") + s.unjudgedCosts()
	case s.outcome == verdict.Fail:
		failures := slices.DeleteFunc(slices.Clone(figures), func(f figure) bool { return !isFailed(f) || f.urgency == minor })
		felt := slices.IndexFunc(failures, func(f figure) bool { return !isCost(f.Metric) })
		answer = s.sentence(failures[max(0, felt)])
		if more := len(failures) - 1; more > 0 {
			answer += "; " + phrase.Plural(more, "more figure fails", "more figures fail")
		}
	case s.outcome == verdict.Pass:
		answer = cmp.Or(s.withUnprovedGain(s.changesText(figures)), boundText(figures), s.firstReason(verdict.CodePassed))
	case s.outcome == verdict.CannotJudge:
		answer = s.firstReason(verdict.CodeUnusable, verdict.CodeDropped, verdict.CodeNotJudged)
		told = answer
	default:
		worrying := phrase.Either(slices.ContainsFunc(figures, func(f figure) bool { return f.IsOpenAndWorse() }), "a regression is possible", "no regression so far")
		known := cmp.Or(s.changesText(figures), phrase.Either(s.systemsDiffer, "no difference so far", worrying))
		told = s.openText(figures)
		answer = known + "; " + told
	}
	text := strings.TrimRight(word+sides+answer, ":; ") + phrase.Either(s.unequal != "", runrecord.UnequalSuffix, "")
	return doc.Headline{Text: text, Tone: tone}, told
}

// firstReason words the first reason that has one of the codes, or else the very first.
func (s *summary) firstReason(codes ...verdict.Code) string {
	if len(s.reasons) == 0 {
		return ""
	}
	i := slices.IndexFunc(s.reasons, func(r verdict.Reason) bool { return slices.Contains(codes, r.Code) })
	return s.words().Of(s.reasons[max(i, 0)])
}

// sentence words a change, as "the median latency is 35.4 % higher with 200 streams". A cost comes with the speed of its load.
func (s *summary) sentence(f figure) string {
	text := fmt.Sprintf("the %s is %s", f.Metric.Info().PlainName, f.Words())
	if f.IsSoak() {
		text = s.words().Of(f.SoakReason())
	} else {
		text += s.with(f.Case)
		if main := mainOf(f); isCost(f.Metric) && main != nil && !isCost(main.Metric) {
			text += fmt.Sprintf(", where the %s %s", main.Metric.Info().PlainName, howItIs(main))
		}
	}
	if arms := f.part.arms; arms.Named() {
		return arms.Head + " against " + arms.Base + ": " + text
	}
	return text
}

// howItIs words a change that need not be proved.
func howItIs(m *verdict.MetricResult) string {
	const slight = 0.01
	switch {
	case m.Finding().Differs():
		return "is " + m.Words()
	case m.Size() < slight:
		return "looks the same"
	}
	return "looks " + m.Words()
}

// with names a load for the end of a sentence. A single load needs no name.
func (s *summary) with(caseName string) string {
	return phrase.Either(len(s.names) > 1, " with "+s.names.Of(caseName), "")
}

// changesText words the largest gain and the largest loss. A load's main figure goes before others, and these before what is not
// judged. It is "" if nothing has changed. If the user has asked for the size of one change, it is that with its interval.
func (s *summary) changesText(figures []figure) string {
	rank := func(f figure) int {
		return slices.Index([]bool{f.urgency == asked || f.Main && f.IsJudged(), f.main, f.IsJudged(), true}, true)
	}
	sorted := slices.SortedStableFunc(slices.Values(figures), func(a, b figure) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(b.Size(), a.Size()))
	})
	var texts []string
	var first figure
	told := map[contrast.Finding]bool{}
	for _, f := range sorted {
		direction := f.Finding()
		switch {
		case !f.HasInterval() || f.IsSoak() || f.part.secondary || f.urgency == minor && repeatsRate(f):
			continue
		case len(texts) == 0 && f.urgency == asked && s.within != nil && len(s.within.Cases) == 1:
			return fmt.Sprintf("the %s is %s", f.Metric.Info().PlainName, f.Change)
		case !direction.Differs() || told[direction]:
			continue
		case len(texts) > 0 && f.Metric == first.Metric && f.part == first.part:
			texts = append(texts, f.Words()+s.with(f.Case))
		case len(texts) > 0 && f.Case == first.Case && f.part == first.part: // the first has named the load and its speed
			texts = append(texts, fmt.Sprintf("the %s is %s", f.Metric.Info().PlainName, f.Words()))
		default:
			first, texts = f, append(texts, s.sentence(f))
		}
		told[direction] = true
	}
	text := strings.Join(texts, ", but ")
	if len(texts) == 1 && told[contrast.Worse] && s.outcome == verdict.Pass && !s.systemsDiffer {
		text += phrase.Either(first.Waived, ", which a waiver allows", ", which the gate allows")
	}
	return text
}

// withUnprovedGain adds a gain that is not proved, and the way to settle it, to the words on the changes. Only a proved gain precedes it.
func (s *summary) withUnprovedGain(changes string) string {
	if len(s.parts) != 1 || s.parts[0].UnprovedGain == nil || s.within != nil {
		return changes
	}
	m := s.parts[0].UnprovedGain
	const thirds = 3 // an interval of a third of the change keeps well clear of 0
	flags := []string{"--within", fmt.Sprintf("%.0f%%", min(10, max(1, 100*m.Size()/thirds)))}
	if len(s.names) > 1 {
		flags = append([]string{"--case", s.names.Of(m.Case)}, flags...)
	}
	text := fmt.Sprintf("the %s looks %s%s, which %s would settle", m.Metric.Info().PlainName, m.Words(), s.with(m.Case), phrase.Shell(flags...))
	switch {
	case changes == "":
		return text
	case slices.ContainsFunc(s.parts[0].Figures(), func(m verdict.MetricResult) bool { return m.Main && m.Finding() == contrast.Better }):
		return changes + "; " + text
	}
	return text + "; " + changes
}

// boundText says how much worse the proved figures of a pass can be. It is "" if there are none.
func boundText(figures []figure) string {
	worst := map[bool]float64{} // by whether they are main figures, in per cent
	for _, f := range figures {
		if !f.IsJudged() || f.Scouted || f.part.secondary {
			continue
		}
		_, most := f.HarmBounds()
		worse := math.Expm1(max(0, most))
		if !f.HasInterval() {
			worse = f.PassMargin
		}
		worst[f.main] = max(worst[f.main], 1, math.Ceil(100*math.Abs(verdict.RatioOf(f.Metric, worse)-1)-1e-9))
	}
	switch mains, others := worst[true], worst[false]; {
	case mains == 0:
		return ""
	case others > mains:
		return fmt.Sprintf("no change found; the main figures are at most %.0f %% worse, the others at most %.0f %%", mains, others)
	default:
		return fmt.Sprintf("no change found; the figures are at most %.0f %% worse", mains)
	}
}

// openText says what keeps the gate from a pass: the precision that was asked for, the most worrying figure, or its first reason.
func (s *summary) openText(figures []figure) string {
	undecided := slices.DeleteFunc(slices.Clone(figures), func(f figure) bool { return !f.IsJudged() || f.Outcome == verdict.Pass })
	if s.within != nil && s.within.Unmet > 0 {
		return s.unmetText()
	} else if len(undecided) == 0 {
		return s.firstReason(verdict.CodeOpen, verdict.CodeEnded)
	}
	metric, load := undecided[0].Metric, undecided[0].Case
	if i := slices.IndexFunc(s.reasons, func(r verdict.Reason) bool { return r.Code == verdict.CodeUndecided }); i >= 0 {
		metric, load = s.reasons[i].Metric, s.reasons[i].Case
	}
	text := "still open: the " + metric.Info().PlainName + s.with(load)
	if more := len(undecided) - 1; more > 0 {
		text += fmt.Sprintf(", and %d more", more)
	}
	return text
}

// unmetText says in which loads the change is not known as closely as the user has asked.
func (s *summary) unmetText() string {
	var loads []string
	for _, a := range s.within.Cases {
		if !s.within.Goal.IsMet(a.Cell) {
			loads = append(loads, s.names.Of(a.Case))
		}
	}
	text := fmt.Sprintf("the change is not yet known within %s", s.within.Goal)
	return text + phrase.Either(len(s.names) > 1, " with "+strings.Join(phrase.FirstFew(loads, 3), "; "), "")
}

// otherFailure words a failure that is due to no metric and no fault.
func (s *summary) otherFailure() (answer, told string) {
	base, head := s.sides.Words()
	if p := s.parts; len(p) == 1 && len(p[0].BrokenLimits()) > 0 {
		l := p[0].BrokenLimits()[0]
		return fmt.Sprintf("%s breaks the limit %s%s: it has %s", head, l.Text, s.with(l.Case), phrase.Quantity(l.Unit, float64(l.Head))), ""
	} else if len(p) == 1 {
		if i := slices.IndexFunc(p[0].Modes, func(m verdict.SlowModeResult) bool { return m.Regression }); i >= 0 {
			m := &p[0].Modes[i]
			return fmt.Sprintf("%d of %d trials of %s are slow%s, and %d of %s", m.Head, m.N, head, s.with(m.Case), m.Base, base),
				s.firstReason(verdict.CodeSlowMode)
		}
	}
	answer = s.firstReason(verdict.CodeSlowMode)
	return answer, answer
}

// faultText has both counts, as "lost messages in 5 trials of head, 0 of base".
func (s *summary) faultText() string {
	base, head := s.sides.Words()
	if a, ok := s.Result.(gate.ManyArms); ok {
		base, head = a.Arms[0], "other arms"
	}
	faults := s.Evidence()
	found := faults.Found()
	var causes []finding.Cause
	for _, f := range faults {
		if f.Head > 0 && !f.Unread {
			causes = append(causes, f.Causes...)
		}
	}
	shares := faults.GuiltyShares()
	if shares == nil && found.Faults.Head+found.Outliers.Head == 0 && len(found.Shares) > 0 {
		shares = &found.Shares[0]
	}
	what, total := "faults", found.Faults
	switch causes = slices.Compact(causes); {
	case shares != nil:
		return fmt.Sprintf("more messages %s in %s than in %s", shares.Kind, head, base)
	case total.Head == 0 && found.Outliers.Head == 0:
		what, total = string(finding.CauseUnchecked), found.Unread
	case total.Head == 0:
		what, total = "several times worse", found.Outliers
	case len(causes) == 1:
		what = string(causes[0])
	}
	return fmt.Sprintf("%s in %s of %s, %d of %s", what, phrase.Count(total.Head, "trial"), head, total.Base, base)
}

// unjudgedCosts returns what the first line of a pass adds if it does not cover CPU time, memory, stalls or drift in some case, or "".
func (s *summary) unjudgedCosts() string {
	var costs []string
	for _, p := range s.parts {
		if slices.ContainsFunc(p.Scouts, func(s verdict.Scout) bool { return s.Lasts > 0 && s.State == verdict.ScoutLeftOut }) {
			costs = append(costs, "stalls", "drift")
		}
		for _, note := range p.Notes {
			switch info := note.Metric.Info(); {
			case note.Code != verdict.CodeNotJudged:
			case note.Metric == runrecord.Stalls:
				costs = append(costs, "stalls")
			case note.Metric == runrecord.P50Growth:
				costs = append(costs, "drift")
			case info.Kind == runrecord.MemoryMetric || note.Metric == runrecord.RSSGrowth:
				costs = append(costs, "memory")
			case info.NeedsServerCPU:
				costs = append(costs, "CPU time")
			}
		}
	}
	if slices.Sort(costs); s.outcome != verdict.Pass || len(costs) == 0 {
		return ""
	}
	return ", with " + phrase.List(slices.Compact(costs)) + " NOT JUDGED"
}
