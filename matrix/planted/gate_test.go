//go:build unix && !race

package planted_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/verdict"
)

// keptPlantation builds the commands and the server in the directory of -keep. The go command leaves a program alone that is up
// to date. matrix runs outside the checkout, where it builds nothing.
func keptPlantation(t *testing.T) *plantation {
	dir, err := filepath.Abs(*workDir)
	if err != nil {
		t.Fatal(err)
	}
	p := &plantation{T: t, dir: dir, cwd: t.TempDir(), batch: time.Now().UTC().Format("20060102T150405Z")}
	for _, name := range []string{"matrix", "analysis", "latencydemo"} {
		p.build(p.file(name), "felix/"+name, nil)
	}
	p.buildServer()
	if !*onlyBuild {
		fmt.Println("sessions:", p.session(""))
	}
	return p
}

// row runs a subtest.
func (p *plantation) row(name string, check func(*plantation)) {
	p.Run(name, func(t *testing.T) {
		q := *p
		q.T = t
		check(&q)
	})
}

// serve returns the command that starts testdata/server with these flags.
func (p *plantation) serve(flags string) string {
	return fmt.Sprintf("'%s' --port {port} %s", p.file("server"), flags)
}

// targets returns the flags of matrix ab that compare testdata/server with itself. Head has more flags.
func (p *plantation) targets(both, head string) (args []string) {
	dir := p.TempDir()
	for side, flags := range map[string]string{"base": both, "head": both + " " + head} {
		serve := p.serve(fmt.Sprintf("--starts '%s' %s", filepath.Join(dir, side+".starts"), flags))
		target := filepath.Join(dir, side+".yml")
		p.write(target, fmt.Sprintf("system: redis\nserve: %q\n", serve), 0o644)
		args = append(args, "--"+side+"-target", target)
	}
	return args
}

// gateRun is a run of matrix ab that has ended.
type gateRun struct {
	verdict.Verdict
	session string // the file output.txt in it has what was said
	said    []byte
	exit    int
	took    time.Duration
}

// gate runs matrix ab with these flags and those of -gate-flags.
func (p *plantation) gate(name string, flags ...string) *gateRun {
	return p.ab(name, slices.Concat(flags, strings.Fields(*gateFlags))...)
}

// ab runs matrix ab in a session of this name.
func (p *plantation) ab(name string, flags ...string) *gateRun {
	session, began := p.session(name), time.Now()
	said, err := p.run(cmp.Or(p.matrix, "matrix"), append([]string{"ab", "--session-dir", session, "--no-report"}, flags...)...)
	g := &gateRun{session: session, said: said, exit: exitCode(p.T, err), took: time.Since(began)}
	p.write(filepath.Join(session, "output.txt"), string(said), 0o644)
	if _, err := os.Stat(filepath.Join(session, "verdict.json")); err != nil {
		p.Fatalf("no verdict:\n%s", said)
	}
	p.readJSON(session, "verdict.json", &g.Verdict)
	return g
}

// String gives the outcome, the time, and the first thing that kept the gate from passing.
func (g *gateRun) String() string {
	line := fmt.Sprintf("%-4s %3.0f s", g.Outcome, g.took.Seconds())
	for _, m := range g.Metrics {
		if m.Outcome == verdict.Fail && m.IsSoak() {
			return fmt.Sprintf("%s  %s", line, m.String())
		} else if m.Outcome == verdict.Fail {
			return fmt.Sprintf("%s  %s %+.0f %% in %s", line, m.Metric.Label(), 100*(m.Ratio-1), m.Case)
		}
	}
	if g.Outcome != verdict.Pass && len(g.Reasons) > 0 {
		return fmt.Sprintf("%s  %s", line, g.Reasons[0])
	}
	return line
}
