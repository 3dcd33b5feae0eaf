package asking

import (
	"errors"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

func TestPausesOfOtherPublishers(t *testing.T) {
	type outcome struct {
		PausedNs int64
		Named    bool
		Blamed   bool
	}
	const ms, second = int64(time.Millisecond), int64(time.Second)
	const claimed = 8 * second
	for name, tt := range map[string]struct {
		slow, slowNs int64 // of 1000 messages, whose others take 94 us
		windowFullNs int64
		want         outcome
	}{
		"none of ours was held":       {},
		"a few were late":             {slow: 5, slowNs: 4 * ms},
		"one stall holds a good part": {slow: 100, slowNs: 101 * ms, want: outcome{claimed, true, false}},
		"our socket was full":         {windowFullNs: 2 * second, want: outcome{2 * second, true, false}},
		"all were held":               {slow: 1000, slowNs: 8 * ms, want: outcome{claimed, true, true}},
	} {
		h := hdrhistogram.New(1, 3600*second, 3)
		err := errors.Join(h.RecordValues(94_000, 1000-tt.slow), h.RecordValues(tt.slowNs, tt.slow))
		text, encodeErr := h.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
		if err = errors.Join(err, encodeErr); err != nil {
			t.Fatal(err)
		}
		r := &runrecord.Record{Rates: runrecord.Rates{WindowNs: 10 * second}, Counts: runrecord.Counts{Published: 1000, Delivered: 1000}}
		r.Case.Case = workload.Case{System: workload.SystemNATS, Load: workload.LoadOpen, Rate: 100, Fanout: 1, Batch: 1}
		r.Latency = runrecord.Latency{EndToEnd: &runrecord.Distribution{N: 1000, P50Ns: new(h.ValueAtQuantile(50)), HDR: new(string(text))}}
		r.Reported = []runrecord.ReportedNode{{Ns: 10 * second, PausedNs: claimed, SlowReader: "a client"}}
		r.Conns = []runrecord.Conn{{Role: "publisher", TCP: &runrecord.ConnTCP{RwndLimitedNs: tt.windowFullNs}}}
		r.Reported = WithOwnPauses(r.Reported, r)
		code := optional.OrZero(causes.Bottleneck(r, &causes.Observed{})).Code
		got := outcome{r.Reported[0].PausedNs, r.Reported[0].SlowReader != "", code == runrecord.BottleneckOtherClients}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
