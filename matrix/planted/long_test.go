//go:build unix && !race

package planted_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// lastingMistake is one of testdata/server/lasting.go. Only the long case of the thorough gate can find it.
type lastingMistake struct {
	name   string
	metric runrecord.Metric // that must fail; "" if the gate must pass
}

var lastingMistakes = []lastingMistake{
	{"none", ""},
	{"slow-leak", runrecord.RSSGrowth}, // 1 MB a minute
	{"aging", runrecord.P50Growth},     // each publish takes 30 us longer for each minute of uptime
	{"long-pause", runrecord.Stalls},   // 150 ms in every 5 s
}

func (m lastingMistake) String() string { return "long/" + m.name }

func lastingRows(only *regexp.Regexp) []lastingMistake {
	return slices.DeleteFunc(slices.Clone(lastingMistakes), func(m lastingMistake) bool { return !only.MatchString("gate/" + m.String()) })
}

// check gives the thorough gate one try. With -gate-flags '--case long', it leaves out the short cases.
func (m lastingMistake) check(p *plantation) {
	g := p.gate(m.name, "--gate", "thorough", "--system", "redis", "--serve", p.serve(""), "--bin", p.file("latencydemo"),
		"--head-set", "env."+mistakeVariable+"="+m.name)
	fmt.Printf("%-20s %s\n", m, g)
	var failed []string
	for _, r := range g.Metrics {
		if r.Outcome == verdict.Fail {
			failed = append(failed, string(r.Metric))
		}
	}
	if got := strings.Join(failed, ", "); got != string(m.metric) || got == "" && g.Outcome != verdict.Pass {
		p.Errorf("%s with %q failing, want %q: %s", g.Outcome, got, m.metric, g.session)
	}
}
