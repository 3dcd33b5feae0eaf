package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/bench"
	"felix/latencydemo/internal/exit"
)

func runBench(args ...string) (code int, output string) {
	var out bytes.Buffer
	return bench.Run(args, strings.NewReader(""), &out, &out), out.String()
}

// The files are those of github.com/openmessaging/benchmark (Apache License 2.0), and no part of this repository.
func TestRealWorkloadFilesPlan(t *testing.T) {
	const dir = "../../shared/omb/workloads"
	files, _ := filepath.Glob(dir + "/*.yaml") // the pattern is valid
	if len(files) == 0 {
		racetest.Expected(t, "no workload files of the OpenMessaging Benchmark in "+dir)
	}
	for _, file := range files {
		code, output := runBench("--system", "kafka", "--workload", file, "--dry-run")
		if strings.HasPrefix(filepath.Base(file), "1m-topic") {
			if code != exit.Usage || !strings.Contains(output, "topics 1000000: the limit is 131072") {
				t.Errorf("%s: exit code %d, want a refusal with the limit:\n%s", file, code, output)
			}
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil || code != exit.Valid {
			t.Fatalf("%s: %v, exit code %d:\n%s", file, err, code, output)
		}
		for _, key := range regexp.MustCompile(`(?m)^\w+:`).FindAllString(string(text), -1) {
			if !strings.Contains(output, " "+key) {
				t.Errorf("%s: the dry run does not mention %s\n%s", file, key, output)
			}
		}
	}
}

func TestLargeWorkloadsPlan(t *testing.T) {
	for flag, want := range map[string]string{"--streams": "publishers=20000 streams=10000", "--partitions": "partitions=10000"} {
		code, output := runBench("--system", "kafka", "--workload", "../internal/plan/omb/testdata/workloads/orders.yaml",
			flag, "10000", "--dry-run")
		if code != exit.Valid || !strings.Contains(output, want) || !strings.Contains(output, "overridden by "+flag) {
			t.Errorf("%s 10000: exit code %d, want %s:\n%s", flag, code, want, output)
		}
	}
}

// A rate of 0 starts a search. It goes on in another directory, without the workload file.
func TestWorkloadWithoutRateSearches(t *testing.T) {
	racetest.Heavy(t)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"body": strings.Repeat("x", 64),
		"w.yaml": "topics: 1\nmessageSize: 64\npayloadFile: body\nproducersPerTopic: 1\nsubscriptionsPerTopic: 2\n" +
			"consumerPerSubscription: 1\nproducerRate: 0\ntestDurationMinutes: 5\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if code, output := runBench("--workload", "w.yaml", "--repeat", "2"); code != exit.Usage || !strings.Contains(output, "producerRate 0") {
		t.Errorf("--repeat: exit code %d, want a refusal:\n%s", code, output)
	}
	dir := filepath.Join(t.TempDir(), "session")
	_, first := runBench("--workload", "w.yaml", "--awake", "off", "--duration", "2s", "--session", dir) // time for one trial
	if err := os.Remove("w.yaml"); err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	_, second := runBench("capacity", "--resume", dir, "--budget", "2s")
	c, err := store.ReadCapacity(&store.Session{Dir: dir})
	if err != nil || c == nil || c.Trials != 2 || !strings.Contains(c.Case, "fanout=2 payload_file=sha256:") {
		t.Errorf("the search found %+v, %v, want 2 trials of the file's case:\n%s%s", c, err, first, second)
	}
}

// A file of Redpanda's fork, copied out of its repository. The hint is followed as it stands.
func TestWorkloadOutsideItsRepository(t *testing.T) {
	t.Chdir(t.TempDir())
	const text = "topics: 1\nmessageSize: 1024\npayloadFile: payload/payload-1Kb.data\nproducersPerTopic: 1\nsubscriptionsPerTopic: 1\n" +
		"consumerPerSubscription: 1\nproducerRate: 1000\ntestDurationMinutes: 5\nsampleRateMillis: 5000\n"
	if err := os.WriteFile("w.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	code, output := runBench("--workload", "w.yaml", "--dry-run")
	if code != exit.Usage || !strings.Contains(output, "hint: --payload 1024 replaces the file") {
		t.Errorf("exit code %d, want a refusal with a hint:\n%s", code, output)
	}
	code, output = runBench("--workload", "w.yaml", "--dry-run", "--payload", "1024")
	if code != exit.Valid || !regexp.MustCompile(`(?s)sampleRateMillis: 5000 +-> unused.*case +payload=1024 `).MatchString(output) {
		t.Errorf("exit code %d, want a plan without the file:\n%s", code, output)
	}
}
