package systemtest

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// plannedCut is one of a schedule.
type plannedCut struct {
	kind   cutKind
	length time.Duration

	from, to time.Time // when it began, and when messages had flowed again for a while
}

// drawCuts returns one of each kind. A silence is an outage only beyond the idle timeout.
func drawCuts(seed uint64) []plannedCut {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(least, most time.Duration) time.Duration {
		return least + time.Duration(random.Int64N(int64(most-least)))
	}
	const idle = workload.DefaultIdleTimeout
	cuts := []plannedCut{
		{kind: resets, length: between(time.Second, 3*time.Second)},
		{kind: silent, length: between(idle+time.Second, 2*idle)},
		{kind: forgets, length: between(time.Second, 2*idle)},
	}
	random.Shuffle(len(cuts), func(i, j int) { cuts[i], cuts[j] = cuts[j], cuts[i] })
	return cuts
}

// OutlastsCuts runs c through a proxy that resets its connections, stays silent and forgets them, by a seeded schedule. The record
// must have these outages, each as long as the gap that the proxy has seen in the deliveries. The server at addr has no TLS. keeps
// says that it holds the messages of a subscriber that is away.
func OutlastsCuts(t *testing.T, addr string, c workload.Case, keeps bool, seed uint64) {
	t.Helper()
	const tolerance, between = 500 * time.Millisecond, 3 * time.Second
	proxy, cuts := startCuttingProxy(t, addr, &c), drawCuts(seed)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	c.Rate, c.Topology, c.SystemSet = 200, workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet)
	made := 0
	r, err := trialtest.Try(ctx, c, func(s *runplan.Spec) {
		s.External = &runplan.External{Addr: proxy.Addr().String(), Stream: runplan.OwnStream}
		s.Sizes.Total, s.Sizes.Duration, s.Sizes.IdleTimeout = 0, 3*time.Minute, 0
		s.Progress = func(runplan.Progress) {
			if made > len(cuts) || !proxy.flowsFor(between, tolerance) {
				return
			}
			if made > 0 {
				cuts[made-1].to = time.Now()
			}
			if made++; made > len(cuts) {
				interrupt()
				return
			}
			cuts[made-1].from = time.Now()
			proxy.cut(cuts[made-1].kind, cuts[made-1].length)
		}
	})
	if err != nil || r.Outages == nil || r.Outages.Count != len(cuts) {
		t.Fatalf("want the outages %+v: error %v, record %+v, outages %+v", cuts, err, optional.OrZero(r).Reasons, optional.OrZero(r).Outages)
	}
	for i, cut := range cuts {
		o, gap := r.Outages.First[i], proxy.gapAfter(cut.from, cut.to, tolerance)
		t.Logf("the proxy %s for %.2f s, and sees a gap of %.2f s; the outage has %.2f s, %d lost, %d in doubt, the error %q and the timeout %q",
			cut.kind, cut.length.Seconds(), gap.Seconds(), time.Duration(o.Ns).Seconds(), optional.OrZero(o.Lost), o.InDoubt, o.Error, o.ClientTimeout)
		if diff := cmp.Diff(cut.wants(), cut.finds(o, gap, tolerance)); diff != "" {
			t.Errorf("outage %d (-want +got):\n%s", i, diff)
		}
	}
	type result struct {
		Restarts         int
		Unexplained      int64
		Flawed, SlowRest bool
	}
	got := result{
		Restarts: r.Outages.Restarts, Unexplained: r.Counts.Lost - r.Outages.Lost,
		Flawed:   r.Has(finding.CodeDoubled, finding.CodeUnexpected, finding.CodeNotRecovered),
		SlowRest: optional.OrZero(optional.OrZero(r.Outages.Rest.Latency).MaxNs) > int64(time.Second),
	}
	if keeps {
		got.Unexplained = r.Counts.Missing()
	}
	if diff := cmp.Diff(result{}, got); diff != "" {
		t.Errorf("reasons %q, outages %+v (-want +got):\n%s", r.Reasons, r.Outages, diff)
	}
}

// cutResult is what an outage must tell of a cut.
type cutResult struct {
	AsLongAsTheGap, CutOff bool
	LostToSilence          int64
	HidesOurWait           bool // the gap is far longer than the cut, and the line names no timeout
}

func (c plannedCut) wants() cutResult {
	return cutResult{AsLongAsTheGap: true, CutOff: c.kind != silent}
}

func (c plannedCut) finds(o runrecord.Outage, gap, tolerance time.Duration) cutResult {
	const comingBack = 2 * time.Second
	got := cutResult{
		AsLongAsTheGap: o.Ended && (time.Duration(o.Ns)-gap).Abs() <= tolerance, CutOff: o.Publishers || o.Subscribers,
		HidesOurWait: gap > c.length+comingBack && o.ClientTimeout == "",
	}
	if c.kind == silent {
		got.LostToSilence = optional.OrZero(o.Lost) + o.InDoubt
	} else if o.ClientTimeout != "" { // a library that replaces its connections by itself tells no more
		got.CutOff = true
	}
	return got
}
