package recorder

import (
	"math"
	"testing"

	"felix/internal/machine/meters"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// 1000 messages of 1 kB are stored from second 1 to 5, and two subscribers read them from second 6 to 8.
func TestConsumingCountsOnlyTheReading(t *testing.T) {
	const second = int64(1e9)
	nan := math.NaN()
	for _, tt := range []struct {
		why                  string
		early                int64
		cpuMs                []int64 // in each second from the first
		bytesPerSec, cpuEach float64
	}{
		{"neither the fill nor the rest counts", 0, []int64{900, 900, 900, 900, 900, 50, 100, 200, 70}, 1e6, 300e3},
		{"early deliveries are left out", 400, []int64{900, 900, 900, 900, 900, 50, 100, 300}, 0.8e6, 500e3},
		{"a pause that has not held", 1500, nil, 0.25e6, nan},
		{"a gap in the samples", 0, []int64{900, 900, 900, 900, 900, 50, meters.Unknown, 200}, 1e6, nan},
		{"samples that end too soon", 0, []int64{900, 900, 900, 900, 900, 50, 100}, 1e6, nan},
	} {
		c := workload.Case{Payload: 1000, Fanout: 2, Backlog: 1e6, Acks: workload.AcksPerMessage}
		j := &job{Plan: &runplan.Plan{Spec: runplan.Spec{Case: c}}}
		j.Fill, j.Facts.MemoryBytes = control.Fill{From: second, To: 5 * second}, new(uint64(8e9))
		j.Results.Subs = &role.Result{
			Resumption: role.Resumption{At: 6 * second, FirstAt: 6*second + 7, Deliveries: tt.early, Bytes: tt.early * 1000},
		}
		for i, ms := range tt.cpuMs {
			reading := meters.NewReading(int64(i)*second, int64(i+1)*second)
			reading.ServerCPUNs = max(ms*1e6, meters.Unknown)
			j.Readings = append(j.Readings, reading)
		}
		j.Merged = &measure.Merged{Delivered: 2000, DeliveredBytes: 2e6, Window: measure.Window{LastDeliveryAt: 8 * second}, Rates: runrecord.Rates{RunBytes: 1e6}}
		r := &runrecord.Record{Case: runrecord.Case{Case: c}, Backlog: j.backlog()}

		cpu, read := runrecord.ServerCPUPerMessage.Value(r), r.BacklogRead()
		known := !math.IsNaN(tt.cpuEach)
		if rate := runrecord.DrainBytesPerSec.Value(r); rate != tt.bytesPerSec || optional.OrZero(read.FirstMessageNs) != 7 {
			t.Errorf("%s: %v B/s, read %+v", tt.why, rate, read)
		}
		if known && cpu != tt.cpuEach || math.IsNaN(cpu) == known || (read.CacheBytes != nil) != known {
			t.Errorf("%s: %v ns of CPU for a message, want %v; cache %v", tt.why, cpu, tt.cpuEach, read.CacheBytes)
		}
		if !known && !runrecord.ServerCPUPerMessage.Unobtainable(r) {
			t.Errorf("%s: a gate would wait for the CPU time", tt.why)
		}
	}
}
