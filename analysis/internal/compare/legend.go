package compare

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
)

// The sentences of the legend below a report's tables.
const (
	unpairedLegend = "[ ]: ratio of medians with its bootstrap interval (10,000 resamples, fixed seed); " +
		"base, head: medians; n: valid trials, base/head; p: Mann-Whitney, two-sided."
	pairedLegend = "[ ]: Hodges-Lehmann estimate of the ratio in pairs, " +
		"with the interval of the exact signed-rank test; " +
		"base, head: medians; pairs (-dropped); p: signed-rank, two-sided."

	slowLegend            = "slow: trials more than 1.5 times slower than the fastest tenth of their side."
	slowAgainstBaseLegend = "A head trial must also be that much slower than the fastest tenth of base; " +
		"p: Fisher's test for more slow trials in head, given at least 8 trials per side."

	orderLegend = "Order: rows whose interval excludes 1 first, the clearest difference on top; " +
		"then by the ratio."
	directionLegend = "delivered: higher is better; CPU, p50, p99: lower is better."

	fewTrialsLegend = fewTrialsMark +
		": too few trials for a 95 % interval, which needs five on each side, or six pairs."
)

// writeLegend explains the table columns, and says how many significant findings to expect by chance.
func (r *Report) writeLegend(p *page) {
	p.Blank()
	p.prose(r.columnLegend())

	var rows []Row
	for _, c := range r.Comparisons {
		rows = append(rows, c.Rows...)
	}
	if slices.ContainsFunc(rows, hasFewTrialsMark) {
		p.prose(fewTrialsLegend)
	}
	if significant, judged := countFindings(rows); judged > 1 {
		byChance := (1 - cells.Confidence) * float64(judged)
		p.prose(fmt.Sprintf("%d of %d rows exclude 1. If nothing had changed, about %.1f would still do so by chance.",
			significant, judged, byChance))
	}
}

// columnLegend returns the sentences that apply to the report's kind of comparison.
func (r *Report) columnLegend() string {
	ratioLegend := unpairedLegend
	if slices.ContainsFunc(r.Comparisons, (*Comparison).Paired) {
		ratioLegend = pairedLegend
	}
	sentences := []string{ratioLegend, slowLegend}
	if !slices.ContainsFunc(r.Comparisons, judgesSlowTrialsPerSide) {
		sentences = append(sentences, slowAgainstBaseLegend)
	}
	sentences = append(sentences, orderLegend, directionLegend)
	return strings.Join(sentences, " ")
}

// judgesSlowTrialsPerSide reports whether c's sides may differ in speed by design, as two payloads do.
// The slow trials of head are then not judged against base.
func judgesSlowTrialsPerSide(c *Comparison) bool {
	return c.Paired() && c.Factor != armFactor
}

func hasFewTrialsMark(r Row) bool {
	return strings.HasSuffix(r.ratioText(), fewTrialsMark)
}

// countFindings counts the rows that were judged by their interval, and those among them whose
// interval excludes 1.
func countFindings(rows []Row) (significant, judged int) {
	for i := range rows {
		switch rows[i].Finding {
		case Worse, Better:
			significant++
			judged++
		case Unclear:
			judged++
		}
	}
	return significant, judged
}
