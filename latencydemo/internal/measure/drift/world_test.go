package drift_test

import (
	"cmp"
	"math"
	"math/rand/v2"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/drift"
)

const mb, us = 1e6, 1e3

// A shape is a figure at each second of a run.
type shape func(s float64) float64

func flat(value float64) shape { return func(float64) float64 { return value } }

// line rises by so much a minute, from one second until another.
func line(perMinute, from, until float64) shape {
	return func(s float64) float64 { return perMinute * (min(max(s, from), until) - from) / 60 }
}

func leak(perMinute float64) shape { return line(perMinute, 0, math.Inf(1)) }

func steps(perMinute, every, phase float64) shape {
	return func(s float64) float64 { return perMinute * every / 60 * math.Floor(s/every+phase) }
}

func sawtooth(height, period, phase float64) shape {
	return func(s float64) float64 { return height * math.Mod(s/period+phase, 1) }
}

// roughTeeth is a sawtooth whose teeth differ in their length and their troughs.
func roughTeeth(rng *rand.Rand, height, period, troughs float64) shape {
	var from, length, trough float64
	return func(s float64) float64 {
		if s >= from+length {
			from, length, trough = s, period*between(rng, 0.7, 1.3), troughs*rng.NormFloat64()
		}
		return trough + height*(s-from)/period
	}
}

// fill approaches a size, and has done about two thirds of that after the given time.
func fill(size, time float64) shape {
	return func(s float64) float64 { return size * (1 - math.Exp(-s/time)) }
}

func during(value, from, until float64) shape {
	return func(s float64) float64 {
		if from <= s && s < until {
			return value
		}
		return 0
	}
}

// wander is noise with the given deviation, which forgets its past in about 10 s.
func wander(rng *rand.Rand, deviation float64) shape {
	const memory = 0.9
	value := deviation * rng.NormFloat64()
	return func(float64) float64 {
		value = memory*value + deviation*math.Sqrt(1-memory*memory)*rng.NormFloat64()
		return value
	}
}

func sum(shapes ...shape) shape {
	return func(s float64) (total float64) {
		for _, f := range shapes {
			total += f(s)
		}
		return total
	}
}

func between(rng *rand.Rand, least, most float64) float64 { return least + (most-least)*rng.Float64() }

// world is a simulated run with one sample a second, or one every step seconds. A shape that is nil has a usual, flat value.
type world struct {
	workload.Case
	seconds, step float64 // 0 = five minutes, and 1

	memory, files, p50, cpu, delivered, unread shape
	hidden                                     shape // above 0 while the server is out of sight
	heaps                                      []drift.Heap
	others, speed                              shape

	restarts []float64 // seconds

	store                     drift.Store
	reported, unseen, untimed bool
}

func (w world) judge() (*runrecord.Growth, []runrecord.Drift) {
	c := &runrecord.Case{Case: w.Case}
	c.Payload, c.Batch, c.Fanout, c.Streams, c.Load = 256, 1, 1, 1, cmp.Or(c.Load, workload.LoadOpen)
	if c.Load == workload.LoadOpen {
		c.Rate = cmp.Or(c.Rate, 500)
	}
	seconds, step := cmp.Or(w.seconds, 300), cmp.Or(w.step, 1)
	ns := step * float64(time.Second)
	r := &drift.Run{Case: c, LoadEndNs: int64(seconds * float64(time.Second)), IntervalNs: int64(ns), Store: w.store, Reported: w.reported, Untimed: w.untimed}
	for s := step; s <= seconds; s += step {
		of := func(f shape, usual float64) float64 {
			if f == nil {
				return usual
			}
			return f(s - step/2)
		}
		at, messages := int64(s*float64(time.Second)), uint64(step*of(w.delivered, cmp.Or(c.Rate, 500)))
		r.Intervals = append(r.Intervals, measure.Interval{
			AtNs: at, Published: messages, Delivered: messages, P50Ns: new(int64(of(w.p50, 200*us))), BacklogBytes: int64(256 * of(w.unread, 0)),
		})
		sample := store.Sample{AtNs: at, Ns: int64(ns), CPUs: 4, OthersCPUNs: new(int64(ns * of(w.others, 0))), SpeedPerSec: new(int64(1e6 * of(w.speed, 1)))}
		if !w.unseen && of(w.hidden, 0) == 0 {
			files := of(w.files, 0)
			sample.ServerCPUNs, sample.ServerFileBytes = new(int64(ns*of(w.cpu, 0.1))), new(int64(files))
			sample.ServerRSSBytes = new(int64(of(w.memory, 50*mb) + files))
		}
		r.Samples = append(r.Samples, sample)
	}
	r.OfServer, r.Heaps = r.Samples, w.heaps
	for _, s := range w.restarts {
		r.Restarts = append(r.Restarts, causes.Span{From: int64(s * 1e9), To: int64((s + 1) * 1e9)})
	}
	r.Joined = func(first, end int) (joined measure.Interval) {
		var medians []float64
		for _, iv := range r.Intervals[first:end] {
			joined.Delivered, medians = joined.Delivered+iv.Delivered, append(medians, float64(*iv.P50Ns))
		}
		joined.P50Ns = new(int64(stat.Median(medians)))
		return joined
	}
	return drift.Judge(r)
}
