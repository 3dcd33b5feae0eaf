//go:build unix

package repo_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/enginetest"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// TestReadme runs the shell commands in the README and in docs/ as a reader would: in their order, in a copy of the
// repository and in a clean environment. It leaves out the blocks that are marked long.
func TestReadme(t *testing.T) {
	racetest.Only(t, racetest.Clock)
	copied := copyRepository(t, t.TempDir())
	forEachBlock(t, false, func(t *testing.T, b shBlock) {
		if runsTests(b.script) {
			t.Fatal("this block runs the tests, hence itself: put <!-- long --> before it")
		}
		runBlock(t, 3*time.Minute, func() string { return copied }, b.script, 0)
	})
}

// A reading is what a reader of a guide types into one shell.
type reading struct {
	blocks int    // how many of the guide's next long blocks; 0 = the rest
	has    string // a script that makes what the guide takes for granted
	again  int    // how many of the guide's first long blocks the reader repeats for that
	code   int    // the exit code that the guide promises
}

// readings are those of the guides that need more than an empty directory, or end in another code than 0.
var readings = map[string][]reading{
	"rank.md":   {{has: "printf 'broker: nats://127.0.0.1:4222\\nsystem: jetstream\\n' > staging.yml"}},
	"bridge.md": {{blocks: 4}, {again: 1, code: 1}},
	"commits.md": {{has: `git init -q
		printf 'system: nats\nbuild: "true"\nserve: nats-server --addr 127.0.0.1 --port {port}\n' > bench.yml
		git add . && git commit -qm 'Start the server' && git tag v1 && git commit -qm 'Change nothing' --allow-empty`}},
	"gate.md": {
		{blocks: 1, code: 1, has: `git init -q -b main
			printf 'server: server.sh\n\tinstall server.sh server\n' > Makefile
			printf '#!/bin/sh\nexec nats-server --addr 127.0.0.1 "$@"\n' > server.sh
			git add . && git commit -qm 'Start the server' && git checkout -qb slow
			printf '#!/bin/sh\nexec nats-server --addr 127.0.0.1 --trace --log /dev/null "$@"\n' > server.sh
			git commit -qam 'Log every message'`},
		{code: 1},
	},
}

// TestGuides follows each guide through its long blocks.
func TestGuides(t *testing.T) {
	racetest.Only(t, racetest.Guides)
	all := manualBlocks(t)
	for _, page := range slices.Sorted(maps.Keys(all)) {
		blocks := slices.DeleteFunc(all[page], func(b shBlock) bool { return !b.long })
		if filepath.Base(filepath.Dir(page)) != "guides" || page == upgradeGuide {
			continue
		}
		for i, whole := 0, blocks; len(blocks) > 0; i++ {
			var r reading
			if special := readings[filepath.Base(page)]; i < len(special) {
				r = special[i]
			}
			n := cmp.Or(r.blocks, len(blocks))
			script := r.has + "\n"
			for _, b := range slices.Concat(whole[:r.again], blocks[:n]) {
				script += b.script
			}
			t.Run(fmt.Sprintf("%s line %d", filepath.Base(page), blocks[0].line), func(t *testing.T) {
				runBlock(t, 20*time.Minute, t.TempDir, script, r.code)
			})
			blocks = blocks[n:]
		}
	}
}

const upgradeGuide = "docs/guides/upgrade.md"

