package calibrate

import (
	"context"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
)

// us has p50, p99 and p99.9 in microseconds.
type us [3]float64

func (v us) ns() map[runrecord.Metric]float64 {
	return map[runrecord.Metric]float64{runrecord.P50: 1e3 * v[0], runrecord.P99: 1e3 * v[1], runrecord.P999: 1e3 * v[2]}
}

func pairOf(alone, bench us) store.WitnessPair {
	return store.WitnessPair{Witness: alone.ns(), Bench: bench.ns()}
}

var (
	quiet = us{40, 120, 400}
	sound = pairOf(quiet, us{36, 150, 520})
)

// replay yields the given pairs, and then sound ones.
func replay(pairs ...store.WitnessPair) func(context.Context) iter.Seq2[store.WitnessPair, error] {
	return func(context.Context) iter.Seq2[store.WitnessPair, error] {
		return func(yield func(store.WitnessPair, error) bool) {
			for _, pair := range slices.Concat(pairs, slices.Repeat([]store.WitnessPair{sound}, witnessPairs)) {
				if !yield(pair, nil) {
					return
				}
			}
		}
	}
}

func TestVerdictsOfTheWitness(t *testing.T) {
	const agrees, disagrees, tooNoisy = store.WitnessAgrees, store.WitnessDisagrees, store.WitnessTooNoisy
	tail := pairOf(quiet, us{40, 150, 3400})
	invalid := store.WitnessPair{Witness: quiet.ns(), Invalid: "3 messages unaccounted"}
	noisy := func(p store.WitnessPair) store.WitnessPair { p.Noisy = true; return p }
	for _, tt := range []struct {
		name    string
		pair    store.WitnessPair
		times   int
		verdict store.WitnessVerdict
		begins  string
	}{
		{"two outliers", tail, 2, agrees, "trusted"},
		{
			"a doubled p99", pairOf(us{40, 108, 400}, us{90, 227, 1300}), 11, agrees,
			"trusted     a p50 below 100 us or p99 below 238 us or p99.9 below 1800 us is largely the bench's\n",
		},
		{"as fast as the witness", pairOf(quiet, quiet), 11, agrees, "trusted     the bench adds nothing "},
		{"a tail in some pairs", tail, 5, tooNoisy, "TOO NOISY   cannot tell what the bench adds to p99.9:"},
		{"a tail in most pairs", tail, 9, disagrees, "NOT TRUSTED the bench adds 3000 us to a p99.9 of 400 us, and may add 1000 us, n=11 pairs"},
		{"a slow median", pairOf(quiet, us{140, 220, 500}), 11, disagrees, "NOT TRUSTED the bench adds 100 us to a p50 "},
		{"a slow p99 under a noisy p99.9", pairOf(us{40, 120, 4000}, us{40, 920, 4000}), 11, disagrees, "NOT TRUSTED the bench adds 800 us to a p99 "},
		{"the machine's tail hides the bench's", pairOf(us{40, 120, 4000}, us{40, 120, 4000}), 11, tooNoisy, "TOO NOISY"},
		{"a neighbour for a while", noisy(tail), 4, agrees, "trusted"},
		{"a neighbour convicts nobody", noisy(tail), 11, tooNoisy, "TOO NOISY"},
		{"a neighbour clears nobody", noisy(sound), 7, tooNoisy, "TOO NOISY"},
		{"invalid trials", invalid, 11, disagrees, "NOT TRUSTED 11 of 11 trials were invalid: 3 messages unaccounted"},
		{"invalid trials beside a neighbour", noisy(invalid), 11, tooNoisy, "TOO NOISY"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			pairs := replay(slices.Repeat([]store.WitnessPair{tt.pair}, tt.times)...)
			code, text, c, _ := calibrated(t, instruments{bench{highestRate: 70_000}.measure, pairs}, "-v")
			type outcome struct {
				Verdict                store.WitnessVerdict
				OK, Exit0, SaysTrusted bool
			}
			ok := tt.verdict == agrees
			got := outcome{c.Witness.Verdict, c.OK, code == exit.Valid, strings.Contains(text, "trusted")}
			if diff := cmp.Diff(outcome{tt.verdict, ok, ok, ok}, got); diff != "" || !strings.HasPrefix(text, tt.begins) {
				t.Errorf("want %q first:\n%s%s", tt.begins, text, diff)
			}
		})
	}
}

func TestInterruptedWitnessGivesNoVerdict(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := &calibration{instruments: instruments{pairs: pairsOf(witnessJob)}, live: cli.NewLive(io.Discard)}
	if err := c.hearWitness(ctx); err != errInterrupted || c.result.Witness != nil {
		t.Errorf("%v, %+v", err, c.result.Witness)
	}
}

// A busy machine may make a trial invalid, but the bench's driver must understand the small server.
func TestRealPair(t *testing.T) {
	racetest.HeavyButRaced(t)
	job := witnessJob
	job.Interval, job.Warmup, job.Messages = 5*time.Millisecond, 5, 40
	next, stop := iter.Pull2(pairsOf(job)(t.Context()))
	defer stop()
	pair, err, _ := next()
	if err != nil || pair.Witness[runrecord.P50] <= 0 || pair.Bench[runrecord.P50] <= 0 && !pair.Noisy {
		t.Errorf("%+v, %v", pair, err)
	}
}
