package verdicts

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// isDetail reports whether the table says the same as r, or r is about the method and cannot change the answer.
func isDetail(r verdict.Reason) bool {
	return slices.Contains([]verdict.Code{
		verdict.CodeWorse, verdict.CodeBetter, verdict.CodeUndecided, verdict.CodePassed, verdict.CodeWithinLimit, verdict.CodeMethod,
	}, r.Code)
}

// caveats returns what could change the answer, each once: faults and invalid trials first.
func (s *summary) caveats() []string {
	isFault := func(r verdict.Reason) bool { return r.Code == verdict.CodeFault }
	faults := slices.DeleteFunc(slices.Clone(s.reasons), func(r verdict.Reason) bool { return !isFault(r) })
	var first, last []verdict.Reason
	for _, p := range s.parts {
		first = slices.Concat(first, p.about(s.droppedPairs(p)...), p.about(p.Unvaried...))
		last = slices.Concat(last, p.about(p.Seen...), p.about(leftOut(p, s.outcome)...), s.notes(p))
	}
	var asked []string
	if s.unequal != "" {
		base, head := s.sides.Words() // an older release has stored the sentence without their names
		asked = append(asked, strings.NewReplacer("base guarantees:", base+" guarantees:", "head guarantees:", head+" guarantees:").Replace(s.unequal))
	}
	if s.within != nil && s.within.Unmet > 0 {
		asked = append(asked, s.unmetText())
	}
	words := func(reasons ...[]verdict.Reason) []string {
		return s.words().All(slices.DeleteFunc(slices.Concat(reasons...), isDetail))
	}
	return phrase.Distinct(slices.Concat(words(faults, first), s.leading, asked, words(s.reasons, last)))
}

// notes returns those of p. One that every comparison of several arms has needs no names, and so comes only once.
func (s *summary) notes(p part) []verdict.Reason {
	notes := p.about(p.Notes...)
	for i, note := range p.Notes {
		if !slices.ContainsFunc(s.parts, func(other part) bool { return !slices.ContainsFunc(other.Notes, note.Equal) }) {
			notes[i] = note
		}
	}
	return notes
}

// droppedPairs tells of the invalid pairs of each load. That is a detail if a fault or another reason tells of them.
func (s *summary) droppedPairs(p part) (reasons []verdict.Reason) {
	for _, d := range p.Dropped {
		if d.Dropped == 0 {
			continue
		}
		r := verdict.Reason{Case: d.Case}.Saying("%d of %d pairs dropped; %s: %s; %s: %s", d.Dropped, d.Pairs,
			verdict.BaseSide, cmp.Or(d.Base.String(), "none"), verdict.HeadSide, cmp.Or(d.Head.String(), "none"))
		tooMany := func(r verdict.Reason) bool { return r.Code == verdict.CodeDropped && r.Case == d.Case }
		faulty := func(f verdict.Fault) bool { return f.Case == d.Case && len(f.Causes) > 0 && f.Head+f.Base >= d.Dropped }
		if slices.ContainsFunc(s.reasons, tooMany) || slices.ContainsFunc(s.Evidence(), faulty) {
			r.Code = verdict.CodeMethod
		}
		reasons = append(reasons, r)
	}
	return reasons
}

// leftOut names the sampled loads that could not be measured. After a failure, they no longer matter.
func leftOut(p part, outcome verdict.Outcome) (reasons []verdict.Reason) {
	for _, sc := range p.Scouts {
		if sc.State == verdict.ScoutLeftOut {
			r := verdict.Reason{}.Saying("left out %s: %s", scoutName(sc), sc.Why)
			if outcome == verdict.Fail {
				r.Code = verdict.CodeMethod
			}
			reasons = append(reasons, r)
		}
	}
	return reasons
}

// footnote says how much was measured, and what the table leaves out.
func (s *summary) footnote(hasMoreRows bool) doc.Paragraph {
	if s.measured == "" {
		return ""
	}
	text := fmt.Sprintf("Judged after %s (exit code %d).", s.measured, s.ExitCode())
	sampled := 0
	for _, p := range s.parts {
		sampled += len(scoutsIn(p, verdict.ScoutClear))
	}
	if sampled > 0 && s.outcome != verdict.Fail {
		text += fmt.Sprintf(" %s only sampled, with no sign of a regression.", phrase.Plural(sampled, "more load was", "more loads were"))
	}
	return doc.Paragraph(text + phrase.Either(hasMoreRows, " -v has all figures.", ""))
}

// tally counts for each metric the loads in which head is better and worse. Of two systems, it tells what a screen has no rows for.
func (s *summary) tally(figures []figure) (facts doc.Facts) {
	for _, direction := range []contrast.Finding{contrast.Better, contrast.Worse} {
		loads := map[string]int{}
		for _, f := range figures {
			if f.IsJudged() && f.HasInterval() && f.Finding() == direction {
				loads[f.Metric.Label()]++
			}
		}
		counts := phrase.Each(phrase.MostFrequentFirst(loads), func(label string) string { return label + " in " + phrase.Count(loads[label], "load") })
		if len(counts) > 0 {
			facts = append(facts, doc.Fact{Label: string(direction), Text: strings.Join(counts, ", ")})
		}
	}
	return facts
}