// TestUpgradeGuide follows the guide that needs an engine. Its images are made from the releases, in place of the first block.
func TestUpgradeGuide(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	enginetest.Need(t)
	for _, tag := range []string{"2.10.24", "2.10.25"} {
		server := servertest.Path(t, "releases/v"+tag+"/nats-server", "scripts/tool nats-server v"+tag)
		if out, err := exec.CommandContext(t.Context(), "scripts/image", "nats:"+tag, server).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	script := fmt.Sprintf("export DOCKER_HOST=%q DOCKER_CONFIG=%q\n", os.Getenv("DOCKER_HOST"), os.Getenv("DOCKER_CONFIG"))
	for _, b := range manualBlocks(t)[upgradeGuide][1:] {
		script += b.script
	}
	const regression = 1
	runBlock(t, 20*time.Minute, t.TempDir, script, regression)
}

// runsTests reports whether a script runs the tests, and so would run this test again.
func runsTests(script string) bool {
	return slices.ContainsFunc([]string{"go test", "scripts/task test", "scripts/task race", ".ci/run", "bash .ci/run"},
		func(c string) bool { return hasCommand(script, c) })
}

// runBlock runs a script as it is written, in the directory that dir returns, and wants the given exit code. Only if the
// records of the script's trials show that the machine has disturbed them, the script gets further tries.
func runBlock(t *testing.T, limit time.Duration, dir func() string, script string, code int) {
	t.Helper()
	calm.Check(t, func() ([]*runrecord.Record, error) {
		dir, single := dir(), t.TempDir()
		sessions := filepath.Join(dir, "results", "*")
		earlier, _ := filepath.Glob(sessions) // the pattern is well-formed
		env := append(newUser(t, dir).env, readersPath(t, filepath.Join(single, store.RecordsFile)))
		text, err := tryBlock(t, limit, dir, script, env...)
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == code || err == nil && code == 0 {
			t.Logf("%s\n%s", script, text)
			return nil, nil
		}
		records := recordsBelow(t, single)
		all, _ := filepath.Glob(sessions)
		for _, session := range slices.DeleteFunc(all, func(s string) bool { return slices.Contains(earlier, s) }) {
			records = append(records, recordsBelow(t, session)...)
			if err := os.RemoveAll(session); err != nil { // a later block could not tell it from the next by their label
				t.Fatal(err)
			}
		}
		// A trial that is valid excuses nothing.
		records = slices.DeleteFunc(records, func(r *runrecord.Record) bool { return r.Valid })
		return records, fmt.Errorf("ended with %v, want exit code %d\n%s\noutput:\n%s", err, code, script, text) //nolint:errorlint // may be nil
	})
}

// readersPath returns a setting of PATH that has our commands and the servers, as if they were installed. Under it, a single
// run of latencydemo also appends its record to a file.
func readersPath(t *testing.T, records string) string {
	t.Helper()
	bin, front := builtPrograms(t), t.TempDir()
	writeExecutable(t, filepath.Join(front, "latencydemo"), fmt.Sprintf(`#!/bin/sh
case " $* " in *' --json'* | *' --dry-run '* | ' capacity '*) ;; *) set -- "$@" --json '%s' ;; esac
exec '%s/latencydemo' "$@"
`, records, bin))
	tools := filepath.Dir(bin) // where scripts/tool puts nats-server
	return "PATH=" + strings.Join([]string{front, bin, os.Getenv("PATH"), "/usr/sbin", tools}, string(filepath.ListSeparator))
}

// recordsBelow returns the records of all sessions in and below dir.
func recordsBelow(t *testing.T, dir string) (records []*runrecord.Record) {
	t.Helper()
	err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Base(file) != store.RecordsFile {
			return err
		}
		keep := func(r *runrecord.Record) error {
			records = append(records, r)
			return nil
		}
		return store.Read(bytes.NewReader(readFile(t, file)), file, keep, func(bad *store.SyntaxError) { t.Error(bad) })
	})
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// tryBlock runs a script once, and returns its output. At the end it kills all processes that the script has left.
func tryBlock(t *testing.T, limit time.Duration, dir, script string, env ...string) ([]byte, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = dir
	cmd.Env = slices.Concat(cleanEnvironment(t), env, []string{"TMPDIR=" + t.TempDir()})
	// Write to a file. With a pipe, Run would wait for background processes that still hold its other end.
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd.Stdout, cmd.Stderr = output, output
	// Use a new process group, so that a broker in the background can be killed with its script.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	ran := cmd.Run()
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails if no process is left, which is usual
	}
	text, err := os.ReadFile(output.Name())
	if err != nil {
		t.Fatal(err)
	}
	return text, ran
}
