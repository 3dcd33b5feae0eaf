//go:build unix && !race

package planted_test

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/verdicts"
	"felix/internal/testkit/racetest"
)

var (
	chosenSweeps = flag.String("sweeps", "", "regular expression: sweep these histories (default: none)")
	sweepGrid    = flag.String("sweep-grid", latencyCase, "grid of -sweeps, of which the case with one subscriber is measured")
)

// history is a repository of eleven commits of testdata/server, and what matrix sweep must say about it.
type history struct {
	name   string
	slower func(commit int) float64 // than the first
	exit   int
	shape  verdict.Shape
}

const (
	lastCommit = 10
	stepAt     = 7
)

var histories = []history{
	{"slope", func(i int) float64 { return math.Pow(1.02, float64(i)) }, 1, verdict.ShapeSlope},
	{"step", func(i int) float64 { return 1 + 0.2*float64(min(1, i/stepAt)) }, 1, verdict.ShapeStep},
	{"equal", func(int) float64 { return 1 }, 0, verdict.ShapeNone},
}

// matrix sweep must find the drift that the gate lets through, tell it from a step, and pass equal commits.
func TestSweeps(t *testing.T) {
	if *chosenSweeps == "" {
		racetest.Elsewhere(t, "measures for ten minutes: run scripts/task gate:sweep")
	}
	only, err := regexp.Compile(*chosenSweeps)
	if err != nil {
		t.Fatalf("-sweeps: %v", err)
	}
	chosen := slices.DeleteFunc(slices.Clone(histories), func(h history) bool { return !only.MatchString(h.name) })
	if len(chosen) == 0 {
		t.Fatalf("-sweeps %s: want slope, step or equal", only)
	}
	p := keptPlantation(t)
	for _, h := range chosen {
		if target := p.commitHistory(&h); !*onlyBuild {
			t.Run(h.name, func(t *testing.T) { h.check(t, *p, target, "sweep-"+h.name) })
		}
	}
}

// commitHistory makes the repository, with the tags v0 to v10, and returns its target file. Each commit has a script that starts
// the server with its cost, so a build takes no time. The cost is most of the latency.
func (p *plantation) commitHistory(h *history) (target string) {
	dir := p.file("history-" + h.name)
	if err := os.RemoveAll(dir); err != nil {
		p.Fatal(err)
	}
	target = filepath.Join(dir, "bench.yml")
	p.write(target, "system: redis\nbuild: install start.sh start\nserve: ./start --port {port}\n", 0o644)
	for i := range lastCommit + 1 {
		script := fmt.Sprintf("#!/bin/sh\n# %d\nexec '%s' --cost 500us --slower %.4f \"$@\"\n", i, p.file("server"), h.slower(i))
		p.write(filepath.Join(dir, "start.sh"), script, 0o644)
		commit := exec.CommandContext(p.Context(), "sh", "-ec", fmt.Sprintf("git init -q; git add .; git -c user.name=planted "+
			"-c user.email=planted@example.com -c commit.gpgsign=false commit -qm v%d; git tag v%[1]d", i))
		commit.Dir = dir
		if out, err := commit.CombinedOutput(); err != nil {
			p.Fatalf("%v\n%s", err, out)
		}
	}
	return target
}

func (h *history) check(t *testing.T, p plantation, target, name string) {
	p.T = t
	measure := func(session string, args ...string) (code int, took time.Duration) {
		began := time.Now()
		said, err := p.run("matrix", slices.Concat(args, []string{"--target", target, "--bin", p.file("latencydemo"), "--grid", *sweepGrid,
			"--only", "fanout=1", "--session-dir", session, "--no-explain", "--no-report"}, strings.Fields(*gateFlags))...)
		if _, statErr := os.Stat(filepath.Join(session, "verdict.json")); statErr != nil {
			t.Fatalf("no verdict:\n%s", said)
		}
		p.write(filepath.Join(session, "output.txt"), string(said), 0o644)
		return exitCode(t, err), time.Since(began).Round(time.Second)
	}
	session := p.session(name)
	code, took := measure(session, "sweep", "v0..v10")
	text, err := p.run("analysis", "gate", session)
	fmt.Printf("%s%-6s exit code %d in %v: %s\n", text, h.name, code, took, session)
	if code != h.exit || took > 10*time.Minute {
		t.Errorf("exit code %d in %v, want %d within 10 minutes", code, took, h.exit)
	}
	said, _ := os.ReadFile(filepath.Join(session, "output.txt")) // measure has just written it
	if exitCode(t, err) != code || !bytes.Contains(said, text) {
		t.Errorf("analysis gate has another verdict than matrix sweep:\n%s", said)
	}
	if h.exit == 0 {
		return
	}

	var w gate.Sweep
	p.readJSON(session, "verdict.json", &w)
	isMain := func(m runrecord.Metric) bool { return m == runrecord.P50 || m == runrecord.DeliveredBytesPerSec }
	i := slices.IndexFunc(w.Courses, func(c verdict.Course) bool { return isMain(c.Total().Result.Metric) })
	if i < 0 {
		t.Fatal("the sweep follows neither the latency nor the rate")
	}
	course := &w.Courses[i]
	fmt.Printf("%-6s %s\n", h.name, verdicts.Story(w, course))
	if course.Shape != h.shape {
		t.Errorf("shape %v, want %v", course.Shape, h.shape)
	}
	if h.shape == verdict.ShapeStep {
		from, to := w.Range.Commits[stepAt-1].Arm, w.Range.Commits[stepAt].Arm
		if s := course.Steps; len(s) != 1 || s[0].From != from || s[0].To != to || !bytes.Contains(text, []byte("bisect "+from+" "+to)) {
			t.Errorf("want one step, from %s to %s, and the command to bisect it", from, to)
		}
		return
	}

	var ends verdict.Verdict
	measure(session+"-ends", "ab", "v0", "v10")
	p.readJSON(session+"-ends", "verdict.json", &ends)
	i = slices.IndexFunc(ends.Metrics, func(m verdict.MetricResult) bool { return isMain(m.Metric) })
	if i < 0 {
		t.Fatalf("matrix ab has no figures: %q", ends.Reasons)
	}
	ofSweep, ofAB := course.Total().Result.Ratio-1, ends.Metrics[i].Ratio-1
	fmt.Printf("%-6s total %+.1f %%; matrix ab reads %+.1f %% (n=%d)\n", h.name, 100*ofSweep, 100*ofAB, ends.Metrics[i].Pairs)
	if math.Abs(ofSweep/ofAB-1) > 0.25 {
		t.Error("the totals differ by more than a quarter")
	}
}
