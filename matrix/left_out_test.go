//go:build unix

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/matrix/internal/cmd"
)

// outcomes counts the records of the session s. Those of a failure have its code behind the payload.
func (b *bench) outcomes() map[string]int {
	counts := map[string]int{}
	records, _ := b.records(filepath.Join(b.dir, "s"))
	for _, r := range records {
		key := fmt.Sprint(r.Case.Payload)
		if r.Error != nil {
			key += " " + fmt.Sprint(r.MainFinding().Code)
		}
		counts[key]++
	}
	return counts
}

func TestARefusedCaseIsLeftOut(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	nats := servertest.Start(t, "nats", servertest.Options{NoTLS: true, NoLogin: true})
	refused := fmt.Sprint("2097152 ", finding.CodeCaseRefused)
	for _, payloads := range []string{"1KiB,2MiB", "2MiB,1KiB"} {
		b := newBench(t)
		args := strings.Fields("run --session s --order listed --trials 2 --total 20 --warmup 1 --awake off --cooldown 0 --broker " + nats.URL)
		args = append(args, "--bin", racetest.Command(t, "latencydemo"), "--set", "payload="+payloads)
		for refusals := 1; refusals <= 2; refusals++ {
			b.want(cmd.ExitFailed, `(?s)max_payload is 1048576.*left out payload=2097152: the server refuses it`, args...)
			if diff := cmp.Diff(map[string]int{"1024": 2, refused: refusals}, b.outcomes()); diff != "" {
				t.Errorf("%s: %q (-want +got):\n%s", payloads, args, diff)
			}
			args = []string{"run", "--resume", "s"}
		}
	}
	newBench(t).want(cmd.ExitUsage, `max_payload is 1048576`,
		"run", "--broker", nats.URL, "--bin", racetest.Command(t, "latencydemo"), "--set", "payload=2MiB,4MiB")
}

func TestAnUndersizedCaseIsLeftOut(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const brief = " --rate max --duration 1s"
	for _, tt := range []struct {
		fake, args string
		code       int
		says       string
		want       map[string]int // nil without a session
	}{
		{"", "run --set fanout=1,4,16,64" + brief, 2, `fanout=1: duration 1s is undersized below 201.3 MB/s: give at least 2s\n.*hint`, nil},
		{"", "run --set fanout=1,4 --batch 64 --total 100", 2, `total 100 is undersized`, nil},
		{"", "run --grid investigate/suspects" + brief, 2, `duration 1s is undersized`, nil},
		{"", "aa --link rtt=1ms" + brief, 2, `duration 1s is undersized`, nil},
		{"", "rank felix felix --link rtt=1ms" + brief, 2, `duration 1s is undersized`, nil},
		{"", "run --trials 3 --allow-undersized" + brief, 0, `3 of 3 trials recorded`, map[string]int{"256": 3}},
		{"", "run --trials 3 --rate max --duration 2s", 0, `3 of 3 trials recorded`, map[string]int{"256": 3}},
		{"", "run --trials 3 --set payload=256,65536" + brief, 1, `(?s)left out payload=256: duration 1s.*; 3 left out`, map[string]int{"65536": 3}},
		{"4096:undersized", "run --trials 3 --set payload=4096,65536" + brief, 1, `left out payload=4096: `, map[string]int{"4096": 1, "65536": 3}},
	} {
		b := newBench(t, "FAKE="+tt.fake)
		b.want(tt.code, tt.says, append(strings.Fields(tt.args), "--session", "s", "--cooldown", "0", "--bin", executable(t))...)
		var got map[string]int
		if files, _ := filepath.Glob(filepath.Join(b.dir, "s", "*")); len(files) > 0 {
			got = b.outcomes()
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.args, diff)
		}
	}
}
