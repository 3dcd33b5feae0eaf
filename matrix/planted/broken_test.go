//go:build unix && !race

package planted_test

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// brokenHead is a head with a defect of testdata/server, and what the built-in gate must say about it.
type brokenHead struct {
	name       string
	both, head string // flags of the server
	grid       string // its case with one subscriber is measured; "" for the whole gate, with its explanation
	flags      string // of matrix ab

	exits []int
	says  string // regular expression
	needs string // the one ingredient that the explanation must name
	early bool   // the verdict must come within fewPairs
	quick bool   // go test runs it too
}

const (
	latencyCase = "ci-latency"
	rateCase    = "ci-saturate"
	fewPairs    = 10 // a small effect needs more
)

var (
	passes      = []int{0}
	fails       = []int{1}
	doesNotFail = []int{0, 3}
	doesNotPass = []int{1, 3}
)

var brokenHeads = []brokenHead{
	{name: "sound", both: "--cost 341us", grid: rateCase, exits: passes},
	{name: "crash", head: "--fault crash --every 5", grid: latencyCase, exits: fails, says: "planted: crash", quick: true},
	{name: "lose", head: "--fault lose --every 5", grid: latencyCase, exits: fails, says: `\blost\b`, quick: true},
	{name: "double", head: "--fault double --every 2", grid: latencyCase, exits: fails, says: "doubled|duplicate"},
	{name: "corrupt", head: "--fault corrupt --every 2", grid: latencyCase, exits: fails, says: "corrupt"},
	{name: "reorder", head: "--fault reorder --every 2", grid: rateCase, exits: fails, says: "reordered|out of order"},
	{name: "refuse", head: "--fault refuse --every 2", grid: latencyCase, exits: fails, says: "refus"},
	{
		name: "sheds", head: "--fault refuse --share 75", grid: latencyCase, flags: "--base-set policy=production --head-set policy=production",
		exits: fails, says: "more messages refused", early: true,
	},
	{name: "hang", head: "--fault hang --every 2", grid: latencyCase, exits: fails},
	{name: "no-start", head: "--fault no-start --every 2", grid: latencyCase, exits: fails, says: "planted: cannot start"},
	{name: "last-crash", head: "--fault crash-after-last --every 2", grid: latencyCase, exits: fails, says: "planted: crash"},
	{name: "exit-crash", head: "--fault crash-at-shutdown --every 2", grid: latencyCase, exits: fails, says: "planted: crash"},
	{
		name: "kept-crash", head: "--fault crash-at-shutdown --every 2", grid: latencyCase, flags: "--keep-server 2",
		exits: fails, says: "planted: crash", quick: true,
	},
	{
		name: "slow-16x", both: "--cost 100us", head: "--slower 16", grid: latencyCase, flags: "--budget 45s",
		exits: fails, early: true, quick: true,
	},
	{name: "slow-small", both: "--cost 341us", head: "--slower 1.26", grid: rateCase, exits: fails},
	// The cost is half of the latency, so the latency grows tenfold.
	{name: "slow-start", both: "--cost 100us", head: "--slower 20 --every 10", grid: latencyCase, exits: doesNotPass, says: "times worse"},
	{name: "buffer", both: "--cost 341us", head: "--drain 7", grid: rateCase, exits: fails},
	{name: "worker", both: "--master", head: "--hold 200", grid: latencyCase, exits: fails, says: "RSS"},
	// Both sides are far slower than the plan expects. However many pairs fit, the verdict has their figures.
	{name: "budget", both: "--cost 5ms", grid: latencyCase, flags: "--budget 45s", exits: doesNotFail, says: `p50 +\d.* -> `},
}

// The quick rows of scripts/task gate:planted. Their defects are far beyond the noise of a busy machine.
func TestBrokenHeads(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	p := &plantation{T: t, dir: t.TempDir(), cwd: t.TempDir()}
	for _, name := range []string{"matrix", "analysis", "latencydemo"} {
		p.build(p.file(name), "felix/"+name, nil)
	}
	p.buildServer()
	t.Run("commands", func(t *testing.T) { checkBrokenRuns(t, p) })
	t.Run("crowded", func(t *testing.T) { checkCrowded(t, *p) })
	for _, b := range brokenHeads {
		if b.quick {
			// On a busy machine, a budget or the time in which a fault must come again would end too soon.
			// And the loops that keep the CPUs awake would wait long for their turn to end.
			b.flags, b.head = strings.TrimPrefix(b.flags, "--budget 45s")+" --base-set awake=off --head-set awake=off", b.head+" --every 1"
			t.Run(b.name, func(t *testing.T) { b.check(t, *p) })
		}
	}
}

func (p *plantation) buildServer() { p.build(p.file("server"), "./testdata/server", nil) }

// check runs the gate.
func (b *brokenHead) check(t *testing.T, p plantation) {
	p.T = t
	args := append(p.targets(b.both, b.head), "--bin", p.file("latencydemo"))
	if b.grid != "" {
		args = append(args, "--grid", b.grid, "--only", "fanout=1", "--no-explain")
	}
	g := p.gate(b.name, append(args, strings.Fields(b.flags)...)...)
	session, code := g.session, g.exit
	defer func() {
		if t.Failed() {
			t.Logf("%s", g.said)
		}
	}()
	fmt.Printf("%-20s %s\n", b.name, g)

	if !slices.Contains(b.exits, code) {
		t.Errorf("exit code %d, want one of %v", code, b.exits)
	}
	if b.early && g.Pairs > fewPairs {
		t.Errorf("the verdict came after %d pairs, no sooner than for a small effect", g.Pairs)
	}
	if b.needs != "" {
		var needed []string
		for _, cell := range p.explain(session).Cases {
			for _, need := range cell.Needs {
				if need.Needed != nil && *need.Needed {
					needed = append(needed, need.Ingredient)
				}
			}
		}
		if !slices.Equal(needed, []string{b.needs}) {
			t.Errorf("the regression needs %q, want only %s", needed, b.needs)
		}
	}
	// The stored session must give the same verdict. Its text has no lines of progress, which name faults too.
	text, err := p.run("analysis", "gate", session)
	if again := exitCode(t, err); again != code {
		t.Errorf("analysis gate has exit code %d, and matrix ab had %d:\n%s", again, code, text)
	}
	if !regexp.MustCompile(b.says).Match(text) {
		t.Errorf("the verdict does not say %q:\n%s", b.says, text)
	}
}

func exitCode(t *testing.T, err error) int {
	t.Helper()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	} else if err != nil {
		t.Fatal(err)
	}
	return 0
}
