//go:build unix

package repo_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/build"
)

// TestScriptsPGO checks that scripts/pgo writes a new profile, but only if all runs are valid. Otherwise
// it must print the error and keep the old profile.
func TestScriptsPGO(t *testing.T) {
	const fakeGo = `#!/usr/bin/env bash
case "$1" in
build) while [ "$1" != -o ]; do shift; done; cp fake "$2" ;;
tool) while [ "$1" != -output ]; do shift; done
  [ -z "${PPROF_FAILS:-}" ] || { echo "pprof: no samples" >&2; exit 2; }
  out=$2; shift 2; cat "$@" >"$out" ;;
esac
`
	const latencydemo = `#!/usr/bin/env bash
case "$*" in
"${INVALID:-none}"*) echo "INVALID RUN: too small"; exit 1 ;;
*) echo "warning     the machine was contaminated"
   while [ "$1" != --out ]; do shift; done; mkdir -p "$2"; echo a profile >"$2/broker.cpu.pprof" ;;
esac
`
	const old = "the old one"
	for _, tt := range []struct {
		name, env string
		code      int
		want      string // in stderr
	}{
		{"valid", "", 0, "warning     the machine was contaminated\n"},
		{"an invalid run", "INVALID=probe relay", 1, "INVALID RUN: too small\npgo: a run that is not valid is no example"},
		{"no merged profile", "PPROF_FAILS=1", 1, "pprof: no samples\n"},
	} {
		root := scriptAmong(t, "pgo", map[string]string{
			"bin/go": fakeGo, "fake": latencydemo, build.Profile: old,
		})
		path := "PATH=" + filepath.Join(root, "bin") + ":" + os.Getenv("PATH")
		_, stderr, code := runAmong(t, root, []string{path, tt.env}, "pgo")
		if code != tt.code || !strings.Contains(stderr, tt.want) {
			t.Errorf("%s: exit code %d, want %d with %q on stderr\n%s", tt.name, code, tt.code, tt.want, stderr)
		}
		got := string(readFile(t, root, build.Profile))
		if isNew := got == strings.Repeat("a profile\n", 6); isNew != (tt.code == 0) || !isNew && got != old {
			t.Errorf("%s: the profile is %q", tt.name, got)
		}
	}
}

// With a default.pgo, go install and go test would compile every package a second time.
func TestLayoutHasNoDefaultProfile(t *testing.T) {
	readFile(t, build.Profile)
	for _, file := range repositoryFiles(t) {
		if filepath.Base(file) == "default.pgo" {
			t.Errorf("%s exists: only builds that are measured have a profile, %s", file, build.Profile)
		}
	}
}

func TestScriptsBuildUsesTheProfile(t *testing.T) {
	root := scriptAmong(t, "build", map[string]string{"bin/go": "#!/bin/sh\necho \"$@\"\n", "scripts/ldflags": "#!/bin/sh\n"})
	path := "PATH=" + filepath.Join(root, "bin") + ":" + os.Getenv("PATH")
	for command, want := range map[string]bool{"./latencydemo": true, "./broker/brokerd": true, "./matrix": false} {
		stdout, stderr, code := runAmong(t, root, []string{path}, "build", command)
		if code != 0 || strings.Contains(stdout, " -pgo="+build.Profile+" ") != want {
			t.Errorf("%s: exit code %d, want 0, and the profile: %v\n%s%s", command, code, want, stdout, stderr)
		}
	}
}
