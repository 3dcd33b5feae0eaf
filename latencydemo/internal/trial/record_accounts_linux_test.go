package trial_test

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"felix/internal/machine/host"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/calm"
)

func (w *witness) identity(c *claims) {
	r, z := w.r, w.spec.Sizes
	id, err := uuid.Parse(r.RunID)
	c.claim(r.Schema == runrecord.Schema && err == nil && id.Version() == 7, "schema %q, run %q", r.Schema, r.RunID)
	c.claim(r.Method == runrecord.CurrentMethod, "method %d", r.Method)
	c.claim(!r.StartedAt.Before(w.began) && r.StartedAt.Before(w.began.Add(w.took)), "started at %v, the test at %v", r.StartedAt, w.began)
	c.claim(r.TimeZero.After(r.StartedAt) && r.TimeZero.Add(time.Duration(r.Rates.WindowNs)).Before(w.began.Add(w.took)),
		"t=0 at %v, started at %v", r.TimeZero, r.StartedAt)
	c.claim(time.Duration(r.DurationNs) <= w.took && float64(r.DurationNs) >= num(r.CostNs), "%v of the trial, %v by the test's clock", time.Duration(r.DurationNs), w.took)
	p := optional.OrZero(r.Phases)
	c.claim(p.StartNs+p.WarmupNs+p.WaitNs+p.MeasureNs+p.DrainNs+p.EndNs == r.DurationNs, "phases %+v of %d ns", p, r.DurationNs)
	c.claim(r.Kind == w.plan.Case.Kind(), "kind %q", r.Kind)

	want := runrecord.Case{Key: w.plan.Case.Key(), Case: w.plan.Case, SendWindow: 64 << 20, MaxDeliveries: workload.DefaultMaxDeliveries, IdleTimeoutNs: int64(z.IdleTimeout), Seed: z.Seed, Warmup: &z.Warmup}
	if w.plan.EndsBySize() {
		want.MaxDeliveries = 0
	}
	if z.Total > 0 {
		want.Total = &z.Total
	}
	if ns := int64(z.Duration); ns > 0 {
		want.DurationNs = &ns
	}
	if z.SendWindow > 0 {
		want.SendWindow = z.SendWindow
	}
	c.claim(reflect.DeepEqual(r.Case, want), "case %+v, want %+v", r.Case, want)
	c.claim(slices.Equal(r.Command, w.spec.Args) && r.Rerun == "latencydemo --payload 256 'a b'", "command %q, rerun %q", r.Command, r.Rerun)
	c.claim(r.Env["GOMEMLIMIT"] == "3GiB", "environment %v", r.Env)
	c.claim(reflect.DeepEqual(r.Build, w.build), "build %+v, want %+v", r.Build, w.build)
	c.claim(r.Bench == nil && r.BenchBuild == nil && r.SessionID == nil && r.Trial == nil && r.Arm == nil && r.Pair == nil && r.Order == nil, "a trial alone has a place in a session")

	var facts host.Info
	err = json.Unmarshal(r.Host.Facts, &facts)
	facts.GOMAXPROCS = w.facts.GOMAXPROCS // the case has changed the runner's
	c.claim(err == nil && reflect.DeepEqual(facts, w.facts) && r.Host.Fingerprint == facts.Fingerprint, "host %q: %s", r.Host.Fingerprint, r.Host.Facts)
}

