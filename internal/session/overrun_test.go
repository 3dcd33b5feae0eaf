package session

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

func TestOverrunIsSaidOnceForACase(t *testing.T) {
	const script = `test -n "$` + failures.OverrunEnv + `" && echo 'overrun={"phase":"drain","awaited":"7 deliveries","left_ns":30000000000}
other words' >&2`
	file := filepath.Join(t.TempDir(), "trial")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	var said []string
	s := &Session{Config: &Config{Say: func(text string) { said = append(said, text) }}}
	head := &Arm{Name: "head"}
	for _, trial := range []Trial{{Arm: head}, {Arm: head}, {Arm: &Arm{}, Slot: Slot{Case: 1}}} {
		e, err := Process{Launch: []string{"sh"}, Binary: file, Overran: s.followOverruns(trial)}.Run(cli.Stops{Soft: t.Context(), Hard: t.Context()})
		if err != nil || string(e.Output) != "other words\n" {
			t.Fatalf("ending %+v, error %v", e, err)
		}
	}
	text := failures.Overrun{Phase: "drain", Awaited: "7 deliveries", Left: 30 * time.Second}.String()
	if diff := cmp.Diff([]string{"head: " + text, "trial: " + text}, said); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyTheDefaultTimeoutYieldsToAnOverrun(t *testing.T) {
	const left = 3 * time.Minute
	for given, want := range map[time.Duration]time.Duration{0: time.Second + left + minTimeout, minTimeout: minTimeout} {
		synctest.Test(t, func(t *testing.T) {
			s := &Session{Config: &Config{Timeout: given, Say: func(string) {}}}
			p := Process{Timeout: minTimeout, Overran: s.followOverruns(Trial{Arm: &Arm{}})}
			began, timeout := time.Now(), time.NewTimer(p.Timeout)
			<-time.After(time.Second)
			_, _ = p.watchOverruns(timeout).Write([]byte(`overrun={"left_ns":180000000000}` + "\n"))
			if took := (<-timeout.C).Sub(began); took != want {
				t.Errorf("--timeout %v: killed after %v, want %v", given, took, want)
			}
		})
	}
}

func TestLinesOfALongTrialArePassedOn(t *testing.T) {
	file := filepath.Join(t.TempDir(), "trial")
	if err := os.WriteFile(file, []byte(`printf 'progress=first\nother words\nprogress=  second\n' >&2`), 0o600); err != nil {
		t.Fatal(err)
	}
	var said []string
	s := &Session{Config: &Config{Say: func(text string) { said = append(said, text) }}}
	trial := Trial{Arm: &Arm{Name: "head", Grid: &grid.Grid{Cells: make([]workload.PlannedCase, 1)}}, Slot: Slot{Trial: 2}}
	p := Process{Launch: []string{"sh"}, Binary: file, Overran: s.followOverruns(trial), Progressed: s.followProgress(trial)}
	if e, err := p.Run(cli.Stops{Soft: t.Context(), Hard: t.Context()}); err != nil || string(e.Output) != "other words\n" {
		t.Fatalf("ending %+v, error %v", e, err)
	}
	if diff := cmp.Diff([]string{"head    first", "head      second"}, said[1:]); diff != "" || !strings.HasPrefix(said[0], "head trial 2: ") {
		t.Errorf("first %q, then:\n%s", said[0], diff)
	}
}

func TestResumingKeepsAKilledLongTrial(t *testing.T) {
	s, arm := &Session{Config: &Config{Stored: &store.Session{Dir: t.TempDir()}}}, &Arm{}
	if err := store.WriteUnfinished(s.inFlightDir(arm), &runrecord.Record{Schema: runrecord.Schema, RunID: "night"}, nil); err != nil {
		t.Fatal(err)
	}
	if err := s.clearInFlight(arm); err != nil {
		t.Fatal(err)
	}
	if runs, err := store.UnfinishedRuns(s.Stored.Dir); len(runs) != 1 || runs[0].Dir != s.Stored.RunDir("night") {
		t.Errorf("unfinished runs %v, error %v", runs, err)
	}
}
