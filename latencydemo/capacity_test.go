package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/racetest"
	"felix/internal/runrecord"
	"felix/latencydemo/internal/capacity"
	"felix/latencydemo/internal/exit"
)

// The subscriber reads at most 1,500 messages/s, so that is the capacity. The budget is too short to find it exactly,
// but the interval holds it. The promise alone would allow 2,500 messages/s in trials of 1.5 s, while a queue grows. A
// resumed search continues from there. If it is interrupted, the session has no result.
func TestCapacity(t *testing.T) {
	racetest.Slow(t)
	const truth = 1500
	t.Setenv("TMPDIR", t.TempDir()) // the machine's lock lies there, so this run waits for nobody
	dir := filepath.Join(t.TempDir(), "my session")
	trials := 0
	for i, args := range [][]string{
		{"--slo", "p50=500ms", "--payload", "1000", "--slow", "*:1500000", "--session-dir", dir, "--budget", "10s"},
		{"--resume", dir, "--budget", "5s"},
	} {
		var stdout, stderr bytes.Buffer
		code := Main(append([]string{"capacity", "--json", "-"}, args...), strings.NewReader(""), &stdout, &stderr)
		var c runrecord.Capacity
		if err := json.Unmarshal(stdout.Bytes(), &c); err != nil {
			t.Fatalf("exit code %d: %v\n%s%s", code, err, &stdout, &stderr)
		}
		if kept, err := runrecord.ReadCapacity(&runrecord.Session{Dir: dir}); err != nil || !reflect.DeepEqual(kept, &c) {
			t.Errorf("the session keeps %+v, %v; want %+v", kept, err, c)
		}
		found := c.MsgsPerSec != nil
		if found && *c.MsgsPerSec > 1.1*truth || found != (code == exit.Valid) {
			t.Errorf("exit code %d, want %d and a rate of at most %d", code, exit.Valid, truth)
		}
		if !found && i > 0 { // on a busy machine, the first few trials may all be disturbed
			t.Error("no rate was found")
		}
		if c.Low != nil && *c.Low > 1.05*truth || c.High != nil && *c.High < 0.95*truth {
			t.Errorf("the interval does not hold %d", truth)
		}
		if c.Trials <= trials {
			t.Errorf("%d trials, want more than %d", c.Trials, trials)
		}
		trials = c.Trials
		if resume := "latencydemo capacity --resume '" + dir + "'\n"; !c.Exact && !strings.Contains(stderr.String(), resume) {
			t.Errorf("it does not say how to go on: %s", resume)
		}
		if t.Failed() {
			t.Fatalf("%s%s", &stdout, &stderr)
		}
	}
	soft, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	capacity.Run(cli.Stops{Soft: soft, Hard: t.Context()}, []string{"--resume", dir}, io.Discard, io.Discard)
	if kept, err := runrecord.ReadCapacity(&runrecord.Session{Dir: dir}); err != nil || kept != nil {
		t.Errorf("after an interrupted search the session keeps %+v, %v", kept, err)
	}
}

func TestCapacityWithoutTime(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var stdout, stderr bytes.Buffer
	code := Main([]string{"capacity", "--session-dir", filepath.Join(t.TempDir(), "s"), "--budget", "1ns"}, strings.NewReader(""), &stdout, &stderr)
	if code != exit.Usage || !strings.Contains(stderr.String(), "--budget 1ns: no trial fits") {
		t.Errorf("exit code %d\n%s%s", code, &stdout, &stderr)
	}
}
