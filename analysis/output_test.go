//go:build unix

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// If a reader stops early, as in "analysis table | head -1", this is not a failure. A file that is written at the same
// time must be complete.
func TestBrokenPipe(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	writeSamples(t, root)
	kept := filepath.Join(t.TempDir(), "cells.csv")
	for _, args := range [][]string{
		{"table"}, {"table", "--help"}, {"--help"}, {"aggregate", "--columns"},
		{"aggregate", "--cells", "-"},
		{"aggregate", "--runs", "-", "--cells", kept},
		{"compare", "aaaa0001", "bbbb0002"},
		{"compare", "--by", "payload", "--format", "json"},
		{"export", "--bench", "-"},
		{"export", "--hlog", "-"},
		{"charts", "--out", t.TempDir(), "--run", "none", "--format", "svg"},
	} {
		t.Run(strings.Join(args[:min(3, len(args))], " "), func(t *testing.T) {
			r, w, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			r.Close() // before the first byte is written
			cmd, stderr := self(t, root, args...)
			cmd.Stdout = w
			err = cmd.Run()
			w.Close()
			if err != nil {
				t.Fatalf("%v\n%s", err, stderr)
			}
			if strings.Contains(stderr.String(), "pipe") {
				t.Errorf("stderr complains: %s", stderr)
			}
		})
	}
	if got := lines(t, kept); got != 1+3 {
		t.Errorf("%s has %d lines, want 4", kept, got)
	}
}

// The exit code of a gate is its verdict. So it must not depend on who reads the text.
func TestGateWithoutReader(t *testing.T) {
	root := t.TempDir()
	writePairs(t, root, 1, nil) // a regression
	r, closed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer closed.Close()
	r.Close()
	for _, tt := range []struct {
		stdout string
		args   []string
		want   int
	}{
		{"a closed pipe", []string{"gate"}, 1},
		{"a closed pipe", []string{"gate", "--format", "junit"}, 1},
		{"/dev/full", []string{"gate"}, exitError},
		{"/dev/full", []string{"gate", "--bisect-exit"}, bisectAbort},
	} {
		stdout := closed
		if tt.stdout == "/dev/full" {
			if stdout, err = os.OpenFile(tt.stdout, os.O_WRONLY, 0); err != nil {
				continue // not every system has it
			}
			defer stdout.Close()
		}
		cmd, stderr := self(t, root, tt.args...)
		cmd.Stdout = stdout
		_ = cmd.Run() // the exit code is checked
		if got := cmd.ProcessState.ExitCode(); got != tt.want {
			t.Errorf("%v to %s: exit code %d, want %d\n%s", tt.args, tt.stdout, got, tt.want, stderr)
		}
	}
}

// A full disk must give an error with the file's name. It must leave neither half a table nor a temporary file.
func TestFullDisk(t *testing.T) {
	const full = "/dev/full"
	if _, err := os.Stat(full); err != nil {
		t.Skip("no " + full + " here")
	}
	root := filepath.Join(t.TempDir(), "results")
	writeSamples(t, root)
	dir := t.TempDir()
	cmd, stderr := self(t, root, "aggregate", "--runs", full, "--cells", filepath.Join(dir, "cells.csv"))
	if err := cmd.Run(); err == nil || cmd.ProcessState.ExitCode() != exitError {
		t.Errorf("run: %v, want exit code %d", err, exitError)
	}
	if want := "analysis: write /dev/full: no space left on device\n"; !strings.HasSuffix(stderr.String(), want) {
		t.Errorf("stderr %q, want it to end in %q", stderr, want)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	for _, args := range [][]string{
		{"--help"}, {"table", "--help"},
		{"table"}, {"aggregate", "--runs", "-"}, {"compare", "aaaa0001", "bbbb0002"}, {"export", "--bench", "-"},
	} {
		stdout, err := os.OpenFile(full, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		cmd, stderr := self(t, root, args...)
		cmd.Stdout = stdout
		if err := cmd.Run(); err == nil || cmd.ProcessState.ExitCode() != exitError || !strings.Contains(stderr.String(), "no space left") {
			t.Errorf("%v onto a full disk: %v, %s", args, err, stderr)
		}
		stdout.Close()
	}
}

// self returns a command that runs analysis as a separate process.
func self(t *testing.T, root string, args ...string) (*exec.Cmd, *bytes.Buffer) {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		args = append(args, "--results", root)
	}
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Env = append(os.Environ(), asCommand+"=1")
	stderr := &bytes.Buffer{}
	cmd.Stderr = stderr
	return cmd, stderr
}

// An output that was a symbolic link was replaced by a file, and its target stayed as it was. /dev/stdout is such a link, so
// "--cells /dev/stdout >file" failed, or replaced /dev/stdout if root typed it.
func TestOutputThroughLink(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	writeSamples(t, root)
	target, link := filepath.Join(t.TempDir(), "cells.csv"), filepath.Join(t.TempDir(), "latest.csv")
	if err := os.WriteFile(target, bytes.Repeat([]byte("old table\n"), 100_000), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	if cmd, stderr := self(t, root, "aggregate", "--cells", link); cmd.Run() != nil {
		t.Fatal(stderr)
	}
	if _, err := os.Readlink(link); err != nil {
		t.Errorf("the link is gone: %v", err)
	}
	if text, err := os.ReadFile(target); err != nil || len(text) == 0 || bytes.Contains(text, []byte("old table")) {
		t.Errorf("the target begins with %.40q, %v; want only the new table", text, err)
	}
}
