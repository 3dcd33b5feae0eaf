//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/matrix/internal/cmd"
)

// Real trials, a resumed session and the page. What the trials show is for the simulations of package experiment.
func TestInvestigation(t *testing.T) {
	racetest.Heavy(t)
	b := newBench(t)
	grid := b.file("g.yml", "why: a test\ntrials: 1\n"+shortSizes+`blocks: [{base: {payload: 64, awake: off}}]
investigation:
  suspects:
    - tracing: {trace_every: 0}
    - pool: {client.publish_conn_pool: 2} # which latencydemo refuses
    - ring: {broker.log_capacity: 1024}   # as it is by default
    - queue: {broker.subscriber_queue_capacity: 4096}
`)
	b.env = append(b.env, "FELIX_FANOUT_BATCH=1")
	config := b.file("c.yml", "conn_recv_window: 768KiB\n") // which is valid only with the smaller window of a stream
	dir := filepath.Join(b.dir, "s")
	code, stdout, stderr := b.run("--grid", grid, "--config", config, "--transport-set", "stream_recv_window=512KiB",
		"--session-dir", dir, "--bin", racetest.Command(t, "latencydemo"))
	if code != cmd.ExitOK {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	wantMatch(t, stdout, `^no lever so far: of 5 suspects, 1 cannot gain 10 %, and 4 are open\n`)
	wantMatch(t, stdout, `(?s)\nyour settings +open .* without broker.fanout_batch_size=1\s+\(FELIX_FANOUT_BATCH\).*conn_recv_window=768KiB.*stream_recv_window=512KiB`)
	wantMatch(t, stdout, `\nruled out +by their counters: queue\n`)
	wantMatch(t, stdout, `\nrelay +the case has \d+ % of half a round trip through a relay, n=1\n`)
	wantMatch(t, stdout, `\nnot tested this case or its server does not let us vary pool\n`)

	_, stdout, _ = b.run("--resume", dir, "--trials", "2", "-v")
	wantMatch(t, stdout, `\ntracing +open [^a-z]+ 2  trace_every=0\n`)
	wantMatch(t, stdout, `\nruled out +queue: it used at most 1 place of 512 places\n`)

	out, err := exec.CommandContext(t.Context(), racetest.Command(t, "analysis"), "report", dir).CombinedOutput()
	if err != nil || strings.Contains(string(out), "no record of") { // of the suspects that were left out
		t.Fatalf("analysis report: %v\n%s", err, out)
	}
	page, err := os.ReadFile(filepath.Join(dir, "report.html"))
	if err != nil {
		t.Fatal(err)
	}
	wantMatch(t, string(page), `(?s)<h1[^>]*>no lever so far.*<td>without broker.fanout_batch_size=1 .*data-kind="suspects".*up to 2 pairs for each change`)
}

// The trial goes on until it is interrupted.
func TestInvestigationEndsWithItsBudget(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE=all:drain")
	grid := b.file("g.yml", "why: a test\n"+shortSizes+"blocks: [{base: {payload: 64}}]\ninvestigation: {suspects: [threads: {procs: 2}]}\n")
	printed := b.want(cmd.ExitFailed, `resume with`, "run", "--grid", grid, "--budget", "3s", "--timeout", "20s", "--bin", executable(t))
	if strings.Contains(printed, "timeout") {
		t.Errorf("the trial has run into its timeout:\n%s", printed)
	}
}

func TestInvestigationRefusesWhatItCannotDo(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ flag, value, want string }{
		{"--set", "payload=256,4096", "an investigation is about one case"},
		{"--allow-undersized", "--batch=64", "--allow-undersized cannot be used with an investigation"},
		{"--repeat-noisy", "1", "--repeat-noisy cannot be used with an investigation"},
	} {
		code, _, stderr := newBench(t).run("--grid", "investigate/suspects", tt.flag, tt.value, "--dry-run")
		if code != cmd.ExitUsage {
			t.Errorf("%s: exit code %d", tt.flag, code)
		}
		wantMatch(t, stderr, tt.want)
	}
}