func (w *witness) verdict(c *claims) {
	r := w.r
	c.claim(r.Valid == (len(r.Reasons) == 0), "valid %v, reasons %q", r.Valid, r.Reasons)
	c.claim(slices.Equal(r.Findings.Reasons().Texts(), r.Reasons) && slices.Equal(r.Findings.Warnings().Texts(), r.Warnings), "findings %q", r.Findings)
	hinted := map[finding.Code]bool{}
	for _, f := range r.Findings {
		row := f.Code.Info()
		c.claim(row.Code == f.Code && (f.Blame == row.Blame || r.Interrupted) && (hinted[f.Code] || f.Hint == row.Hint), "finding %#v", f)
		hinted[f.Code] = true
	}
	interrupted := w.interrupt > 0
	c.claim(r.Interrupted == interrupted && slices.Contains(r.Reasons, "interrupted") == interrupted, "interrupted %v, reasons %q", r.Interrupted, r.Reasons)
	if interrupted {
		c.claim(r.Error != nil && *r.Error == strings.Join(r.Reasons, "; "), "error %v of %q", r.Error, r.Reasons)
	} else {
		c.claim((r.Error == nil || strings.Contains(*r.Error, "suspended: ")) && len(calm.Reasons(r)) == 0, "error %v, reasons %q", r.Error, r.Reasons)
	}
	c.claim(slices.ContainsFunc(r.Warnings, func(text string) bool { return strings.Contains(text, w.warning) }), "warnings %q, want one with %q", r.Warnings, w.warning)
	c.claim(slices.Contains(r.Perturbed, "trace-every 1") == (w.spec.Sizes.TraceEvery == 1), "perturbed %q", r.Perturbed)
	c.claim(slices.Contains(r.Perturbed, "diagnose") == w.spec.Diagnose, "perturbed %q", r.Perturbed)
	c.claim(r.SizeGrade == string(w.grade), "size grade %q, want %q", r.SizeGrade, w.grade)
	c.claim(r.Lossless == w.plan.Lossless, "lossless %q", r.Lossless)
	var promise *runrecord.Promise
	if r.Probe == nil {
		promise = &runrecord.Promise{Ack: "received", SlowReader: "publishers wait", Batch: "one", TLS: true}
		if w.plan.Case.Acks == workload.AcksNone {
			promise.Ack = "none"
		}
		if w.plan.Lossless == runrecord.LosslessNo {
			promise.SlowReader = "dropped"
		}
	}
	c.claim(reflect.DeepEqual(r.Promise, promise), "promise %+v, want %+v", r.Promise, promise)
	c.claim(len(r.Files) == 0 && (r.Probe != nil) == (w.plan.Case.Probe != workload.ProbeNone), "files %v, probe %v", r.Files, r.Probe)
	if p := r.Probe; p != nil {
		c.claim(p.Name == "relay" && p.Transport == "quic" && p.Hops == 2 && !p.RTT && p.Unavailable["config.broker"] != "", "probe %+v", p)
		c.claim(p.Against == "" && p.Ratio == nil && p.Paired == nil, "a probe alone is held against %q", p.Against)
	}
}

func (w *witness) counts(c *claims) {
	n, f, fanout := w.r.Counts, w.r.Flow, int64(w.plan.Case.Fanout)
	refused, failed := countsOf(n.Refused), countsOf(n.Failed)
	if want := w.spec.Sizes.Total; want > 0 && w.interrupt == 0 {
		c.claim(n.Published == want, "%d messages published, want %d", n.Published, want)
	}
	taken := n.Published - refused - failed
	c.claim(n.Expected == taken*fanout && n.Expected > 0, "expected %d deliveries of %d messages to %d", n.Expected, taken, fanout)
	c.claim(n.Delivered+n.Lost == n.Expected, "expected %d, delivered %d, lost %d", n.Expected, n.Delivered, n.Lost)
	c.claim(n.Duplicate == 0 && n.Reordered == 0 && n.Foreign == 0 && n.Corrupt == 0 && n.LateWarmup == 0 && n.Unaccounted == 0, "odd messages: %+v", n)

	c.claim(f.Offered == n.Published && f.Delivered == n.Delivered, "flow %+v, counts %+v", f, n)
	if w.plan.Case.Probe != workload.ProbeNone {
		c.claim(num(f.Written) == float64(taken) && num(f.Received) == float64(taken) && num(f.Sent) == float64(n.Delivered), "flow of a relay %+v", f)
		c.claim(f.Accepted == nil && f.Published == nil && f.Queued == nil && n.Dropped == runrecord.Dropped{Client: n.Dropped.Client} && n.DiscardedOnClose == nil && num(n.Dropped.Client) == 0, "a relay has checkpoints: %+v", f)
		return
	}
	d := n.Dropped
	c.claim(num(d.Ingress)+num(d.Subscriber)+num(d.Writer)+num(d.Client)+num(n.DiscardedOnClose) == float64(n.Lost), "lost %d, dropped %s", n.Lost, asJSON(d))
	c.claim(num(f.Written) == float64(n.Published-failed) && num(f.Received) == num(f.Written), "flow %s", asJSON(f))
	c.claim((num(f.Received)-num(f.Accepted)-float64(refused))*float64(fanout) == num(d.Ingress) && num(f.Accepted) == num(f.Published), "flow %s, %v dropped at the ingress", asJSON(f), num(d.Ingress))
	c.claim(num(f.Published)*float64(fanout)-num(d.Subscriber) == num(f.Queued), "flow %s, %v dropped at the subscriber queue", asJSON(f), num(d.Subscriber))
	c.claim(num(f.Queued)-num(d.Writer)-num(n.DiscardedOnClose) == num(f.Sent), "flow %s, %v dropped at the writer", asJSON(f), num(d.Writer))
	c.claim(num(f.Sent)-num(d.Client) == float64(f.Delivered), "flow %s, %v dropped at the client", asJSON(f), num(d.Client))
}

