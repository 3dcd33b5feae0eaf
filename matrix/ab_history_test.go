//go:build unix

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
)

// trialsByPayload counts the records of the session in dir.
func (b *bench) trialsByPayload(dir string) map[int]int {
	trials := map[int]int{}
	records, _ := b.records(dir)
	for _, r := range records {
		trials[r.Case.Payload]++
	}
	return trials
}

// Neither a regression nor an interruption keeps a case from its pairs.
func TestHistoryGateMeasuresEveryCase(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const pairs = 7
	b, dir := newBench(t, "FAKE_AB=head:crawl"), filepath.Join(t.TempDir(), "s")
	args := append([]string{"ab", "--gate", "history", "--grid", b.grid(1, 64, 128), "--cooldown", "0", "--no-report"}, twoBinaries(b)...)
	b.want(2, "same number of pairs", append(args, "--looks", "6,12")...)
	b.want(2, "fixed numbers of pairs", append(args, "--within", "2%")...)
	b.want(2, "budget 1ns: stopping", append(args, "--looks", fmt.Sprint(pairs), "--budget", "1ns", "--session", dir)...)
	// The verdict gives head as base times the paired change. A table of medians below it gave head a second figure.
	if printed := b.want(1, `^FAIL(?s:.*) 7 +`, "ab", "--resume", dir, "--no-report"); strings.Contains(printed, "p50 [95 %]") {
		t.Errorf("want only the table of the verdict:\n%s", printed)
	}
	if diff := cmp.Diff(map[int]int{64: 2 * (1 + pairs), 128: 2 * (1 + pairs)}, b.trialsByPayload(dir)); diff != "" {
		t.Errorf("trials, with those of the warm-up (-want +got):\n%s", diff)
	}
}
