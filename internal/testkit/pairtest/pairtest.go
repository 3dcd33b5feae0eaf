// Package pairtest makes up the records of paired sessions, with known effects and noise, for the tests of what judges them.
package pairtest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"felix/internal/judge/pairing"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// There are two kinds of cases. By default a gate judges the delivered rate and the CPU per GB of a throughput case,
// and the p50 and the p99 of a latency case.
var (
	ThroughputCase = Resolved(workload.Case{Payload: 4096, Batch: 64})
	LatencyCase    = Resolved(workload.Case{Payload: 256, Batch: 1})
)

func Resolved(c workload.Case) runrecord.Case {
	c, err := c.Resolve()
	if err != nil {
		panic(err)
	}
	return runrecord.Case{Key: c.Key(), Case: c}
}

// Trial returns a valid record. All its metrics are worse than usual by d, in logarithms: rates are lower, times are
// higher.
func Trial(c runrecord.Case, arm string, d float64) *runrecord.Record {
	r := &runrecord.Record{Kind: "case", Case: c, Arm: &arm, Valid: true, SizeGrade: "sized"}
	r.Build = runrecord.Build{Optimized: true, Go: "go1.26.8", BinarySHA256: new("sha-" + arm), BenchDigest: new("bench")}
	r.Host.Fingerprint = "host"
	r.Counts.Delivered = 1 << 20
	r.Rates.DeliveredBytesPerSec = new(float64)
	r.Rates.DeliveredMsgsPerSec = new(float64)
	r.Latency.EndToEnd = &runrecord.Distribution{N: 1 << 20, P50Ns: new(int64), P90Ns: new(int64), P99Ns: new(int64), P999Ns: new(int64), MaxNs: new(int64)}
	r.Processes = []runrecord.Process{{UserNs: new(int64), SystemNs: new(int64(0))}}
	Set(r, d, d)
	return r
}

// Set sets the two gated metrics of a record, worse than usual by d1 and d2.
func Set(r *runrecord.Record, d1, d2 float64) {
	*r.Rates.DeliveredBytesPerSec = 400e6 * math.Exp(-d1)
	*r.Rates.DeliveredMsgsPerSec = 100e3 * math.Exp(-d1)
	*r.Processes[0].UserNs = int64(2e9 * math.Exp(d2))
	e := r.Latency.EndToEnd
	*e.P50Ns, *e.P90Ns, *e.P99Ns = int64(200e3*math.Exp(d1)), int64(400e3*math.Exp(d1)), int64(900e3*math.Exp(d2))
	*e.P999Ns, *e.MaxNs = int64(5e6*math.Exp(d2)), int64(20e6*math.Exp(d2))
}

func Spoil(r *runrecord.Record, reason string) { r.Valid, r.Reasons = false, append(r.Reasons, reason) }

func Disturb(r *runrecord.Record) {
	Spoil(r, "suspended: a process did not run for a while: pub for 1s")
}
func Lose(r *runrecord.Record) { Spoil(r, "subscriber 0.0: 50 of 1000 expected messages unaccounted") }

// Crash replaces r by the record of a trial that left no result.
func Crash(r *runrecord.Record) {
	const reason = "no result: signal: killed"
	*r = runrecord.Record{Arm: r.Arm, Kind: r.Kind, Case: r.Case, Error: new(reason + "\nlistening\nout of memory"), Reasons: []string{reason}}
}

// Simulated holds the pairs of a session in memory. Simulations reuse its records with new values.
type Simulated struct{ Cases []pairing.PairedCase }

// NewSimulated returns a session with the given number of pairs for each case, plus the discarded pair.
func NewSimulated(pairs int, cases ...runrecord.Case) *Simulated {
	g := &Simulated{}
	for i, c := range cases {
		paired := pairing.PairedCase{Name: c.Key, Case: c}
		if i > 0 && cases[0].Key == c.Key {
			paired.Name = fmt.Sprintf("%s #%d", c.Key, i)
		}
		for index := range pairs + 1 {
			paired.Pairs = append(paired.Pairs, pairing.Pair{
				Index: index, Discarded: index == 0, Base: Trial(c, pairing.Base, 0), Head: Trial(c, pairing.Head, 0),
			})
		}
		g.Cases = append(g.Cases, paired)
	}
	return g
}

