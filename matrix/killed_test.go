//go:build unix

package main

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
)

// killsEvery is the number of trials after which a fake with kill-matrix kills its matrix. It is prime, so that the kills fall on
// every place in a pair.
const killsEvery = 7

// Every policy is killed again and again, and resumed each time. It then has the outcome of a session that nobody disturbed. No trial
// counts twice, and none of another pair lies between those of a pair.
func TestEveryPolicyIsKilledAndResumed(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	bin := func(b *bench, words string, more ...string) []string {
		return slices.Concat(strings.Fields(words), []string{"--bin", executable(b.t)}, more)
	}
	gated := func(b *bench, words, gateFile string) []string {
		return slices.Concat(strings.Fields(words), twoBinaries(b), []string{"--no-explain", "--gate", b.gateFile(gateFile)})
	}
	ofCommits := func(b *bench, words string) []string {
		_, flags := sweptRepo(b, "usual", "usual", "slow", "slow")
		return append(strings.Fields(words), flags...)
	}
	for _, tt := range []struct {
		name, fake string
		args       func(*bench) []string
		code       int
		says       string
		// The trials depend on the seed alone, so the same ones count as without the kills.
		sameTrials bool
	}{
		{"grid", "", func(b *bench) []string { return bin(b, "run --seed 1", "--grid", b.grid(4, 64, 128, 256)) }, 0, "12 of 12 trials recorded", true},
		{"investigation", "", func(b *bench) []string {
			return bin(b, "run", "--grid", b.file("g.yml", "why: a test\n"+shortSizes+"blocks: [{base: {payload: 64, system: nats}}]\ninvestigation: {suspects: [threads: {procs: 2}]}\n"))
		}, 0, "trials recorded", false},
		{"gate", "head:slow", func(b *bench) []string { return gated(b, "ab --seed 1", noLooks) }, 1, "FAIL", true},
		{"within", "", func(b *bench) []string { return gated(b, "ab --seed 1 --within 20%", oneCell+noLooks) }, 0, "PASS", true},
		{"fixed pairs", "", func(b *bench) []string { return bin(b, "aa --seed 1 --pairs 8", "--gate", b.gateFile(oneCell)) }, 0, "", true},
		{"ranking of levels", "", func(b *bench) []string {
			return bin(b, "rank redis --seed 1 --rate 1000 --set env.FAKE_LEVEL=crawl,timer,erratic")
		}, 0, "FAKE_LEVEL=crawl takes", true},
		{"ranking", "", func(b *bench) []string {
			return bin(b, "rank --seed 1 --rate 1000", b.server("slow", "slow"), b.server("fast", "fast"), b.server("usual", "usual"))
		}, 0, "fast", true},
		{"capacities", "", func(b *bench) []string {
			return bin(b, "rank --seed 1 --limit p99<5ms --budget 5m", b.server("slow", "slow"), b.server("fast", "fast"))
		}, 0, "fast", true},
		{"sweep", "", func(b *bench) []string { return ofCommits(b, "sweep usual0.. --seed 1 --commits 3") }, 1, "FAIL", true},
		{"bisection", "", func(b *bench) []string { return ofCommits(b, "bisect usual0") }, 0, `FOUND: \w+ slow2`, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			measure := func(fake string) (counted []string, kills int) {
				b, dir := newBench(t, "FAKE_AB=none "+tt.fake+fake), filepath.Join(t.TempDir(), "s")
				args := tt.args(b)
				code, stdout, stderr := b.call(append(args, "--cooldown", "0", "--session", dir)...)
				resume := []string{args[0], "--resume", dir}
				if i := slices.Index(args, "--build"); args[0] == "bisect" { // it builds on, and has not stored all words
					resume = append(resume, args[i:i+2]...)
				}
				for ; code < 0 && kills < 100; kills++ {
					code, stdout, stderr = b.call(resume...)
				}
				if wantMatch(t, stdout+stderr, tt.says); code != tt.code {
					t.Fatalf("exit code %d after %d kills, want %d:\n%s%s", code, kills, tt.code, stdout, stderr)
				}
				return b.countedTrials(dir), kills
			}
			counted, kills := measure(" all:kill-matrix")
			if kills == 0 || len(counted) < killsEvery {
				t.Fatalf("%d kills in %d trials", kills, len(counted))
			}
			if !tt.sameTrials {
				return
			}
			undisturbed, _ := measure("")
			if diff := cmp.Diff(undisturbed, counted); diff != "" {
				t.Errorf("the trials that count (-undisturbed +killed):\n%s", diff)
			}
		})
	}
}

// countedTrials names the trials that count in all sessions below dir, in their order. It fails the test if one counts twice, or if
// a pair is torn.
func (b *bench) countedTrials(dir string) (counted []string) {
	b.t.Helper()
	err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Base(file) != store.RecordsFile {
			return err
		}
		records, _ := b.records(filepath.Dir(file))
		x, err := gate.ReadExperiment(filepath.Dir(file))
		if err == nil {
			records = x.Counted(records)
		}
		var pairs []string
		for _, r := range records {
			pair := fmt.Sprint(strings.TrimPrefix(file, dir), " ", r.Case.Key, " trial ", *r.Trial)
			arm := optional.OrZero(r.Arm)
			if err == nil { // those of a sweep are named after commits, which differ between repositories
				arm = fmt.Sprint(slices.Index(x.ArmNames(), arm))
			}
			counted = append(counted, pair+" "+arm)
			if err == nil && !x.ByCapacity {
				pairs = append(pairs, pair)
			}
		}
		if runs := slices.Compact(pairs); len(slices.Compact(slices.Sorted(slices.Values(runs)))) != len(runs) {
			b.t.Errorf("a pair is torn: %q", runs)
		}
		return nil
	})
	if err != nil || len(slices.Compact(slices.Sorted(slices.Values(counted)))) != len(counted) {
		b.t.Errorf("%v, or a trial counts twice: %q", err, counted)
	}
	return counted
}
