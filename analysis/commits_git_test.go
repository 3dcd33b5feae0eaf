package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"felix/internal/build"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

// developer works in a real repository, that of Felix or of another server, and makes up what is measured there.
type developer struct {
	t      *testing.T
	system workload.System
	now    time.Time
}

func (d *developer) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *developer) sh(script string) string {
	d.t.Helper()
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// measure stores a session of the working tree, in which a case takes about us, and returns its short id.
func (d *developer) measure(payload int, us float64) string {
	d.now = d.now.Add(time.Minute)
	target := deployment.Target{Build: "make", Serve: "./server"}
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindGrid, StartedAt: d.now, Server: session.RevisionOf(target)}
	s.Grid = &store.SessionGrid{Digest: fmt.Sprint(payload)}
	dir := filepath.Join("results", d.now.Format("20060102T150405Z-g-")+store.ShortID(s.SessionID))
	var lines []byte
	for trial := range 5 {
		r := casetest.Latency(workload.Case{System: d.system, Payload: payload}, us+float64(trial))
		r.Schema, r.RunID, r.SessionID, r.Trial = runrecord.Schema, store.NewSessionID(), &s.SessionID, new(trial+1)
		if d.system == workload.SystemFelix {
			tree := build.TreesOfWork("")[len(s.Server.Trees)-1]
			r.Build.Commit, r.Build.Dirty, r.Build.TreeDigest, r.Build.BinarySHA256 = &s.Server.Commit, &s.Server.Dirty, &tree, &tree
		}
		line, err := json.Marshal(r)
		d.check(err)
		s.Build, lines = r.Build, append(append(lines, line...), '\n')
	}
	if d.system == workload.SystemFelix {
		s.Server.Trees = nil
	}
	d.check(store.WriteSession(dir, s))
	d.check(os.WriteFile(filepath.Join(dir, store.RecordsFile), lines, 0o644))
	text, err := json.Marshal(target)
	d.check(err)
	d.check(os.WriteFile(filepath.Join(dir, store.TargetFile), text, 0o644))
	return store.ShortID(s.SessionID)
}

// runs checks a command, whose stdout and stderr must match the pattern as one line, and returns the submatches.
func (d *developer) runs(command string, code int, pattern string) []string {
	d.t.Helper()
	var stdout, stderr strings.Builder
	got := run(strings.Fields(command), &stdout, &stderr)
	match := regexp.MustCompile(pattern).FindStringSubmatch(strings.Join(strings.Fields(stdout.String()+stderr.String()), " "))
	if got != code || match == nil {
		d.t.Fatalf("%s: exit code %d, want %d and %q:\n%.3000s%s", command, got, code, pattern, &stdout, &stderr)
	}
	return match
}

func TestANameFindsWhatWasMeasured(t *testing.T) {
	racetest.Heavy(t)
	const compare, judge, doubled = "compare HEAD~1 HEAD", "compare HEAD~1 HEAD --fail-on 10%", `102(\.0)? -> 202`
	stories := map[string]func(d *developer){
		"edits, measures, commits and rewords": func(d *developer) {
			d.sh("echo 2 >main.c")
			d.measure(64, 200)
			d.sh("git commit -qam slow")
			d.runs(compare, 0, doubled)
			d.sh("git commit -q --amend -m 'Be slow'")
			d.runs(compare, 0, doubled)
			d.sh("git add -f results; git commit -qm 'Keep the sessions'")
			d.runs("compare HEAD~2 HEAD", 0, doubled)
		},
		"measures a new file before git knows it": func(d *developer) {
			d.sh("echo 2 >new.c")
			d.measure(64, 200)
			d.sh("git add new.c; git commit -qm slow")
			d.runs(compare, 0, doubled)
		},
		"commits something else than was measured": func(d *developer) {
			d.sh("echo 2 >main.c")
			d.measure(64, 200)
			d.sh("echo 3 >main.c; git commit -qam other; echo 4 >main.c; git commit -qam more")
			d.runs("compare HEAD~2 HEAD", 2, "nearest ancestor that was measured is "+d.sh("git rev-parse HEAD~2")[:9])
		},
		"has measured other cases on main since": func(d *developer) {
			d.sh("git checkout -qb topic; echo 2 >main.c; git commit -qam slow")
			d.measure(64, 200)
			d.sh("git checkout -q main")
			d.measure(128, 300)
			d.runs("compare main topic", 0, doubled)
			d.runs("compare topic main", 0, `202(\.0)? -> 102`)
			d.runs("explain main topic", 0, "202")
			d.runs("report main topic --out -", 0, "202")
		},
		"has just measured an uncommitted loss": func(d *developer) {
			d.sh("echo 2 >main.c; git commit -qam harmless")
			d.measure(64, 100)
			d.sh("echo 3 >main.c")
			d.measure(64, 150)
			d.sh("echo 4 >main.c")
			d.measure(64, 200)
			next := d.runs(judge, 0, `^NO REGRESSION FOUND.* uncommitted changes: analysis (compare \S+ \w+)`)[1]
			name := d.runs(strings.ReplaceAll(next, "'", ""), 0, `(\w+-DIRTY).*`+doubled)[1]
			d.runs("compare HEAD~1 "+name, 0, doubled)
		},
		"measures the same again": func(d *developer) {
			names := "compare " + d.measure(64, 100) + " " + d.measure(64, 150)
			d.runs(names, 0, `^\S+ and \S+ are the same program with the same settings`)
			d.runs(strings.Replace(names, "compare", "report --out -", 1), 0, `<h1[^>]*>[^<]*are the same program`)
			d.runs(names+" --fail-on 60%", 0, `^[A-Z ]+: \S+ and \S+ are the same program`)
			d.sh("echo 2 >main.c")
			d.runs("compare HEAD "+d.measure(64, 400), 0, `^\S+ is worse`)
		},
	}
	for _, system := range []workload.System{workload.SystemFelix, workload.SystemNATS} {
		for name, story := range stories {
			t.Run(system.String()+" "+name, func(t *testing.T) {
				t.Chdir(t.TempDir())
				d := &developer{t: t, system: system, now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
				d.sh("git init -q -b main; echo results >.gitignore; echo 1 >main.c; git add .; git commit -qm first")
				d.measure(64, 100)
				story(d)
			})
		}
	}
}
