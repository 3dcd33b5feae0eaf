//go:build unix

package run

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/record/store"
	_ "felix/internal/testkit/hermetic"
	"felix/matrix/internal/cmd"
)

// fakeSearch is a latencydemo whose search finds a rate for felix and nats, none for redis, and fails for the others.
const fakeSearch = `#!/bin/sh
echo "$*" >>calls
mkdir -p "${9%/*}" && mkdir "$9" || exit 2
result() { echo '{"schema":"` + store.CapacitySchema + `",'"$2}" >"$1/capacity.json"; }
case $3 in
felix|nats) result "$9" '"msgs_per_sec":9140,"low":9140,"high":9530,"trials":39' ;;
redis) result "$9" '"trials":9'; exit 1 ;;
*) exit 2 ;;
esac
`

// Each system is searched once. A search that was interrupted begins again, and one that has ended is kept.
func TestSearchCapacities(t *testing.T) {
	t.Chdir(t.TempDir())
	for file, text := range map[string]string{
		"s/latencydemo":                 fakeSearch,
		"s/capacity/nats/records.jsonl": "",
		"s/capacity/mqtt/capacity.json": `{"schema":"` + store.CapacitySchema + `","msgs_per_sec":700,"low":650,"trials":5}`,
	} {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	var stdout, stderr strings.Builder
	c := &cmd.Console{Stdout: &stdout, Stderr: &stderr, Live: cli.NewLive(&stderr)}
	o, err := parseRun([]string{"--grid", "ci-latency", "--set", "system=felix,nats,jetstream,mqtt,redis", "--capacity", "--session-dir", "s", "--dry-run"})
	if err != nil {
		t.Fatal(err)
	}
	r, err := prepareRun(c, o)
	if err != nil {
		t.Fatal(err)
	}
	r.x.Stop.Soft, r.x.Arms[0].Binary = t.Context(), "s/latencydemo"
	r.searchCapacities(&absolute.RunVerdict{})
	const want = `
Highest rate at which 99 % of the messages arrive within 5 ms
felix      9140 messages/s   95 % interval [9140, 9530], n=39 trials
mqtt       700 messages/s   95 % interval [650, ?], n=5 trials
nats       9140 messages/s   95 % interval [9140, 9530], n=39 trials
redis      at no rate, n=9 trials
`
	if stdout.String() != want || stderr.String() != "matrix: no capacity of jetstream: exit status 2\n" {
		t.Errorf("stdout:\n%sstderr:\n%swant:\n%s", &stdout, &stderr, want)
	}
	calls, err := os.ReadFile("calls")
	const first = "capacity --system felix --slo p99=5ms --budget 1m --session-dir s/capacity/felix\n"
	if err != nil || !strings.HasPrefix(string(calls), first) || strings.Count(string(calls), "\n") != 4 {
		t.Errorf("latencydemo got %q, %v", calls, err)
	}
}
