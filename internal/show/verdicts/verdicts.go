// Package verdicts puts the result of a session with arms into one document, for the screen, a pull request and the top of a page.
// It decides nothing. The commands that measure and those that judge again all print a result through Of.
package verdicts

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/show/doc"
	"felix/internal/show/explained"
	"felix/internal/show/ranks"
	"felix/internal/small/phrase"
)

// Of lays out a result.
func Of(result gate.Result) doc.Document { return Explained(result, nil) }

// Explained lays out a result with its explanation, which may be nil, and with further caveats.
func Explained(result gate.Result, x *explain.Explanation, caveats ...string) doc.Document {
	if r, ok := result.(*rank.Ranking); ok {
		return ranks.Document(r)
	}
	s := summaryOf(result)
	s.explanation, s.leading = x, slices.Concat(caveats, s.leading)
	return s.document()
}

// Cause lays out what Explained adds to the verdict of a gate, for a reader who has that already.
func Cause(result gate.Result, x *explain.Explanation) doc.Document {
	s := summaryOf(result)
	s.explanation = x
	cause, evidence := s.causeFacts()
	if len(cause) == 0 {
		cause = explained.Facts(explained.NoCause(x))
	}
	return doc.Document{cause, doc.Details{Title: "Why", Blocks: doc.Document{evidence}}}
}

func summaryOf(result gate.Result) *summary {
	switch r := result.(type) {
	case gate.TwoArms:
		return ofTwoArms(r)
	case gate.ManyArms:
		return ofManyArms(r)
	case gate.Sweep:
		return ofSweep(r)
	}
	panic(fmt.Sprintf("no layout for %T", result))
}

// Comment returns the document of a verdict with no details but its chart, because a pull request's comment has a size limit.
func Comment(d doc.Document) doc.Document {
	return slices.DeleteFunc(slices.Clone(d), func(b doc.Block) bool {
		details, is := b.(doc.Details)
		return is && details.Title != ChartTitle
	})
}

// summary is what the results of two arms, of several arms and of a sweep have in common.
type summary struct {
	gate.Result
	outcome verdict.Outcome
	parts   []part
	reasons []verdict.Reason
	names   CaseNames
	sides   contrast.Sides // of two servers; otherwise the zero value
	unequal string

	systemsDiffer bool          // neither side is the newer one, so better and worse are told alike
	within        *gate.Amounts // nil unless the user has asked for the size of the changes
	measured      string        // such as "12 pairs"; "" if nothing was
	testCount     int           // for which the p-values are corrected
	level         float64       // that these tests share

	explanation *explain.Explanation
	leading     []string     // stand first in the list below the headline
	more        doc.Document // follows the table
	next        doc.Facts    // what the reader can do now
	details     doc.Document
}

// part is the comparison of two arms. They have names only if there are more than two.
type part struct {
	*verdict.Verdict
	arms      contrast.Sides
	secondary bool // neither arm is the reference, so it cannot fail the gate
}

// about marks the reasons as those of p.
func (p part) about(reasons ...verdict.Reason) []verdict.Reason {
	reasons = slices.Clone(reasons)
	for i := range reasons {
		reasons[i].Arms = p.arms
	}
	return reasons
}

func ofTwoArms(t gate.TwoArms) *summary {
	if t.SystemsDiffer { // nothing has failed that could be mended
		t.RepeatCommand = ""
	}
	return &summary{
		Result: t, outcome: t.Outcome, parts: []part{{Verdict: t.Verdict}}, reasons: t.Reasons, names: NamesOf(t.Verdict),
		sides: t.Sides, unequal: t.Unequal, systemsDiffer: t.SystemsDiffer, within: t.Within, testCount: t.Tests, level: t.Level,
		measured: countText(t.Pairs, t.Dropped, "pair"),
		next:     slices.Concat(restFacts(t.Rest, t.Pairs, t.ResumeCommand), repeatFacts(t.RepeatCommand)),
	}
}

func ofManyArms(a gate.ManyArms) *summary {
	const longestArm = 40 // characters of its name, which stands in every row
	s := &summary{
		Result: a, outcome: a.Outcome, reasons: a.Reasons, unequal: a.Unequal, testCount: a.Tests, level: a.Level,
		next: slices.Concat(restFacts(a.Rest, a.Pairs, a.ResumeCommand), repeatFacts(a.RepeatCommand)),
	}
	if a.Outcome == verdict.Pass { // only arms other than the first differ
		s.next = nil
	}
	var all []*verdict.Verdict
	for i := range a.Comparisons {
		c := &a.Comparisons[i]
		all = append(all, &c.Verdict)
		s.parts = append(s.parts, part{&c.Verdict, contrast.Sides{Base: phrase.Cut(c.A, longestArm), Head: phrase.Cut(c.B, longestArm)}, c.A != a.Arms[0]})
	}
	if s.names = NamesOf(all...); a.Pairs > 0 {
		s.measured = countText(a.Pairs, all[0].Dropped, "round") + " of " + strings.Join(a.Arms, ", ")
	}
	return s
}

// countText says how much the gate has measured, for example "20 pairs". If the cases differ, that is the most.
func countText(pairs int, cases []verdict.CaseDrops, noun string) string {
	if pairs < 1 {
		return ""
	}
	differ := slices.ContainsFunc(cases, func(c verdict.CaseDrops) bool { return c.Pairs != pairs })
	return phrase.Either(differ, "up to ", "") + phrase.Count(pairs, noun)
}

func (s *summary) words() verdict.Wording { return s.names.Wording(s.sides) }

func (s *summary) document() doc.Document {
	const mostCaveats = 8
	figures := s.figures()
	brief := briefOf(figures)
	headline, told := s.headline(figures)
	caveats := slices.DeleteFunc(s.caveats(), func(text string) bool { return text == told })
	further := caveats[min(len(caveats), mostCaveats):]
	if len(further) > 0 {
		caveats = append(caveats[:mostCaveats:mostCaveats], fmt.Sprintf("and %d more, which -v has", len(further)))
	}
	cause, evidence := s.causeFacts()
	var chart doc.Block = doc.Details{Title: ChartTitle, Blocks: doc.Document{s.chart(brief)}}
	if s.systemsDiffer {
		if chart = s.chart(brief); len(brief) == mostRows {
			s.next = append(s.tally(figures), s.next...)
		}
	}
	return slices.Concat(
		doc.Document{headline, cause, doc.List(caveats), s.table(brief), s.footnote(len(figures) > len(brief))},
		s.more,
		doc.Document{slices.Concat(s.keptLimits(), s.next, s.waiverFacts()), chart, doc.Details{Title: "Why", Blocks: doc.Document{evidence}}},
		doc.Document{doc.Details{Title: "Further remarks", Blocks: doc.Document{doc.List(further)}}},
		s.details, s.methodDetails(figures, len(figures) > len(brief)))
}

// causeFacts returns what stands right below the headline, and the further evidence.
func (s *summary) causeFacts() (cause, evidence doc.Facts) {
	if s.explanation == nil {
		return nil, nil
	}
	brief, rest := explained.Split(s.explanation, s.outcome == verdict.Fail)
	for i := range brief {
		if p := &brief[i]; p.Label == explained.LoadLabel {
			if p.Lines[0] = s.names.Of(s.explanation.Named(0).Name); len(s.names) == 1 {
				p.Lines = p.Lines[1:]
			}
		}
	}
	cause = explained.Facts(brief)
	for i := 1; i < len(cause); i++ {
		cause[i].Minor = true
	}
	return cause, explained.Facts(rest)
}
