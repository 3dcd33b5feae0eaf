package calibrate

import (
	"context"
	"fmt"
	"math"
	"time"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/witness"
)

// witnessJob is an open loop, in which a stall delays every message that is due. It has just enough messages for a p99.9.
var witnessJob = witness.Job{Interval: 100 * time.Microsecond, Payload: 256, Warmup: 500, Messages: 10_000}

const (
	witnessPairs = 11
	witnessLevel = 0.9 // of the interval that decides; 9 of 11 pairs must then be on one side of the tolerance
)

// percentileRule says how one percentile is judged.
type percentileRule struct {
	metric runrecord.Metric
	// The bench may add the larger of these two.
	share float64 // of the witness's reading
	least time.Duration
	// ceiling is the highest reading of the witness that can clear the bench. A longer tail would hide the bench's own.
	ceiling time.Duration
}

var witnessed = []percentileRule{
	{runrecord.P50, 0.5, 50 * time.Microsecond, 500 * time.Microsecond},
	{runrecord.P99, 0.5, 200 * time.Microsecond, time.Millisecond},
	{runrecord.P999, 0.5, time.Millisecond, 2 * time.Millisecond},
}

// hearWitness compares the bench with the witness, and clears c.result.OK unless they agree.
func (c *calibration) hearWitness(ctx context.Context) error {
	var pairs []store.WitnessPair
	showProgress := func() { c.showStatus(fmt.Sprintf("an independent client, pair %d of %d", len(pairs)+1, witnessPairs)) }
	showProgress()
	for pair, err := range c.pairs(ctx) {
		if ctx.Err() != nil {
			return errInterrupted
		}
		if err != nil {
			return err
		}
		if pairs = append(pairs, pair); len(pairs) == witnessPairs {
			break
		}
		showProgress()
	}
	c.result.Witness = judgePairs(pairs)
	c.result.OK = c.result.Witness.Verdict == store.WitnessAgrees
	return nil
}

// judgePairs gives the worst verdict of any percentile.
func judgePairs(pairs []store.WitnessPair) *store.Witness {
	w := &store.Witness{Verdict: store.WitnessAgrees, MsgsPerSec: rateOf(witnessJob), Messages: witnessJob.Messages, Pairs: pairs}
	for _, rule := range witnessed {
		p := rule.judge(pairs)
		w.Percentiles = append(w.Percentiles, p)
		if w.Verdict == store.WitnessAgrees || p.Verdict == store.WitnessDisagrees {
			w.Verdict = p.Verdict
		}
	}
	return w
}

// judge decides by the pairs in which no other program was busy. Among these, an invalid trial counts against the bench.
func (r percentileRule) judge(pairs []store.WitnessPair) store.WitnessPercentile {
	var alone, added, deciding []float64
	for _, pair := range pairs {
		alone = append(alone, pair.Witness[r.metric])
		difference := math.MaxFloat64
		if ns, measured := pair.Bench[r.metric]; measured {
			difference = ns - pair.Witness[r.metric]
			added = append(added, difference)
		}
		if !pair.Noisy {
			deciding = append(deciding, difference)
		}
	}
	p := store.WitnessPercentile{Metric: r.metric, WitnessNs: stat.Median(alone), AddedNs: optional.Number(stat.Median(added))}
	p.ToleranceNs = max(r.share*p.WitnessNs, float64(r.least))
	_, interval, enough := stat.MedianInterval(deciding, witnessLevel)
	switch {
	case enough && interval.Low > p.ToleranceNs:
		p.Verdict = store.WitnessDisagrees
	case enough && interval.High <= p.ToleranceNs && p.WitnessNs <= float64(r.ceiling):
		p.Verdict = store.WitnessAgrees
	default:
		p.Verdict = store.WitnessTooNoisy
	}
	return p
}
