//go:build unix && !race

package planted_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	smallRun  = " --awake off --total 400 --warmup 200"
	smallGrid = " --no-report --cooldown 0s --set awake=off --set total=400"
)

// brokenRuns are rows of the crossing in analysis/internal/crossing, with real servers and programs. They run in this order, and
// their results do not depend on the speed of the machine.
var brokenRuns = []struct {
	name, command string
	server        string // its flags; "" if the command starts none
	exit          int
	says          string // regular expression
}{
	{"single", "latencydemo --policy production" + smallRun, "--fault refuse --in warmup", 0, "refused"},
	{"trials", "latencydemo --trials 2" + smallRun, "--fault double --every 2", 1, "FAULT doubled messages in 1 of 2"},
	{"capacity", "latencydemo capacity --awake off --slo p95=1s --budget 2s", "--fault double", 1, "FAULT doubled messages"},
	{"retry", "matrix run --trials 2" + smallGrid, "--fault crash --every 2", 1, "FAULT crash in"},
	{"sound", "matrix run --session sound --trials 3 --set policy=production --limit p95<1h" + smallGrid, "--every 1", 0, "p95<1h holds"},
	{
		"refuses", "matrix run --session refuses --trials 3 --set policy=production --limit p50<1h" + smallGrid,
		"--fault refuse --share 75", 3, `in valid trials: refused \d+ of \d+ \(7\d %\).* p50<1h is broken`,
	},
	{"compare", "analysis compare sound refuses", "", 1, "more messages refused"},
}

func checkBrokenRuns(t *testing.T, p *plantation) {
	for _, b := range brokenRuns {
		t.Run(b.name, func(t *testing.T) {
			words := strings.Fields(b.command)
			program, args := words[0], slices.Clone(words[1:])
			if b.server != "" {
				serve := fmt.Sprintf("'%s' --port {port} --starts '%s' %s", p.file("server"), filepath.Join(t.TempDir(), "starts"), b.server)
				args = append(args, "--system", "redis", "--serve", serve)
			}
			if program == "matrix" {
				args = append(args, "--bin", p.file("latencydemo"))
			}
			said, err := p.run(program, args...)
			t.Logf("%s", said)
			if code := exitCode(t, err); code != b.exit || !regexp.MustCompile(b.says).MatchString(strings.Join(strings.Fields(string(said)), " ")) {
				t.Errorf("exit code %d, want %d and %q", code, b.exit, b.says)
			}
		})
	}
}
