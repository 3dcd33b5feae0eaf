//go:build unix

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/matrix/internal/cmd"
)

// mix adds lines to a session's records that do not belong there: the records of another session, a repeated record, a line
// with a newer schema, and half a line.
func (b *bench) mix(dir, other string) {
	b.t.Helper()
	file := filepath.Join(dir, store.RecordsFile)
	own, err := os.ReadFile(file)
	if err != nil {
		b.t.Fatal(err)
	}
	strange, err := os.ReadFile(filepath.Join(other, store.RecordsFile))
	if err != nil {
		b.t.Fatal(err)
	}
	first, _, _ := bytes.Cut(own, []byte("\n"))
	text := bytes.Join([][]byte{own, strange, first, []byte("\n{\"schema\":\"felix.run/2\"}\n"), first[:len(first)/2]}, nil)
	if err := os.WriteFile(file, text, 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// All commands that read a session must count the same trials and say what they leave out. Once, the table at the end of
// matrix run counted the records of another session.
func TestAllCountTheSameTrials(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	dir, other := filepath.Join(b.dir, "s"), filepath.Join(b.dir, "strange")
	grid := b.grid(2, 64, 96)
	var table string
	for _, dir := range []string{other, dir} {
		code, stdout, stderr := b.run("--grid", grid, "--session-dir", dir, "--bin", executable(t))
		if code != cmd.ExitOK {
			t.Fatalf("exit code %d\n%s", code, stderr)
		}
		table = stdout
	}
	b.mix(dir, other)
	analysis := racetest.Command(t, "analysis")
	for _, tt := range []struct {
		command []string
		want    string // on stdout
	}{
		{[]string{executable(t), "run", "--resume", "--session-dir", dir}, table},
		{[]string{executable(t), "run", "--resume", "--session-dir", dir, "--dry-run"}, "recorded   4 trials already"},
		{[]string{executable(t), "sessions", "show", dir}, "4 for 4 planned trials: 4 valid"},
		{[]string{executable(t), "sessions", "show", dir}, table},
		{[]string{analysis, "table", "--session", dir}, table},
	} {
		cmd := exec.CommandContext(t.Context(), tt.command[0], tt.command[1:]...)
		var stdout, stderr bytes.Buffer
		cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = b.env, b.dir, &stdout, &stderr
		if err := cmd.Run(); err != nil {
			t.Errorf("%q: %v\n%s", tt.command[1:], err, &stderr)
		}
		if !strings.Contains(stdout.String(), tt.want) {
			t.Errorf("%q:\n%s\nwant\n%s", tt.command[1:], &stdout, tt.want)
		}
		wantMatch(t, stderr.String(), `records\.jsonl: 4 records read, 2 lines skipped, 4 records of other sessions left out, 1 repeated record left out`)
	}
}

// The trials of another session must not change a verdict.
func TestABResumeLeavesOutStrangers(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	dir, other := filepath.Join(b.dir, "s"), filepath.Join(b.dir, "strange")
	gate := b.gateFile(oneCell)
	var verdict string
	for _, dir := range []string{other, dir} {
		code, stdout, stderr := b.ab("ab", append(twoBinaries(b), "--gate", gate, "--session-dir", dir)...)
		if code != 0 {
			t.Fatalf("exit code %d\n%s", code, stderr)
		}
		verdict = stdout
	}
	b.mix(dir, other)
	code, stdout, stderr := b.call("ab", "--resume", dir)
	if code != 0 || stdout != verdict {
		t.Errorf("exit code %d:\n%s%s\nwant\n%s", code, stdout, stderr, verdict)
	}
	wantMatch(t, stderr, `\d+ records of other sessions left out, 1 repeated record left out`)
}
