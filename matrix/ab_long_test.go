//go:build unix

package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
)

// withLongCase has one short case, which may not end before its tenth pair, and the built-in long one.
const withLongCase = noLooks + oneCell + "early_look: 10\nlong: ci-long\n"

// longAndShortPairs counts the pairs of a session.
func (b *bench) longAndShortPairs(session string) (pairs [2]int) {
	records, _ := b.records(filepath.Join(b.dir, session))
	for _, r := range records {
		if *r.Arm == "head" && r.Growth != nil {
			pairs[0]++
		} else if *r.Arm == "head" {
			pairs[1]++
		}
	}
	return pairs
}

func TestABFailsALeakInTheLongCase(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:leak")
	args := slices.Concat([]string{"ab", "--cooldown=0", "--sentinel=0", "--no-report", "--gate", b.gateFile(withLongCase)}, twoBinaries(b))
	wantPairs := func(session string, long, short int) {
		t.Helper()
		if diff := cmp.Diff([2]int{long, short}, b.longAndShortPairs(session)); diff != "" {
			t.Errorf("%s: long and short pairs (-want +got):\n%s", session, diff)
		}
	}

	// A budget without room for the long case goes to the others, and gives no pass.
	b.want(3, `the long case had no pair, so stalls and drift are not judged`, append(args, "--session-dir=cut", "--budget=3m")...)
	wantPairs("cut", 0, 10)
	b.want(1, `FAIL`, "ab", "--resume", "cut", "--no-report")
	wantPairs("cut", 5, 10)

	printed := b.want(1, `^FAIL: the server's memory grows by 1.00 MB/min in head`, append(args, "--session-dir=first", "-v")...)
	wantPairs("first", 5, 1)
	repeat := repeatArgs(t, printed)
	b.want(1, `^FAIL: the server's memory grows`, append(repeat, "--session=second", "--no-report")...)
	wantPairs("second", 5, 0)

	b.gateFile(withLongCase + regexp.MustCompile(`waivers: \[.*?\]`).FindString(unwrapped(printed)))
	b.want(0, `nothing is proved, but the long case does not look worse`, append(repeat, "--session=waived", "--no-report")...)
	wantPairs("waived", 1, 0)
}

func TestLongCaseInThePlan(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	short := b.file("short.yml", "why: w\nsizes: {duration: 5s}\nblocks:\n  - base: {rate: 100}\n")
	for _, tt := range []struct {
		gate  string
		flags []string
		code  int
		want  string
	}{
		{withLongCase, nil, 0, `2  long  4m per pair`},
		{withLongCase, []string{"--grid", "ci-long"}, 0, `duration +about 4m`},
		{withLongCase, []string{"--pairs", "10"}, 0, `left out .* the long case, which needs two sides`},
		{withLongCase, []string{"--grid", "ci-long", "--canary", "20%"}, 2, `the long case needs two sides`},
		{"long: " + short, nil, 2, `want a duration of at least 25s`},
	} {
		b.want(tt.code, tt.want, append([]string{"aa", "--dry-run", "--bin", executable(t), "--gate", b.gateFile(tt.gate)}, tt.flags...)...)
	}
}