func (w *witness) rates(c *claims) {
	r, x := w.r, w.r.Rates
	payload, seconds := float64(w.plan.Case.MessageBytes()), float64(x.WindowNs)/1e9
	taken := r.Counts.Published - countsOf(r.Counts.Refused) - countsOf(r.Counts.Failed)
	c.claim(x.WindowNs > 0 && float64(x.WindowNs) <= num(r.CostNs), "a window of %d ns in %v ns", x.WindowNs, num(r.CostNs))
	rated := seconds - float64(x.LateEndNs)/1e9
	c.claim(near(num(x.DeliveredMsgsPerSec)*rated, float64(r.Counts.Delivered)), "%v delivered/s over %v s, %d in all", num(x.DeliveredMsgsPerSec), rated, r.Counts.Delivered)
	c.claim(near(num(x.DeliveredBytesPerSec)*rated, payload*float64(r.Counts.Delivered)), "%v B/s delivered over %v s", num(x.DeliveredBytesPerSec), rated)
	// Publishing lasts as long as the window without its drain, or a little longer if the last ack came late.
	publishing := seconds * (1 - num(x.DrainShare))
	gaps := float64(taken) - float64(w.plan.Case.Batch*w.plan.Case.AllPublishers())
	c.claim(num(x.DrainShare) >= 0 && num(x.DrainShare) < 1 && math.Abs(num(x.PublishedMsgsPerSec)*publishing/gaps-1) < 0.5, "%v published/s over %v s, %v after the first", num(x.PublishedMsgsPerSec), publishing, gaps)
	c.claim(math.Abs(num(x.PublishedBytesPerSec)/num(x.PublishedMsgsPerSec)/payload-1) < 1e-6, "%v B/s and %v msg/s published", num(x.PublishedBytesPerSec), num(x.PublishedMsgsPerSec))
	c.claim(x.RunBytes == taken*int64(payload), "run of %d bytes in %d messages", x.RunBytes, taken)
	c.claim(x.PeakBacklogBytes > 0 && x.PeakBacklogBytes <= r.Counts.Published*int64(payload), "peak backlog %d of %d messages", x.PeakBacklogBytes, r.Counts.Published)
	c.claim(near(num(x.DeliveredGoodputShare)*float64(r.Counts.Expected), float64(r.Counts.Delivered)), "share %v", num(x.DeliveredGoodputShare))
	if w.plan.Case.Rate > 0 {
		c.claim(num(x.OfferedMsgsPerSec) == w.plan.Case.Rate, "offered %v/s", num(x.OfferedMsgsPerSec))
	} else {
		c.claim(x.OfferedMsgsPerSec == nil, "offered %v/s without a rate", num(x.OfferedMsgsPerSec))
	}

	// The bytes of the second half lie between two sums: that of the intervals inside it, and that of all intervals
	// that touch it.
	var within, touching float64
	busy := 0 // intervals with deliveries: in one or two, nobody can tell the halves apart
	for i, iv := range r.Intervals {
		if iv.DeliveredBytes > 0 {
			busy++
		}
		if iv.AtNs-r.IntervalNs >= x.WindowNs/2 {
			within += float64(iv.DeliveredBytes)
		}
		if iv.AtNs > x.WindowNs/2 || i == len(r.Intervals)-1 {
			touching += float64(iv.DeliveredBytes)
		}
	}
	half := num(x.LastHalfBytesPerSec) * seconds / 2
	c.claim(busy < 4 || half >= within*0.999-1 && half <= touching*1.001+1, "%v bytes in the last half, by the intervals %v to %v", half, within, touching)
	if w.steady {
		c.claim(num(x.SteadyBytesPerSec) > 0.2*num(x.DeliveredBytesPerSec) && num(x.SteadyBytesPerSec) < 5*num(x.DeliveredBytesPerSec), "steady %v B/s of %v B/s", num(x.SteadyBytesPerSec), num(x.DeliveredBytesPerSec))
	}

	stream := int64(w.plan.BrokerTransport().StreamRecvWindow)
	window := int64(w.plan.Case.TenantCount()*w.plan.Case.PubConns) * min(stream, w.plan.BrokerTransport().ConnRecvWindow)
	c.claim(x.SendWindowBytes == window, "send window %d, want %d", x.SendWindowBytes, window)
	c.claim(x.PubConnsUsed == w.plan.Case.TenantCount()*w.plan.Case.PubConns, "%d connections carried publishes", x.PubConnsUsed)
	switch batch := float64(w.plan.Case.Batch); {
	case w.plan.Case.Probe != workload.ProbeNone:
		c.claim(x.MessagesPerFrame == 0, "%v messages in a frame of a probe, which counts none", x.MessagesPerFrame)
	case batch > 1: // only the last batch of a publisher may be short
		c.claim(x.MessagesPerFrame > batch/2 && x.MessagesPerFrame <= batch, "%v messages in a frame, with batches of %v", x.MessagesPerFrame, batch)
	default:
		const mostJoined = 64
		c.claim(x.MessagesPerFrame >= 1 && x.MessagesPerFrame <= mostJoined, "%v single messages in a frame", x.MessagesPerFrame)
	}
	// The path holds at least the window of the publishers, that of the subscribers, and the buffer of every socket.
	least := float64(window)
	for _, s := range r.Config.Sockets {
		least += num(s.RecvBufferBytes)
	}
	c.claim(num(x.AbsorptionBytes) > least, "the path can hold %v bytes, want more than %v", num(x.AbsorptionBytes), least)
	if len(w.plan.Case.Slow) > 0 && r.Lossless == runrecord.LosslessNo {
		c.claim(num(x.DelayBoundNs) > 0 && r.Latency.EndToEnd != nil && num(r.Latency.EndToEnd.MaxNs) < num(x.DelayBoundNs)+5e9, "delay bound %v", num(x.DelayBoundNs))
	} else {
		c.claim(x.DelayBoundNs == nil, "a delay bound of %v without a pace", num(x.DelayBoundNs))
	}
	wire := float64(total(r.Conns, func(c runrecord.Conn) int64 { return c.BytesSent }))
	c.claim(num(x.WireBytesSent) == wire && near(num(x.WireBytesPerSec)*seconds, wire), "%v bytes on the wire, %v/s, by the connections %v", num(x.WireBytesSent), num(x.WireBytesPerSec), wire)
}

