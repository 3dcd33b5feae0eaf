package recorder_test

import (
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/validity"
)

// Acks and deliveries take 20 ms at best, so a window of 20 messages carries 1,000 a second.
func TestWindowThatBoundsTheRateIsNamed(t *testing.T) {
	receiving := driver.ClientWindow{Receiving: true, Messages: 20, Count: 1}
	sending := driver.ClientWindow{Bytes: 10_000, Count: 2}
	for _, tt := range []struct {
		why           string
		window        driver.ClientWindow
		rate, offered float64
		inflight      int
		noted         time.Duration
		named         bool
	}{
		{why: "deliveries", window: receiving, rate: 767, named: true},
		{why: "publishes", window: sending, rate: 767, named: true},
		{why: "a slow server fills the window", window: receiving, rate: 300},
		{why: "no limit", window: driver.ClientWindow{Count: 1}, rate: 767},
		{why: "the rate refutes the round trip", window: receiving, rate: 5000},
		{why: "the latency is that of a disk", window: receiving, rate: 767, noted: time.Millisecond},
		{why: "only the subscribers are far away", window: receiving, rate: 250, noted: 40 * time.Millisecond, named: true},
		{why: "the offered rate was delivered", window: receiving, rate: 767, offered: 770},
		{why: "the offered rate was published", window: sending, rate: 767, offered: 770},
		{why: "the offered rate was missed", window: sending, rate: 767, offered: 2000, named: true},
		{why: "a closed loop within the window", window: sending, rate: 767, inflight: 16},
		{why: "a closed loop beyond it", window: sending, rate: 767, inflight: 64, named: true},
	} {
		p, o := &runplan.Plan{}, observe.Observed{}
		p.Case = workload.Case{Load: workload.LoadSaturate, Payload: 1000, Publishers: 1, Fanout: 1, Batch: 1, Inflight: tt.inflight}
		if tt.inflight > 0 {
			p.Case.Load = workload.LoadClosed
		}
		tt.window.Setting = "publish_inflight_bytes"
		p.Description.Windows = runplan.WindowsUnder("--client-set", tt.window)
		o.Results.Subs = &role.Result{RoundTripNs: int64(tt.noted)}
		latencies := hist.New()
		latencies.RecordN(int64(time.Second), 100)
		latencies.Record(int64(20 * time.Millisecond))
		r := &runrecord.Record{Latency: runrecord.Latency{Network: &runrecord.Distribution{}}}
		r.Rates = runrecord.Rates{PublishedMsgsPerSec: &tt.rate, DeliveredMsgsPerSec: &tt.rate, OfferedMsgsPerSec: optional.NonZero(tt.offered)}
		r.Case.Case, r.Counts.Delivered, r.Rates.WindowNs = p.Case, 1, int64(time.Second)
		r.Counts.Published, r.Latency.EndToEnd = int64(tt.rate), &runrecord.Distribution{P50Ns: new(int64(time.Second))}
		recorder.RecordWindows(r, p, o, &measure.Merged{AckRTT: latencies, Network: latencies})
		r.Clock, r.Anomalies, o.MeasureStart = &runrecord.Clock{}, &runrecord.Anomalies{}, 1
		merged := &measure.Merged{Delivered: 1, EndToEnd: latencies, AckRTT: latencies, Network: latencies}
		p.Sizes.AllowUndersized = true
		evidence := recorder.Evidence{Measurement: recorder.Measurement{Merged: merged, ByClients: r.Counts}}
		v := validity.Judge(r, p, o, evidence)
		if f := v.Findings.First(finding.CodeWindowLimited); strings.Contains(f.Text, "try --client-set publish_inflight_bytes=") != tt.named {
			t.Errorf("%s: findings %v", tt.why, v.Findings)
		}
	}
}
