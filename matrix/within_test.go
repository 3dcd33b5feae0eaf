//go:build unix

package main

import (
	"strings"
	"syscall"
	"testing"

	"felix/internal/testkit/racetest"
)

// A session keeps its --within, so that it goes on to the same end when it is resumed.
func TestWithinIsResumed(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	args := strings.Fields("--no-report --within 20% --session s")
	args = append(args, "--gate", b.gateFile(oneCell+noLooks))
	b.stopped(syscall.SIGINT, append(args, twoBinaries(b)...)...)
	b.want(3, `^INCONCLUSIVE: .*the change is not yet known within 20 %\n(?s:.*) p50 .* 1  undecided`, "ab", "--resume", "s", "--no-report", "--budget", "1ns")
	printed := b.want(0, `^PASS: the median latency is .*\]\n(?s:.*) after 10 pairs`, "ab", "--resume", "s", "--no-report")
	if strings.Contains(printed, "by the noise so far") {
		t.Errorf("a forecast from fewer than 10 pairs:\n%s", printed)
	}
}

func TestWithinForecastsARange(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	args := append(strings.Fields("ab --cooldown 0 --sentinel 0 --no-report --within 0.4% --seed 1"), "--gate", b.gateFile(oneCell+noLooks))
	b.want(0, `takes \d+ to \d+ more pairs, or .+ to .+`, append(args, twoBinaries(b)...)...)
}

func TestWithinIsRefused(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for args, says := range map[string]string{
		"ab main --within 0":                          "want a share above 0",
		"ab main --within 2":                          "want a share above 0",
		"ab main --within=-2%":                        "want a share above 0",
		"ab main --within 2% --looks 12":              "with fixed numbers of pairs",
		"ab --arm a: --arm b: --arm c: --within 2%":   "with --arm",
		"rank nats redis --within 2% --trials 8":      "with --trials",
		"rank nats redis --within 2% --limit p99<5ms": "by capacity",
	} {
		b.want(2, says, strings.Fields(args)...)
	}
}