func (w *witness) latencies(c *claims) {
	l, whole, n := w.r.Latency, w.whole, w.r.Counts
	c.claim(l.Kind == w.plan.Case.LatencyKind() && l.Inflight == w.plan.Case.Inflight, "kind %q, %d in flight", l.Kind, l.Inflight)
	for _, x := range []struct {
		name     string
		d, whole *runrecord.Distribution
		n        int64
	}{
		{"end to end", l.EndToEnd, whole.EndToEnd, n.Delivered}, {"network", l.Network, whole.Network, n.Delivered},
		{"publish delay", l.PublishDelay, whole.PublishDelay, n.Published}, {"ack rtt", l.AckRTT, whole.AckRTT, w.acked()},
	} {
		d := x.d
		if d == nil {
			c.claim(x.n == 0, "%s: nothing of %d samples", x.name, x.n)
			continue
		}
		c.claim(d.N == x.n, "%s: %d samples, want %d", x.name, d.N, x.n)
		if x.whole == nil || x.whole.HDR == nil {
			c.claim(false, "%s: no histogram", x.name)
			continue
		}
		c.claim(d.HDR == nil && len(w.r.Trimmed) > 0 || d.HDR != nil && *d.HDR == *x.whole.HDR, "%s: its histogram is not that of its file", x.name)
		h := w.histograms[*x.whole.HDR]
		c.claim(d.N == h.N && alike(d.P50Ns, h.P50Ns) && alike(d.P90Ns, h.P90Ns) && alike(d.P99Ns, h.P99Ns) && alike(d.P999Ns, h.P999Ns) && alike(d.MaxNs, h.MaxNs),
			"%s: %s, its histogram says %s", x.name, asJSON(d), asJSON(h))
	}
	if l.EndToEnd != nil && l.Network != nil && l.PublishDelay != nil {
		// EndToEnd includes Network and PublishDelay.
		c.claim(num(l.EndToEnd.P50Ns) >= num(l.Network.P50Ns) && num(l.EndToEnd.MaxNs) >= num(l.PublishDelay.MaxNs), "latencies %s", asJSON(l))
		c.claim((num(l.PublishDelay.MaxNs) > 0) == (w.plan.Case.Load == workload.LoadOpen), "a publish delay of up to %v ns", num(l.PublishDelay.MaxNs))
	}
}

