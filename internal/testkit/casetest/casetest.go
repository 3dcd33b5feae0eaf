// Package casetest makes records for the tests of cases and of their table.
package casetest

import (
	"fmt"
	"sync/atomic"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

func to[T any](v T) *T { return &v }

// runs numbers the runs, so that every record has its own run id.
var runs atomic.Int64

// Record returns a valid, quiet trial of a clean build that delivered so many MB/s.
func Record(c workload.Case, mbs float64, edits ...func(*runrecord.Record)) *runrecord.Record {
	c, err := c.Resolve()
	if err != nil {
		panic(err) // the case is the test's own
	}
	run := int(runs.Add(1))
	r := &runrecord.Record{
		Schema: runrecord.Schema, RunID: fmt.Sprintf("run-%d", run), SessionID: to("session"), Trial: to(run), Kind: "case",
		Case:  runrecord.Case{Key: c.Key(), Case: c, SendWindow: runsize.DefaultSendWindow, MaxDeliveries: workload.DefaultMaxDeliveries, Seed: uint64(run)},
		Build: runrecord.Build{Commit: to("4f2c1a9e77aa"), Dirty: to(false), TreeDigest: to("8d3e1f0a2b44"), BinarySHA256: to("bb1efcd132e7efa6"), Go: "go1.26.8", QuicGo: to("v0.65.0"), Optimized: true},
		Host:  runrecord.Host{Fingerprint: "8a4b77839907", Noise: &runrecord.Noise{Grade: "quiet"}},
		Valid: true, SizeGrade: string(runsize.GradeSized), Lossless: runrecord.LosslessYes,
		Env: map[string]string{},
	}
	r.Rates.DeliveredBytesPerSec = to(mbs * 1e6)
	r.Rates.DeliveredMsgsPerSec = to(mbs * 1e6 / float64(c.MessageBytes()))
	r.Counts.Delivered = 1000
	r.Processes = []runrecord.Process{{UserNs: to(int64(500 * c.MessageBytes())), SystemNs: to(int64(1000 * c.MessageBytes()))}}
	r.Latency = runrecord.Latency{Kind: c.LatencyKind(), EndToEnd: &runrecord.Distribution{N: 1000, P50Ns: to(int64(200_000)), P99Ns: to(int64(900_000))}}
	for _, edit := range edits {
		edit(r)
	}
	return r
}

// Latency returns a trial with an end-to-end p50 of so many us, and a p99 of four times that.
func Latency(c workload.Case, us float64, edits ...func(*runrecord.Record)) *runrecord.Record {
	return Record(c, 4, append([]func(*runrecord.Record){func(r *runrecord.Record) {
		r.SizeGrade = string(runsize.GradeNone)
		r.Latency.EndToEnd.P50Ns, r.Latency.EndToEnd.P99Ns = to(int64(us*1000)), to(int64(us*4000))
	}}, edits...)...)
}

// Invalid makes a record invalid, for the given reason.
func Invalid(reason string) func(*runrecord.Record) {
	return func(r *runrecord.Record) { r.Valid, r.Reasons = false, append(r.Reasons, reason) }
}

// Noise sets the noise grade of a record.
func Noise(grade string) func(*runrecord.Record) {
	return func(r *runrecord.Record) { r.Host.Noise = &runrecord.Noise{Grade: grade} }
}

// Flood is a throughput case.
var Flood = workload.Case{Payload: 4096, Batch: 64}

// Floods returns a trial of Flood for each rate in MB/s.
func Floods(mbs ...float64) []*runrecord.Record {
	var rs []*runrecord.Record
	for _, v := range mbs {
		rs = append(rs, Record(Flood, v))
	}
	return rs
}
