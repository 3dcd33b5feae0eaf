//go:build unix

package main

import (
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

func TestABAccepts(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		fake string
		code int
		says string
	}{
		{"head:crawl", 0, `^PASS: .*which a waiver allows\n.*accepted: it checks more(?s:.*)worse, accepted`},
		{"head:crawl head:crash", 1, `^FAIL: .*crash`},
	} {
		b := newBench(t, "FAKE_AB="+tt.fake)
		args := append(strings.Fields("ab --cooldown 0 --sentinel 0 --no-report --no-explain"), "--gate", b.gateFile(noLooks), "--accept", "it checks more")
		b.want(tt.code, tt.says, append(args, twoBinaries(b)...)...)
	}
}

func TestAcceptIsRefused(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for args, says := range map[string]string{
		"ab main --accept=":                          "is empty",
		"ab --canary 20% --accept yes":               "cannot be used with",
		"ab --arm a: --arm b: --arm c: --accept yes": "cannot be used with",
	} {
		b.want(2, says, strings.Fields(args)...)
	}
}