// alike reports whether two durations are equal to 1 %, or both null. Histograms are not more exact.
func alike(a, b *int64) bool {
	return a == nil && b == nil || math.Abs(num(a)-num(b)) <= 0.01*num(b)
}

// acked returns how many acks the broker sent: one for each message, or one for each batch.
func (w *witness) acked() int64 {
	taken := w.r.Counts.Published - countsOf(w.r.Counts.Refused) - countsOf(w.r.Counts.Failed)
	switch w.plan.Case.Acks {
	case workload.AcksPerMessage:
		return taken
	case workload.AcksPerBatch:
		return taken / int64(w.plan.Case.Batch)
	}
	return 0
}

func countsOf(byCause map[string]int64) (sum int64) {
	for _, n := range byCause {
		sum += n
	}
	return sum
}

func (w *witness) subscribers(c *claims) {
	r, n := w.r, w.r.Counts
	c.claim(len(r.Subscribers) == w.plan.Case.Subscribers(), "%d subscribers", len(r.Subscribers))
	for i, s := range r.Subscribers {
		stream := i / w.plan.Case.Fanout
		c.claim(s.ID == fmt.Sprintf("%d.%d", stream, i%w.plan.Case.Fanout) && s.Stream == stream, "subscriber %d is %s of stream %d", i, s.ID, s.Stream)
		c.claim(s.Delivered+s.Lost == s.Expected && s.Duplicate == 0 && s.Unaccounted == 0, "subscriber %s: %+v", s.ID, s)
		missing := total(s.Missing, func(m runrecord.Missing) int64 { return int64(m.LastSeq-m.FirstSeq) + 1 })
		c.claim(missing == s.Lost || missing < s.Lost && len(s.Missing) == 8, "subscriber %s lost %d, %d of them by name", s.ID, s.Lost, missing)
		for _, m := range s.Missing { // each stream has one publisher here, of the same number
			c.claim(m.Stream == s.Stream && m.Publisher == s.Stream, "subscriber %s misses %+v", s.ID, m)
		}
		if l := r.Latency.EndToEnd; l != nil && s.Delivered > 1000 {
			c.claim(num(s.P50Ns) > 0 && num(s.P50Ns) <= num(s.P99Ns) && num(s.P99Ns) <= num(l.MaxNs), "subscriber %s: p50 %v p99 %v", s.ID, num(s.P50Ns), num(s.P99Ns))
		}
	}
	add := func(of func(runrecord.Subscriber) int64) int64 { return total(r.Subscribers, of) }
	c.claim(add(func(s runrecord.Subscriber) int64 { return s.Expected }) == n.Expected && add(func(s runrecord.Subscriber) int64 { return s.Delivered }) == n.Delivered, "subscribers do not sum up to %+v", n)
	var drops []runrecord.Dropped
	for _, s := range r.Subscribers {
		drops = append(drops, s.Dropped)
	}
	w.dropsSumUp(c, "subscribers", drops)
}

func (w *witness) dropsSumUp(c *claims, who string, of []runrecord.Dropped) {
	at := func(d runrecord.Dropped) [4]*int64 { return [4]*int64{d.Ingress, d.Subscriber, d.Writer, d.Client} }
	for i, all := range at(w.r.Counts.Dropped) {
		if all == nil {
			continue // a relay has no such count; the method counts checks that
		}
		sum := 0.0
		for _, d := range of {
			sum += num(at(d)[i])
		}
		c.claim(sum == float64(*all), "%s: drops %v of %d at place %d", who, sum, *all, i)
	}
}

