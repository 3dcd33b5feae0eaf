package table

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/effect"
	"felix/internal/judge/proviso"
	"felix/internal/judge/stat"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// Table prints benchmark results. Each row shows one Case: the median with its confidence interval,
// the slowest trial, the spread, the number of trials, and what makes it uncertain.
//
// The conclusion and the effects of a grid's factors come first. Throughput, latency and queueing delay get separate
// sections. Properties that all cases share and a legend are printed below them.
type Table struct {
	Cases  []bycase.MeasuredCase
	Format display.Format
	// Names optionally maps Case.Key to the name that the benchmark plan gave to the case, such as
	// "payload=256 preset=P1_hash". If every case has a name, the rows show the names. Otherwise they
	// show the properties that differ. A name without a case is listed as missing.
	Names map[string]string
}

// maxListed is the maximum number of reasons or missing cases that are listed.
const maxListed = 12

// Write writes the table to w. If there are no cases, it writes a line that says so.
func (t Table) Write(w io.Writer) error {
	p := display.Document{Format: t.Format}
	if len(t.Cases) == 0 {
		p.Line("no cases: nothing was measured")
	} else {
		t.writeCases(&p)
	}
	_, err := io.WriteString(w, p.String())
	return err
}

func (t Table) writeCases(p *display.Document) {
	shared, varying := sharedAndVarying(t.Cases, allFactors(t.Cases))
	caveats := commonCaveats(t.Cases)
	ceilings := bycase.Ceilings(t.Cases) // comparison with the best possible result; nil if not measured
	nameFactors := gridFactors(t.Cases, t.Names)

	differing := bycase.Names(t.Names).Unvaried(t.Cases)
	figures := effect.Of(t.Cases, t.Names)
	headlines := EffectsHeadlines(figures)
	if len(headlines) == 0 {
		headlines = rangesOf(t.Cases)
	}
	for _, line := range headlines {
		p.Paragraph("", line)
	}
	t.writeConclusion(p, caveats, differing)
	if effects := Effects(figures); len(effects) > 0 {
		p.Blank()
		p.WriteString(phrase.Either(t.Format == display.Markdown, effects.Markdown(), effects.Text(true)))
	}
	for _, s := range sections(t.Cases) {
		s.nameFactors = nameFactors
		s.commonCaveats = caveats
		s.ceilings = ceilings
		s.unexplained = differing.Unexplained
		s.write(p, varying)
	}
	p.Blank()
	t.writeShared(p, shared)
	t.writeLegend(p, ceilings != nil)
}

// rangesOf gives the result of cases in which no factor stands out, in one sentence for each main figure.
func rangesOf(cases []bycase.MeasuredCase) (sentences []string) {
	measured := slices.DeleteFunc(slices.Clone(cases), func(c bycase.MeasuredCase) bool { return c.Main.N == 0 })
	for len(measured) > 0 {
		m := measured[0].Main.Metric
		alike := slices.DeleteFunc(slices.Clone(measured), func(c bycase.MeasuredCase) bool { return c.Main.Metric != m })
		measured = slices.DeleteFunc(measured, func(c bycase.MeasuredCase) bool { return c.Main.Metric == m })
		slices.SortFunc(alike, func(a, b bycase.MeasuredCase) int { return cmp.Compare(a.Main.Median, b.Main.Median) })
		name := m.Info().PlainName
		if slices.ContainsFunc(alike, func(c bycase.MeasuredCase) bool { return c.Case.Overload }) {
			name += " under overload"
		}
		value := func(c bycase.MeasuredCase) string { return c.Main.Marked(c.Main.Unit().Text(c.Main.Median)) }
		low, high := alike[0], alike[len(alike)-1]
		text := fmt.Sprintf("the %s is %s, n=%d", name, low.Main, low.Main.N)
		if len(alike) > 1 {
			text = fmt.Sprintf("the %s is %s in %d cases", name, strings.Join(phrase.Distinct([]string{value(low), value(high)}), " to "), len(alike))
		}
		sentences = append(sentences, low.Provisos.Plus(high.Provisos).After(text))
	}
	return sentences
}

// bullet begins a line of the conclusion.
const bullet = "  - "

