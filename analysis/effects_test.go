package main

import (
	"fmt"
	"strings"
	"testing"

	"felix/internal/plan/workload"
)

// The report of a grid was headed "Latency 100.6 us to 897.0 us", and left it to the reader to find the factor.
func TestTableAndReportBeginWithTheFactors(t *testing.T) {
	s := comparedSession{day: 1, trials: 5, build: buildOf("a", false)}
	for _, payload := range []int{256, 4096} {
		for _, publishers := range []int{1, 2} {
			s.cases = append(s.cases, workload.Case{Payload: payload, Publishers: publishers})
			s.names = append(s.names, fmt.Sprintf("payload=%d who=<i>%d", payload, publishers))
		}
	}
	s.speed = func(cell, _ int) float64 { return []float64{1, 0.5, 1, 0.125}[cell] }
	dir := s.write(t, t.TempDir())

	table := flatOutput(t, "table", dir)
	if !strings.HasPrefix(table, "the p50 is typically ") || !strings.Contains(table, " with who <i>2 as with <i>1") ||
		!strings.Contains(table, "higher, depends on payload") {
		t.Errorf("the table does not begin with the effect of who: %s", table)
	}
	_, page := reportOn(t, dir)
	top, _, _ := strings.Cut(page, `<section class="figures"`)
	for _, want := range []string{
		`<h1 class="">The p50 is typically `, " times as high with who &lt;i&gt;2 as with &lt;i&gt;1</h1>",
		"<td>higher, depends on payload</td>", "at payload=4096",
	} {
		if !strings.Contains(top, want) {
			t.Errorf("the top of the report lacks %q", want)
		}
	}
}