// World describes the true effects in a simulation, as logarithms. Positive values are worse.
type World struct {
	SD      float64       // standard deviation of d, per pair
	Effect  [2][2]float64 // how much worse head is, by case and metric
	Drift   float64       // of all metrics, from the first trial to the last
	Second  float64       // penalty for running second in a pair
	Slow    [2]float64    // chance of a slow trial in base and head, for the first metric of the first case
	SlowBy  float64       // how much slower such a trial is
	Invalid [2]float64    // chance of a disturbed trial
	Faulty  [2]float64    // chance of a trial that loses messages
}

// Fill sets the values of all records. The arms run in the order that Orders returns.
func (g *Simulated) Fill(w *World, rng *rand.Rand, seed uint64) {
	noise := func() float64 { return rng.NormFloat64() * w.SD / math.Sqrt2 }
	for k := range g.Cases {
		c := &g.Cases[k]
		orders := pairing.Orders([]string{pairing.Base, pairing.Head}, len(c.Pairs), seed+uint64(k))
		for i := range c.Pairs {
			p := &c.Pairs[i]
			for place, arm := range orders[i] {
				at := w.Drift*float64(2*i+place)/float64(2*len(c.Pairs)) + w.Second*float64(place)
				r, side, d := p.Base, 0, [2]float64{at + noise(), at + noise()}
				if arm == pairing.Head {
					r, side = p.Head, 1
					d[0] += w.Effect[k][0]
					d[1] += w.Effect[k][1]
				}
				if k == 0 && w.Slow[side] > 0 && rng.Float64() < w.Slow[side] {
					d[0] += w.SlowBy
				}
				Set(r, d[0], d[1])
				r.Valid, r.Reasons = true, nil
				if x := rng.Float64(); x < w.Invalid[side] {
					Disturb(r)
				} else if x < w.Invalid[side]+w.Faulty[side] {
					Lose(r)
				}
			}
		}
	}
}

// Shifted returns a session of n pairs in which head is worse by d in all metrics. The noise is 2 %, and the same in every
// run.
func Shifted(n int, d float64, cases ...runrecord.Case) *Simulated {
	g := NewSimulated(n, cases...)
	w := World{SD: 0.02, Effect: [2][2]float64{{d, d}, {d, d}}}
	g.Fill(&w, rand.New(rand.NewPCG(1, 2)), 3)
	return g
}

// Each calls f for every pair except the discarded one.
func (g *Simulated) Each(f func(i int, p *pairing.Pair)) *Simulated {
	for k := range g.Cases {
		for i := range g.Cases[k].Pairs {
			if p := &g.Cases[k].Pairs[i]; !p.Discarded {
				f(i, p)
			}
		}
	}
	return g
}

// InSlices makes the pairs of g sliced ones, up to and without the pair alone. Without a rest, base and head keep the given
// shares of their rates. sd is the noise of the long slices of a pair.
func (g *Simulated) InSlices(base, head, sd float64, alone int, rng *rand.Rand) *Simulated {
	for _, p := range g.Cases[0].Pairs[:min(alone, len(g.Cases[0].Pairs))] {
		p.Base.Slices = &runrecord.Slices{LongRateShare: base * math.Exp(sd/math.Sqrt2*rng.NormFloat64())}
		p.Head.Slices = &runrecord.Slices{LongRateShare: head * math.Exp(sd/math.Sqrt2*rng.NormFloat64())}
	}
	return g
}

// One returns an effect on the delivered rate of the first case alone. Ratio is how much worse head is.
func One(ratio float64) [2][2]float64 { return [2][2]float64{{math.Log(ratio), 0}} }

// Session returns the records of a session: pairs of the arms for each case, with the discarded pair.
func Session(pairs int, arms []string, cases ...runrecord.Case) []*runrecord.Record {
	var out []*runrecord.Record
	at := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	for pair := range pairs + 1 {
		for _, c := range cases {
			for _, arm := range arms {
				r := Trial(c, arm, 0.001*float64(pair))
				at = at.Add(time.Second)
				r.StartedAt, r.Pair, r.Order, r.RunID = at, new(pair), new(len(out)), fmt.Sprint("run-", len(out))
				out = append(out, r)
			}
		}
	}
	return out
}

// Finds returns an edit that makes a trial invalid.
func Finds(code finding.Code) func(*runrecord.Record) {
	return func(r *runrecord.Record) { r.Invalidate(code.Reason("planted")) }
}

// MeasuredWith returns an edit that gives a trial n anomalies in its measured phase.
func MeasuredWith(kind runrecord.AnomalyKind, n int64) func(*runrecord.Record) {
	return casetest.Anomaly(runrecord.PhaseMeasurement, kind, n)
}