func (w *witness) tenants(c *claims) {
	r := w.r
	c.claim(len(r.Tenants) == len(w.plan.Case.Tenants), "%d tenants", len(r.Tenants))
	var drops []runrecord.Dropped
	for i, t := range r.Tenants {
		if i >= len(r.Subscribers) {
			return
		}
		want, s, seconds := w.plan.Case.Tenants[i], r.Subscribers[i], float64(r.Rates.WindowNs)/1e9 // one stream and one subscriber each
		drops = append(drops, t.Dropped)
		c.claim(t.Name == want.Name && t.RateMsgsPerSec == want.Rate, "tenant %+v", t)
		c.claim(t.Expected == s.Expected && t.Delivered == s.Delivered && t.Lost == s.Lost && t.Unaccounted == s.Unaccounted && t.Published == t.Expected, "tenant %+v, its subscriber %+v", t, s)
		c.claim(jsonOf(t.Dropped) == jsonOf(s.Dropped), "tenant %s dropped %s", t.Name, asJSON(t.Dropped))
		c.claim(num(t.P50Ns) == num(s.P50Ns) && (t.P99Ns == nil && s.P99Ns == nil || num(t.P99Ns) == num(s.P99Ns)), "tenant %s: p50 %v p99 %v", t.Name, num(t.P50Ns), num(t.P99Ns))
		c.claim(num(t.DeliveredMsgsPerSec)*seconds > 0.5*float64(t.Delivered) && near(num(t.DeliveredBytesPerSec)/num(t.DeliveredMsgsPerSec), float64(w.plan.Case.MessageBytes())), "tenant %s: %v msg/s, %v B/s", t.Name, num(t.DeliveredMsgsPerSec), num(t.DeliveredBytesPerSec))
		c.claim(num(t.PublishedMsgsPerSec)*seconds > 0.9*float64(t.Published), "tenant %s published %v/s, %d in all", t.Name, num(t.PublishedMsgsPerSec), t.Published)
	}
	if len(r.Tenants) > 0 {
		offered := total(r.Tenants, func(t runrecord.Tenant) int64 { return t.Offered })
		c.claim(offered == r.Counts.Published, "tenants offered %d messages, all together %d", offered, r.Counts.Published)
		w.dropsSumUp(c, "tenants", drops)
	}
}

func (w *witness) intervals(c *claims) {
	r, payload := w.r, int64(w.plan.Case.MessageBytes())
	c.claim(len(r.Intervals) > 0 && r.IntervalNs%int64(100*time.Millisecond) == 0, "%d intervals of %d ns", len(r.Intervals), r.IntervalNs)
	c.claim((r.IntervalNs > 0) == (len(r.Intervals) > 1), "%d intervals of %d ns", len(r.Intervals), r.IntervalNs)
	var sum runrecord.Interval
	for i, iv := range r.Intervals {
		if i > 0 && i < len(r.Intervals)-1 {
			c.claim(iv.AtNs-r.Intervals[i-1].AtNs == r.IntervalNs, "interval %d at %d ns", i, iv.AtNs)
		}
		sum.Published, sum.PublishedBytes = sum.Published+iv.Published, sum.PublishedBytes+iv.PublishedBytes
		sum.Delivered, sum.DeliveredBytes = sum.Delivered+iv.Delivered, sum.DeliveredBytes+iv.DeliveredBytes
		joined := slices.ContainsFunc(r.Trimmed, func(note string) bool { return strings.HasPrefix(note, "intervals joined") })
		if !joined { // a percentile needs 10 samples beyond it
			c.claim(iv.Delivered < 30 || iv.P50Ns != nil, "interval %d: no p50 of %d deliveries", i, iv.Delivered)
			c.claim(iv.Delivered < 1200 || iv.P99Ns != nil, "interval %d: no p99 of %d deliveries", i, iv.Delivered)
		}
		c.claim(iv.P50Ns == nil || *iv.P50Ns > 0, "interval %d: p50 0", i)
		const binWidth = 1.04
		highest := num(iv.MaxNs) * binWidth
		c.claim(iv.Delivered == 0 || highest > 0 && !(num(iv.P50Ns) > highest) && !(num(iv.P99Ns) > highest), "interval %d: max %v", i, num(iv.MaxNs))
		c.claim(iv.P99Ns == nil || *iv.P99Ns >= int64(num(iv.P50Ns)), "interval %d: p50 %v, p99 %v", i, num(iv.P50Ns), num(iv.P99Ns))
	}
	c.claim(sum.Published == r.Counts.Published && sum.PublishedBytes == sum.Published*payload, "intervals hold %+v, published were %d", sum, r.Counts.Published)
	c.claim(sum.Delivered == r.Counts.Delivered && sum.DeliveredBytes == sum.Delivered*payload, "intervals hold %+v, delivered were %d", sum, r.Counts.Delivered)
}
