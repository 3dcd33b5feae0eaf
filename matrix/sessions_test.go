package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/record/store"
	"felix/matrix/internal/cmd"
)

// A session of single runs never ends. If a session of a grid has no end time, matrix still runs or was killed.
func TestShowSaysWhetherItEnded(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		kind store.SessionKind
		want string
	}{
		{store.SessionKindSingle, "ended      never: latencydemo --session can add runs at any time\n"},
		{store.SessionKindGrid, "ended      not yet: it is running, or was killed\n"},
	} {
		dir := filepath.Join(t.TempDir(), "s")
		s := &store.Session{SessionID: store.NewSessionID(), Kind: tt.kind, StartedAt: time.Now().UTC()}
		if tt.kind == store.SessionKindGrid {
			s.Grid = &store.SessionGrid{Name: "g"}
		}
		if err := store.WriteSession(dir, s); err != nil {
			t.Fatal(err)
		}
		var stdout, stderr strings.Builder
		code := Main([]string{"sessions", "show", dir}, strings.NewReader(""), &stdout, &stderr)
		if code != cmd.ExitOK || !strings.Contains(stdout.String(), tt.want) {
			t.Errorf("%s: exit code %d, want %q:\n%s%s", tt.kind, code, tt.want, &stdout, &stderr)
		}
	}
}

func TestSessionsShareTheirPrograms(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	var programs []os.FileInfo
	for _, name := range []string{"a", "b"} {
		b.want(0, `1 of 1 trials`, "run", "--grid", b.grid(1, 64), "--session", "results/"+name, "--bin", executable(t))
		info, err := os.Stat(filepath.Join(b.dir, "results", name, "latencydemo"))
		if err != nil {
			t.Fatal(err)
		}
		programs = append(programs, info)
	}
	if !os.SameFile(programs[0], programs[1]) || programs[1].Mode()&0o222 != 0 {
		t.Errorf("want one file that nobody can write, and have two, or one with mode %v", programs[1].Mode())
	}
	b.want(0, ``, "sessions", "remove", "--yes", "results/a")
	if err := os.Rename(filepath.Join(b.dir, "results", "b"), filepath.Join(b.dir, "moved")); err != nil {
		t.Fatal(err)
	}
	b.want(0, `2 of 2 trials`, "run", "--resume", "./moved", "--trials", "2")
}
