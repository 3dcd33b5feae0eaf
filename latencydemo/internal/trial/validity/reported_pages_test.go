package validity

import (
	"testing"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/prompage"
)

func TestFiguresOfAnUnprovenPage(t *testing.T) {
	for name, tt := range map[string]struct {
		unproven []string
		source   string
		cpuNs    *int64
		warns    bool
	}{
		"they stand in":           {[]string{"h:9000"}, prompage.SourceName, new(int64(1)), true},
		"the page is proven":      {nil, prompage.SourceName, new(int64(1)), false},
		"the server has told":     {[]string{"h:9000"}, "INFO", new(int64(1)), false},
		"the kernel has shown it": {[]string{"h:9000"}, prompage.SourceName, nil, false},
	} {
		j := &judgement{}
		j.UnprovenPages = tt.unproven
		j.doubtUnprovenPages(runrecord.ReportedUsage{CPUNs: tt.cpuNs}, []runrecord.ReportedNode{{Source: tt.source}})
		if j.verdict.Findings.Has(finding.CodeUnobserved) != tt.warns {
			t.Errorf("%s: findings %v, want a warning: %t", name, j.verdict.Findings, tt.warns)
		}
	}
}
