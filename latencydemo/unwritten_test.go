package main

import (
	"bytes"
	"io"
	"strings"
	"syscall"
	"testing"

	"felix/internal/racetest"
)

// If stdout cannot be written, the exit code must be 1. Otherwise a script would not notice that the plan or the version is
// missing.
func TestAnswersThatCannotBeWritten(t *testing.T) {
	racetest.Slow(t)
	disk, full := io.Pipe()
	disk.CloseWithError(syscall.ENOSPC)
	for _, args := range [][]string{
		{"--help"}, {"--version"}, {"--dry-run"}, {"probe", "relay", "--dry-run"},
		{"--total", "1000", "--warmup", "0", "--topology", "inprocess"},
		{"--repeat", "2", "--total", "1000", "--warmup", "0", "--topology", "inprocess"},
		{"--against", "echo-relay", "--pairs", "1", "--total", "1000", "--warmup", "0", "--topology", "inprocess"},
	} {
		var stderr bytes.Buffer
		if code := Main(args, strings.NewReader(""), full, &stderr); code != exitInvalid || !strings.HasSuffix(stderr.String(), "latencydemo: write to stdout: no space left on device\n") {
			t.Errorf("%v: exit code %d, want 1\n%s", args, code, &stderr)
		}
	}
}