// writeConclusion says whether the trials agree, how many trials count, and what stands out.
func (t Table) writeConclusion(p *display.Document, common []bycase.Mark, differing bycase.Unvaried) {
	p.Paragraph("", bycase.Agreement(t.Cases))
	for _, line := range differing.Sentences() {
		p.Paragraph(bullet, line)
	}
	var valid, notValid, interrupted, superseded, slow int
	var lost int64
	var caveats []bycase.Mark
	var provisos proviso.Set
	trialsByReason := map[string]int{}
	for i := range t.Cases {
		c := &t.Cases[i]
		valid, notValid = valid+c.N, notValid+c.Invalid+c.Failed
		interrupted, superseded = interrupted+c.Interrupted, superseded+c.Superseded
		for reason, n := range c.Reasons {
			trialsByReason[reason] += n
		}
		caveats, provisos = append(caveats, c.Caveats...), provisos.Plus(provisosOfRow(c))
		if !c.Case.Overload { // there, delay and loss are the result
			slow, lost = slow+c.SlowModes.K, lost+c.Lost()
		}
	}
	var reasons []string
	for _, reason := range phrase.MostFrequentFirst(trialsByReason) {
		reasons = append(reasons, fmt.Sprintf("%d x %s", trialsByReason[reason], reason))
	}
	say := func(applies bool, format string, args ...any) {
		if applies {
			p.Paragraph(bullet, fmt.Sprintf(format, args...))
		}
	}
	missing := t.missingCases()
	say(true, "valid: %d of %s, in %s", valid, phrase.Count(valid+notValid, "trial"), phrase.Count(len(t.Cases), "case"))
	say(len(reasons) > 0, "not valid: %s", strings.Join(phrase.FirstFew(reasons, maxListed), "; "))
	say(len(missing) > 0, "missing: %s of the grid, with no trial: %s", phrase.Count(len(missing), "case"),
		strings.Join(phrase.FirstFew(missing, maxListed), "; "))
	say(lost > 0, "lost: %s in all trials, including invalid ones", phrase.Plural(lost, "delivery", "deliveries"))
	for _, line := range phrase.FirstFew(t.allowedAnomalies(), maxListed) {
		p.Paragraph(bullet, line)
	}
	say(slow > 0, "slow: %s, more than %g x slower than the fastest tenth of the case", phrase.Count(slow, "trial"), stat.SlowFactor)
	machine := bycase.MachineSummary(t.Cases)
	say(machine != "", "%s", machine)
	say(interrupted > 0, "not in the figures: %s that the user interrupted", phrase.Count(interrupted, "trial"))
	say(superseded > 0, "not in the figures: %s, repeated on a quiet machine", phrase.Count(superseded, "noisy trial"))
	for _, kind := range provisos.Without(proviso.Dropped, proviso.Lost, proviso.Refused).Kinds() { // these have their counts above
		say(true, "%s: %s", kind.Mark(), kind.Meaning())
	}
	for _, c := range caveatTexts {
		scope := ""
		if len(t.Cases) > 1 && slices.Contains(common, c.caveat) {
			scope = ", all cases"
		}
		say(slices.Contains(caveats, c.caveat), "%s%s: %s", c.caveat, scope, c.text)
	}
}

// writeShared writes what all cases share: their workload, and how they were measured.
func (t Table) writeShared(p *display.Document, shared []factor) {
	var ofCase casekey.Key
	var otherItems []string
	usesQUIC := slices.ContainsFunc(t.Cases, func(c bycase.MeasuredCase) bool { return c.UsesQUIC() })
	for _, f := range shared {
		level := f.levelOf(&t.Cases[0])
		switch {
		case level == f.usual: // not worth mentioning
		case level == unknownLevel, f.name == quicFactor && !usesQUIC:
		case f.describesCase:
			ofCase = ofCase.With(f.name, level)
		default:
			otherItems = append(otherItems, f.name+" "+level)
		}
	}
	if ofCase = bycase.WithoutDerived(t.Cases[0].Case.Case, ofCase); len(ofCase) > 0 {
		p.List("all cases: ", phrase.Each(ofCase, casekey.Term.String), " ")
	}
	if len(otherItems) > 0 {
		p.List("measured:  ", otherItems, "   ")
	}
}

// commonCaveats returns the caveats that every case has.
func commonCaveats(list []bycase.MeasuredCase) []bycase.Mark {
	return slices.DeleteFunc(slices.Clone(list[0].Caveats), func(m bycase.Mark) bool {
		return slices.ContainsFunc(list, func(c bycase.MeasuredCase) bool { return !slices.Contains(c.Caveats, m) })
	})
}

// missingCases names the planned cases that have no trials, so that an incomplete session does not look complete.
func (t Table) missingCases() []string {
	missing := maps.Clone(t.Names)
	for i := range t.Cases {
		delete(missing, t.Cases[i].Key)
	}
	return slices.Sorted(maps.Values(missing))
}

// writeLegend explains, in at most two lines, the signs that the page shows. A case with too few trials for a 95 %
// interval shows the range of all its trials instead, which contains the median with lower confidence.
func (t Table) writeLegend(p *display.Document, hasCeilings bool) {
	var legend []string
	var confidences []float64
	for i := range t.Cases {
		if c := &t.Cases[i]; !sectionOf(c).Overload && c.Main.N > 1 && c.Main.Coverage < stat.Confidence {
			confidences = append(confidences, 100*c.Main.Coverage)
		}
	}
	if confidences != nil {
		bounds := phrase.Distinct([]string{phrase.Share(slices.Min(confidences)), phrase.Share(slices.Max(confidences))})
		legend = append(legend, "*: too few trials for 95 %: their range, confidence "+strings.Join(bounds, " to ")+".")
	}
	if strings.Contains(p.String(), spreadHead) {
		legend = append(legend, spreadHead+": p90/p10 of trials.")
	}
	if slices.ContainsFunc(sections(t.Cases), func(s section) bool { return !s.Overload && s.threadsColumns() != nil }) {
		legend = append(legend, threadsHead+": "+unvaried.ThreadsLegend+".")
	}
	if hasCeilings {
		legend = append(legend, "of relay: by the relay probe of the same shape; one hop: only wire bytes are comparable.")
	}
	if legend != nil {
		p.List("", legend, " ")
	}
}

// saidElsewhere are the caveats that the line "measured", a column or a count already tells of.
var saidElsewhere = []bycase.Mark{bycase.CaveatDirty, bycase.CaveatNoBuild, bycase.CaveatInterrupted}

var caveatTexts = []struct {
	caveat bycase.Mark
	text   string
}{
	{bycase.CaveatNoise, "it is unknown how much other programs used the machine"},
	{bycase.CaveatSizes, "the trials differ in --total, --duration or another size"},
	{bycase.CaveatRange, "latency too low or rate too high for the bench, according to its calibration"},
	{bycase.CaveatBlocks, "trials that shared a server process count as one, in medians and intervals"},
	{bycase.MarkObscured, "the bench's own delays could explain a percentile with this mark"},
	{bycase.CaveatMachine, "the trials differ much, but the speed of the machine explains it"},
}
