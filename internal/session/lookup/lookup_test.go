package lookup_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/git"
	_ "felix/internal/testkit/hermetic"
)

func TestNames(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	t.Chdir(t.TempDir())
	run := func(args ...string) string {
		out, err := git.Runner{}.Run(append([]string{"-c", "user.name=a", "-c", "user.email=a@b"}, args...)...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	run("init", "-q")
	commit := func(tag string) string {
		run("commit", "-q", "--allow-empty", "--no-gpg-sign", "-m", tag)
		run("tag", "--no-sign", tag)
		return run("rev-parse", "HEAD")
	}
	c0 := commit("v0")
	c1, c2, c3, c4, c5 := commit("release/1"), commit("20260101"), commit("v3"), commit("v4"), commit("v5")
	unmeasured := commit("20260102")
	shortTag := unmeasured[:3] // was taken for the beginning of the id, and so for no tag
	run("tag", "--no-sign", shortTag)

	at := time.Now()
	add := func(dir, label, grid string, server *store.Revision) *store.Session {
		at = at.Add(time.Hour)
		s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindGrid, StartedAt: at,
			Label: label, Server: server, Grid: &store.SessionGrid{Digest: grid}}
		if server != nil {
			s.Build.Commit = &c1 // that of the bench, which must not count
		}
		if grid == "" {
			s.Kind, s.Build.Commit = store.SessionKindAB, &server.Commit
		}
		if err := store.WriteSession(filepath.Join("results", dir), s); err != nil {
			t.Fatal(err)
		}
		return s
	}
	add("clean", "", "g", &store.Revision{Commit: c1})
	add("edited", "", "g", &store.Revision{Commit: c1, Dirty: true})
	add("first", "", "g", &store.Revision{Commit: c2})
	add("again", "", "g", &store.Revision{Commit: c2})
	add("only-dirty", "", "g", &store.Revision{Commit: c3, Dirty: true})
	add("grid-g", "both", "g", &store.Revision{Commit: c4})
	add("grid-h", "both", "h", &store.Revision{Commit: c4})
	add("20260101T0", "prod", "g", nil)
	add("20260102T0", "prod", "g", nil)
	add("odd", "eu/1 größer@x", "g", nil)
	add("hex", c4[:10], "g", nil)
	add("begins", "gri", "g", nil)
	add(shortTag+"-other", "", "g", nil)
	for dir, commit := range map[string]string{"investigated": c1, "only-investigated": c0} {
		s := add(dir, "", "suspects", &store.Revision{Commit: commit})
		s.Grid.Adaptive = true
		if err := store.WriteSession(s.Dir, s); err != nil {
			t.Fatal(err)
		}
	}
	profiled := add("profiled", "", "g", &store.Revision{Commit: c1})
	profiled.Kind, profiled.Grid = store.SessionKindSingle, nil
	if err := errors.Join(store.WriteSession(profiled.Dir, profiled), os.MkdirAll(filepath.Join(profiled.RunDir("r"), "broker.cpu.pprof"), 0o700)); err != nil {
		t.Fatal(err)
	}
	ab := add("pairs", "trial", "", &store.Revision{Commit: c5})
	const record = `{"schema":"felix.run/1","run_id":%[1]q,"arm":%[1]q,"build":{"commit":%[2]q}}` + "\n"
	records := fmt.Sprintf(record, "base", strings.Repeat("a", 40)) + fmt.Sprintf(record, "head", c5)
	if err := os.WriteFile(ab.RecordsPath(), []byte(records), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, tt := range []struct {
		name   string
		finder lookup.Finder
		want   string // the directory with its state, or a part of the error
		said   string
	}{
		{name: "release/1", want: "clean@", said: "(edited, commit " + c1[:9] + "-DIRTY)"},
		{name: c1[:7], want: "clean@"},
		{name: c1[:7], finder: lookup.Finder{Joins: true}, want: "clean@"},
		{name: c1[:7], finder: lookup.Finder{Profiles: true}, want: "profiled@"},
		{name: "v0", want: "only-investigated@"},
		{name: "v0", finder: lookup.Finder{Beside: []lookup.Found{{Session: ab}}}, want: "has only investigations and profiled runs"},
		{name: "HEAD~5", want: "clean@", said: "HEAD~5 is commit " + c1[:12]},
		{name: "20260101", want: "again@", said: "(first, "},
		{name: "20260101", finder: lookup.Finder{Exactly: true}, want: "was measured 2 times"},
		{name: "20260102", want: "none in results measured commit"},
		{name: shortTag, want: "none in results measured commit", said: shortTag + " is commit " + unmeasured[:12]},
		{name: "20260102T", want: "20260102T0@"},
		{name: "v3", want: "only-dirty@", said: "with uncommitted changes"},
		{name: "v4", want: "was measured 2 times"},
		{name: "both", want: `label "both" was measured 2 times`},
		{name: "prod", want: "20260102T0@", said: "(20260101T0)"},
		{name: "eu/1 größer@x", want: "odd@"},
		{name: c4[:10], want: "hex@", said: "label"},
		{name: "gri", want: "begins@"},
		{name: "v5", want: "pairs@head"},
		{name: "aaaaaaa", want: "pairs@base"},
		{name: "trial@base", want: "pairs@base"},
		{name: "v5", finder: lookup.Finder{Kind: store.SessionKindGrid}, want: "none of kind grid in results"},
		{name: "no/where", want: "session.json"},
		{name: "--all", want: "no such session"},
	} {
		var said strings.Builder
		tt.finder.Root = "results"
		tt.finder.Say = func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) }
		found, err := tt.finder.State(tt.name)
		if err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: %v, want %q", tt.name, err, tt.want)
		}
		if err == nil && filepath.Base(found.Session.Dir)+"@"+found.State != tt.want {
			t.Errorf("%q is %s@%s, want %q", tt.name, found.Session.Dir, found.State, tt.want)
		}
		if !strings.Contains(said.String(), tt.said) {
			t.Errorf("%q: no %q in:\n%s", tt.name, tt.said, &said)
		}
	}
}
