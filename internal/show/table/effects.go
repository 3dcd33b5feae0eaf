package table

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/compare"
	"felix/internal/judge/effect"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// EffectsHeadlines names the largest clear effect on each figure that has one. The tables have its interval.
func EffectsHeadlines(fs effect.Figures) (sentences []string) {
	for _, f := range fs {
		e, ok := largestClear(&f)
		if !ok {
			continue
		}
		ratio, high, low := e.Ratio, e.To, e.From
		if ratio < 1 {
			ratio, high, low = 1/ratio, low, high
		}
		verb := phrase.Either(len(e.DependsOn) > 0, "is typically", "is")
		sentence := fmt.Sprintf("the %s %s %s times as high with %s %s as with %s",
			f.Label, verb, phrase.UnitOf("", ratio).Number(ratio), e.Factor, high, low)
		if e.Unequal {
			sentence += runrecord.UnequalSuffix
		}
		sentences = append(sentences, sentence+e.Unvaried.Suffix())
	}
	return sentences
}

func largestClear(f *effect.Figure) (effect.Effect, bool) {
	candidates := slices.DeleteFunc(slices.Clone(f.Effects), func(e effect.Effect) bool { return !e.Significant })
	if len(candidates) == 0 {
		return effect.Effect{}, false
	}
	return slices.MaxFunc(candidates, func(a, b effect.Effect) int { return cmp.Compare(a.Size(), b.Size()) }), true
}

// Effects has a table and its notes for each figure.
func Effects(fs effect.Figures) (d doc.Document) {
	for i := range fs {
		f := &fs[i]
		t := doc.Table{
			Title: "what each factor does to " + f.Label + ", pooled over the cases that differ only in it",
			Columns: []doc.Column{
				{Heading: "factor"}, {Heading: "ratio [95 %]"}, {Heading: "cases", Right: true}, {Heading: "n", Right: true}, {Heading: "finding", Wraps: true},
			},
			Whole: true,
		}
		for k := range f.Effects {
			e := &f.Effects[k]
			t.Rows = append(t.Rows, []string{step(e), ratioText(e.Cell), strconv.Itoa(e.Cases), strconv.Itoa(e.Pairs), findingText(e)})
		}
		d = append(d, t)
		for _, note := range effectsNotes(f) {
			d = append(d, doc.Paragraph(note))
		}
	}
	return d
}

// effectsNotes returns the lines below a table. They show the largest dependence between each two factors, and what is not known.
func effectsNotes(f *effect.Figure) (notes []string) {
	type example struct {
		of         *effect.Effect
		dependence *effect.Dependence
	}
	var examples []example
	for i := range f.Effects {
		for k := range f.Effects[i].DependsOn {
			examples = append(examples, example{&f.Effects[i], &f.Effects[i].DependsOn[k]})
		}
	}
	slices.SortStableFunc(examples, func(a, b example) int { return cmp.Compare(b.dependence.Size(), a.dependence.Size()) })
	shown := map[[2]string]bool{}
	for _, x := range examples {
		e, d := x.of, x.dependence
		if factors := [2]string{min(e.Factor, d.Factor), max(e.Factor, d.Factor)}; !shown[factors] {
			shown[factors] = true
			notes = append(notes, fmt.Sprintf("%s: %s, but %s, n=%d each", step(e), effectAt(d, 0), effectAt(d, 1), d.Ratios[0].Pairs))
		}
	}
	if len(f.Unknown) > 0 {
		levels := phrase.Each(f.Unknown, casekey.Term.String)
		notes = append(notes, "not known, for lack of valid pairs that differ in nothing else: "+
			strings.Join(phrase.FirstFew(levels, maxListed), ", "))
	}
	if f.LacksEmpty {
		notes = append(notes, "payload=0 is left out, because it has no rate in bytes")
	}
	legend := "n: pairs of trials."
	tooFew := slices.ContainsFunc(f.Effects, func(e effect.Effect) bool { return !e.Enough }) ||
		slices.ContainsFunc(examples, func(x example) bool { return !x.dependence.Ratios[0].Enough })
	if tooFew {
		legend += " *: their range, because they are too few for an interval."
	}
	return append(notes, legend)
}

func step(e *effect.Effect) string { return e.Factor + " " + e.From + " -> " + e.To }

func otherFactors(e *effect.Effect) string {
	factors := phrase.Each(e.DependsOn, func(d effect.Dependence) string { return d.Factor })
	return strings.Join(factors, " and ")
}

func findingText(e *effect.Effect) string {
	var finding string
	switch {
	case !e.Enough:
		finding = "n too small"
	case !e.Significant:
		finding = e.FindingText()
	case e.Ratio > 1:
		finding = "higher"
	default:
		finding = "lower"
	}
	if len(e.DependsOn) > 0 {
		finding += ", depends on " + otherFactors(e)
	}
	if e.Unequal {
		finding += runrecord.UnequalSuffix
	}
	return finding + e.Unvaried.Suffix()
}

// effectAt gives the effect at one of the two levels, as "x2.10 [1.90, 2.31] at payload=256".
func effectAt(d *effect.Dependence, level int) string {
	return fmt.Sprintf("%s at %s=%s", ratioText(d.Ratios[level]), d.Factor, d.Levels[level])
}

// ratioText formats the ratio as "x2.90 [2.50, 3.40]". An interval that is only a range gets a star.
func ratioText(r compare.Cell) string {
	number := phrase.UnitOf("", r.Ratio).Number
	text := fmt.Sprintf("x%s [%s, %s]", number(r.Ratio), number(r.Low), number(r.High))
	if !r.Enough {
		text += "*"
	}
	return text
}