// keptLimits sums up each absolute limit in the loads that keep it, by the load that comes closest.
func (s *summary) keptLimits() (facts doc.Facts) {
	if len(s.parts) != 1 || s.outcome == verdict.Fail {
		return nil
	}
	kept := slices.DeleteFunc(slices.Clone(s.parts[0].Limits), func(l verdict.LimitResult) bool { return l.Outcome != verdict.Pass })
	for _, text := range phrase.Distinct(phrase.Each(kept, func(l verdict.LimitResult) string { return l.Text })) {
		loads := slices.DeleteFunc(slices.Clone(kept), func(l verdict.LimitResult) bool { return l.Text != text })
		worst := slices.MinFunc(loads, func(a, b verdict.LimitResult) int {
			if a.Metric.Info().Kind == runrecord.GrowthMetric { // which can be 0 or negative
				return cmp.Compare(b.Head, a.Head)
			}
			return cmp.Compare(a.Metric.Speed(float64(a.Head)), b.Metric.Speed(float64(b.Head)))
		})
		unit := phrase.UnitOf(worst.Unit, float64(worst.Head))
		facts = append(facts, doc.Fact{Label: "limit", Minor: true, Text: fmt.Sprintf("%s holds in %s: %s%s [%s, %s], n=%d",
			text, phrase.Count(len(loads), "load"), phrase.Either(len(loads) > 1, "at worst ", ""),
			unit.Text(float64(worst.Head)), unit.Number(float64(worst.Low)), unit.Number(float64(worst.High)), worst.N)})
	}
	return facts
}

func repeatFacts(command string) doc.Facts {
	if command == "" {
		return nil
	}
	return doc.Facts{{Label: "repeat", Text: command, Command: true}}
}

// restFacts says how to go on with a gate that more pairs could decide. It has had so many pairs of a case. Too few of them do not
// tell how many it takes.
func restFacts(rest *verdict.Rest, pairs int, resumeCommand string) (facts doc.Facts) {
	if rest == nil {
		return nil
	}
	cases := float64(max(1, len(rest.Cases)))
	if least, most, known := gate.Forecast(pairs, pairs, float64(rest.Pairs)/cases); known {
		from, to := int(cases*least), int(math.Ceil(cases*most))
		if rest.Most >= rest.Pairs {
			to = min(to, rest.Most)
		}
		text := phrase.Either(from < to, fmt.Sprintf("%d to ", from), "") + phrase.Count(to, "more pair")
		if each := rest.Time / time.Duration(rest.Pairs); each > 0 {
			text += fmt.Sprintf(", or %s to %s", phrase.About(time.Duration(from)*each), phrase.About(time.Duration(to)*each))
		}
		facts = doc.Facts{{Label: "may need", Text: text}}
	}
	if resumeCommand != "" {
		facts = append(facts, doc.Fact{Label: "resume", Text: resumeCommand, Command: true})
	}
	return facts
}

// waiverFacts says how to accept a failure. The waivers are for a gate file, in the style of YAML that stays valid when its line is
// wrapped.
func (s *summary) waiverFacts() doc.Facts {
	t, ok := gate.BaseAndHead(s.Result)
	if !ok || len(t.Proposed) == 0 {
		return nil
	}
	entries := phrase.Each(t.Proposed, func(w verdict.Waiver) string {
		return fmt.Sprintf("{metric: %s, at: %q, ceiling: %.0f%%, reason: %s, expiry: %s}",
			w.Metric.Label(), w.At, 100*w.Ceiling, w.Reason, w.Expiry.Format(time.DateOnly))
	})
	facts := doc.Facts{{
		Label: "to accept", Text: "waivers: [" + strings.Join(entries, ", ") + "]",
		OnScreen: new("run matrix ab with --accept REASON; -v has the waivers for a gate file"),
	}}
	if n := openLoads(t.Verdict); n > 0 {
		facts = append(facts, doc.Fact{Text: fmt.Sprintf("# may not be enough: %s still open", phrase.Plural(n, "load is", "loads are")), OnScreen: new("")})
	}
	return facts
}

// openLoads counts the loads in which the gate has stopped before it had decided every figure.
func openLoads(v *verdict.Verdict) int {
	loads := map[string]bool{}
	for _, m := range v.Metrics {
		if m.Outcome != verdict.Pass && m.Outcome != verdict.Fail {
			loads[m.Case] = true
		}
	}
	return len(loads) + len(scoutsIn(part{Verdict: v}, verdict.ScoutUnreached))
}
