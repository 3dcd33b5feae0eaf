package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment/ratesearch"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/bench"
	"felix/latencydemo/internal/capacity"
	"felix/latencydemo/internal/exit"
)

// Each budget is enough for one trial. The first publishes 1,000 messages/s to a subscriber that reads at most 800, so it
// breaks the promise on any machine, although its median may be below the limit. A resumed search continues from there.
// If it is interrupted, the session has no result.
func TestCapacity(t *testing.T) {
	racetest.Heavy(t)
	dir := filepath.Join(t.TempDir(), "my session")
	for i, args := range [][]string{
		{"--slo", "p50=500ms", "--payload", "1000", "--slow", "*:800000", "--awake", "off", "--session-dir", dir, "--budget", "2s"},
		{"--resume", dir, "--budget", "2s"},
	} {
		var stdout, stderr bytes.Buffer
		code := bench.Run(append([]string{"capacity", "--json", "-"}, args...), strings.NewReader(""), &stdout, &stderr)
		var c store.Capacity
		if err := json.Unmarshal(stdout.Bytes(), &c); err != nil {
			t.Fatalf("exit code %d: %v\n%s%s", code, err, &stdout, &stderr)
		}
		if kept, err := store.ReadCapacity(&store.Session{Dir: dir}); err != nil || !reflect.DeepEqual(kept, &c) {
			t.Errorf("the session keeps %+v, %v; want %+v", kept, err, c)
		}
		found := c.MsgsPerSec != nil
		if found && *c.MsgsPerSec >= 1000 || found != (code == exit.Valid) {
			t.Errorf("exit code %d, want %d with a rate below 1000, or else no rate", code, exit.Valid)
		}
		if c.Trials != i+1 || c.Exact || c.LimitingCause == nil {
			t.Errorf("%d trials, exact %v, cause %v; want %d, an unfinished search and a cause", c.Trials, c.Exact, c.LimitingCause, i+1)
		}
		if resume := "latencydemo capacity --resume '" + dir + "'\n"; !strings.Contains(stderr.String(), resume) {
			t.Errorf("it does not say how to go on: %s", resume)
		}
		if t.Failed() {
			t.Fatalf("%s%s", &stdout, &stderr)
		}
	}
	soft, cancel := context.WithCancel(t.Context())
	defer cancel()
	capacity.Run(cli.Stops{Soft: soft, Hard: t.Context()}, []string{"--resume", dir}, io.Discard, cancelAt{"session    " + dir, cancel})
	if kept, err := store.ReadCapacity(&store.Session{Dir: dir}); err != nil || kept != nil {
		t.Errorf("after an interrupted search the session keeps %+v, %v", kept, err)
	}
}

// cancelAt is a writer that calls cancel when it gets text.
type cancelAt struct {
	text   string
	cancel func()
}

func (c cancelAt) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(c.text)) {
		c.cancel()
	}
	return len(p), nil
}

func TestCapacityWithoutTime(t *testing.T) {
	var stdout, stderr bytes.Buffer
	code := bench.Run([]string{"capacity", "--session-dir", filepath.Join(t.TempDir(), "s"), "--budget", "1ns"}, strings.NewReader(""), &stdout, &stderr)
	if code != exit.Usage || !strings.Contains(stderr.String(), "--budget 1ns: no trial fits") {
		t.Errorf("exit code %d\n%s%s", code, &stdout, &stderr)
	}
}

// A cold server in every trial would break the promise at every rate.
func TestCapacityKeepsASlowServerWarm(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	servertest.Path(t, "redis-server", "apt-get install redis-server")
	usual := workload.SystemRedis.Traits()
	slow := usual
	slow.StartTimeout, slow.ColdTime = time.Minute, 300*time.Millisecond
	if _, err := workload.RegisterSystem("redis", slow); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = workload.RegisterSystem("redis", usual) }() // as above

	dir := filepath.Join(t.TempDir(), "s")
	soft, cancel := context.WithCancel(t.Context())
	defer cancel()
	var stderr bytes.Buffer
	afterTwoTrials := writerFunc(func(p []byte) (int, error) {
		if lines, _ := os.ReadFile(filepath.Join(dir, store.RecordsFile)); bytes.Count(lines, []byte("\n")) >= 2 {
			cancel()
		}
		return stderr.Write(p)
	})
	args := []string{"--system", "redis", "--slo", "p50=500ms", "--awake", "off", "--session-dir", dir}
	capacity.Run(cli.Stops{Soft: soft, Hard: t.Context()}, args, io.Discard, afterTwoTrials)

	lines, err := os.ReadFile(filepath.Join(dir, store.RecordsFile))
	if err != nil {
		t.Fatal(err)
	}
	var trials [2]runrecord.Record
	decoder := json.NewDecoder(bytes.NewReader(lines))
	if err := errors.Join(decoder.Decode(&trials[0]), decoder.Decode(&trials[1])); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	if n := bytes.Count(lines, []byte("\n")); n > 3 { // the third may have begun
		t.Errorf("%d trials, although the search was stopped after two", n)
	}
	first, second := &trials[0], &trials[1]
	if first.ServerID == "" || first.ServerID != second.ServerID || first.Case.Rate != ratesearch.FirstRate || second.Case.Rate == first.Case.Rate {
		t.Errorf("servers %q and %q at %v and %v messages/s", first.ServerID, second.ServerID, first.Case.Rate, second.Case.Rate)
	}
	if strings.Count(stderr.String(), "warming redis up for 300ms") != 1 {
		t.Errorf("want one warm-up:\n%s", &stderr)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
