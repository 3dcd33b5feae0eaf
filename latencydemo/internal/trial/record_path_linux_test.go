package trial_test

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/quantity"
)

// conns compares the connections with their own time lines, and the two ends of each with one another.
func (w *witness) conns(c *claims) {
	r := w.r
	c.claim(len(r.Conns) == len(w.lines) && len(r.Conns) > 0, "%d connection ends, %d time lines", len(r.Conns), len(w.lines))
	byID := map[string]runrecord.Conn{}
	most := int64(0)
	for _, x := range r.Conns {
		byID[x.ID] = x
		most = max(most, x.BytesSent)
	}
	var sent, received int64 // payload and headers, from publishers and at subscribers
	worst := 0
	for _, x := range r.Conns {
		l, known := w.lines[x.ID]
		if !known || l.Marked == nil {
			c.claim(false, "connection %q has no time line", x.ID)
			continue
		}
		now, was := l.Final, l.Marked
		since := func(now, was uint64) int64 { return int64(now - was) }
		sincePtr := func(now, was *uint64) *int64 {
			if now == nil || was == nil {
				return nil
			}
			n := since(*now, *was)
			return &n
		}
		want := runrecord.Conn{
			ID: x.Process + "/" + now.ID, Process: x.Process, Role: now.Role, Local: now.Local, Remote: now.Remote, Peer: x.Peer, MTUBytes: now.MTUBytes,
			CwndBytes: now.CwndBytes, RTTMinNs: int64(now.RTTMin), RTTSmoothedNs: int64(now.RTTSmoothed), RTTLatestNs: int64(now.RTTLatest),
			PacketsSent: since(now.PacketsSent, was.PacketsSent), PacketsReceived: since(now.PacketsReceived, was.PacketsReceived), PacketsLost: since(now.PacketsLost, was.PacketsLost),
			LostBy: x.LostBy, LinkDropped: x.LinkDropped, BytesSent: since(now.BytesSent, was.BytesSent), BytesReceived: since(now.BytesReceived, was.BytesReceived),
			DatagramsSent: sincePtr(now.DatagramsSent, was.DatagramsSent), SendCalls: sincePtr(now.SendCalls, was.SendCalls), SendErrors: map[string]uint64{},
			SharedSocket: l.Socket.Shared, WriteBlockedNs: x.WriteBlockedNs, Busiest: x.BytesSent == most, Samples: len(l.Samples), CloseReason: now.CloseReason,
		}
		if was.PacketsLost > 0 && x.WarmupLosses != nil {
			want.WarmupLosses = &runrecord.WarmupLosses{Packets: since(was.PacketsLost, 0), OwnQueue: x.WarmupLosses.OwnQueue}
		}
		if x.WorstOf > 0 { // TestTrimmingKeepsTheWorstConnections checks which end that is
			want.WorstOf = sendersLike(r, &x)
			worst++
		}
		w.sending(c, &want, l)
		c.claim(reflect.DeepEqual(x, want), "connection %s, its time line says %s", asJSON(x), asJSON(want))
		c.claim(num(x.MTUBytes) >= 1200 && num(x.MTUBytes) <= 1452 && x.CwndBytes >= 2*1200 && x.RTTMinNs > 0 && x.RTTMinNs <= x.RTTLatestNs && x.RTTSmoothedNs > 0, "connection %s", asJSON(x))
		c.claim(num(x.SendCalls) > 0 && num(x.SendCalls) <= num(x.DatagramsSent) && num(x.DatagramsSent) <= float64(x.PacketsSent+64), "connection %s: %v send calls, %v datagrams, %d packets", x.ID, num(x.SendCalls), num(x.DatagramsSent), x.PacketsSent)
		w.otherEnd(c, x, byID)
		switch x.Role {
		case "publisher":
			sent += x.BytesSent
			// With several connections, the client counts all of them together.
			alone := w.plan.Case.TenantCount() == 1
			c.claim(alone && num(x.WriteBlockedNs) > 0 || !alone && x.WriteBlockedNs == nil, "publisher %s spent %v ns in writes", x.ID, num(x.WriteBlockedNs))
		case "subscriber":
			received += x.BytesReceived
			c.claim(x.WriteBlockedNs == nil, "subscriber %s writes", x.ID)
		case "broker":
			if x.Peer != nil && byID[*x.Peer].Role == "subscriber" {
				c.claim(num(x.WriteBlockedNs) > 0, "the broker spent %v ns in writes to %s", num(x.WriteBlockedNs), *x.Peer)
			}
		}
	}
	c.claim(worst == w.plan.Case.Probe.Hops(), "%d ends are the worst of their hop, want one for each of %d hops", worst, w.plan.Case.Probe.Hops())
	payload := int64(w.plan.Case.MessageBytes())
	c.claim(sent >= r.Counts.Published*payload && received >= r.Counts.Delivered*payload, "%d bytes sent by publishers, %d received by subscribers", sent, received)
}

// sending adds to want what the time line says about the send calls of a connection.
func (w *witness) sending(c *claims, want *runrecord.Conn, l transport.Timeline) {
	if l.Final.Sending == nil || l.Marked.Sending == nil {
		c.claim(false, "connection %s: no state of its send calls", want.ID)
		return
	}
	s := *l.Final.Sending
	s.Sub(*l.Marked.Sending)
	n := func(v float64) *int64 { n := int64(v); return &n }
	want.SendCallsNs, want.CongestionEvents = n(float64(s.CallsNs)), n(float64(s.CongestionEvents))
	want.RTTMeanNs, want.CwndMeanBytes = n(s.RTTSum/float64(s.Bytes)), n(s.CwndSum/float64(s.Bytes))
	rtt, cwnd, seconds := num(want.RTTMeanNs), num(want.CwndMeanBytes), float64(w.r.Rates.WindowNs)/1e9
	queued := float64(s.Bytes) / seconds * (rtt - float64(want.RTTMinNs)) / 1e9
	want.StandingQueueBytes = n(math.Round(max(0, queued)))

	c.claim((l.Final.Held != nil) == w.spec.Diagnose, "connection %s: held back by %+v", want.ID, l.Final.Held)
	if l.Final.Held != nil && l.Marked.Held != nil {
		h := l.Final.Held.Since(*l.Marked.Held)
		want.Held = &runrecord.Held{
			NothingToSendNs: int64(h.NothingToSend), CongestionNs: int64(h.Congestion), ConnCreditNs: int64(h.ConnCredit), StreamCreditNs: int64(h.StreamCredit),
			SocketNs: int64(h.Socket), WorkingNs: int64(h.Working), DataBlocked: int64(h.DataBlocked), StreamDataBlocked: int64(h.StreamDataBlocked), Timeouts: int64(h.Timeouts),
		}
		all := h.NothingToSend + h.Congestion + h.ConnCredit + h.StreamCredit + h.Socket + h.Working
		c.claim(all <= w.took && (all > 0 || want.Role != "publisher"), "connection %s: held back for %v of %v", want.ID, all, w.took)
	}

	c.claim(math.Abs(float64(s.Bytes)-float64(want.BytesSent)) <= 0.1*float64(want.BytesSent)+200_000, "connection %s: %d bytes in send calls, %d sent by QUIC", want.ID, s.Bytes, want.BytesSent)
	c.claim(num(want.SendCallsNs) >= 200*num(want.SendCalls) && num(want.SendCallsNs) <= float64(w.took), "connection %s: %v send calls took %v ns", want.ID, num(want.SendCalls), num(want.SendCallsNs))
	c.claim(rtt >= float64(want.RTTMinNs) && rtt < float64(w.took) && cwnd >= 2*1200 && cwnd <= 10_000*1452, "connection %s: rtt %v ns, cwnd %v", want.ID, rtt, cwnd)
	// A window becomes smaller only after a loss, and losses at the same time count as one event.
	c.claim((want.PacketsLost > 20) == (s.CongestionEvents > 0) || want.PacketsLost <= 20 && int64(s.CongestionEvents) <= 20, "connection %s: %d congestion events, %d packets lost", want.ID, s.CongestionEvents, want.PacketsLost)
}

func (w *witness) otherEnd(c *claims, x runrecord.Conn, byID map[string]runrecord.Conn) {
	if x.Peer == nil || x.LostBy == nil {
		c.claim(false, "connection %s has no other end", x.ID)
		return
	}
	o, known := byID[*x.Peer]
	linked := w.r.Link != nil // then each end sees the address of the link
	c.claim(known && o.Peer != nil && *o.Peer == x.ID && (o.Remote == x.Local) != linked && (o.Local == x.Remote) != linked, "connection %s is not the other end of %s", *x.Peer, x.ID)
	c.claim((x.Role == "broker" || x.Role == "relay") != (o.Role == "broker" || o.Role == "relay"), "%s %s at the other end of %s %s", o.Role, o.ID, x.Role, x.ID)
	lost := max(0, x.PacketsLost)
	by := x.LostBy
	if by.Kernel != nil {
		c.claim(num(by.Kernel)+num(by.OwnQueue)+num(by.Path) == float64(lost), "connection %s lost %d: %s", x.ID, lost, asJSON(by))
	} else {
		c.claim(w.r.UDP != nil && w.r.UDP.RcvbufErrors > 0 && o.SharedSocket && by.Path == nil && num(by.OwnQueue) >= 0, "connection %s lost %d: %s", x.ID, lost, asJSON(by))
	}
}

// sendersLike returns how many ends have the role of x, and peers of the same role.
func sendersLike(r *runrecord.Record, x *runrecord.Conn) (n int) {
	roles := map[string]string{}
	for _, c := range r.Conns {
		roles[c.ID] = c.Role
	}
	for _, c := range r.Conns {
		if c.Role == x.Role && c.Peer != nil && x.Peer != nil && roles[*c.Peer] == roles[*x.Peer] {
			n++
		}
	}
	return n
}

func (w *witness) checkpoints(c *claims) {
	r, b, cl := w.r, w.plan.Broker, w.plan.Client
	if w.plan.Case.Probe != workload.ProbeNone {
		c.claim(len(r.Checkpoints) == 0, "a relay has checkpoints")
		return
	}
	c.claim(len(r.Checkpoints) == 7, "%d checkpoints", len(r.Checkpoints))
	for i, x := range r.Checkpoints {
		want := runrecord.Checkpoint{Number: i + 1, HighWater: x.HighWater, HighWaterBytes: x.HighWaterBytes, ConnHighWaterBytes: x.ConnHighWaterBytes, BlockedNs: x.BlockedNs, Dropped: x.Dropped, Rejected: x.Rejected}
		n := func(v int) *int64 { n := int64(v); return &n }
		ingress := "backpressure"
		if !b.PubIngressWait {
			ingress = "drop/fail"
		}
		unit := ""
		switch i + 1 {
		case 1:
			want.Name, want.Policy, want.BoundBytes = "client admission", "wait", &cl.PublishInflightBytes
		case 2:
			want.Name, want.Policy, want.BoundItems, unit = "client queue", "wait", n(cl.PublishQueueDepth), "batches"
		case 3:
			want.Name, want.Policy, want.BoundBytes, want.ConnBoundBytes = "ingress admission", ingress, &b.PubInflightBytes, &b.PubConnInflight
		case 4:
			want.Name, want.Policy, want.BoundItems, unit = "publish queue", ingress, n(b.PubQueueDepth*b.PubWorkersPerConn), "publishes"
		case 5:
			want.Name, want.Policy, want.BoundItems, want.BoundBytes, unit = "subscriber queue", b.SubscriberQueuePolicy, n(b.SubscriberQueueCapacity), &b.SubscriberQueueMaxBytes, "batches"
		case 6:
			want.Name, want.Policy, want.BoundItems, want.BoundBytes, unit = "writer queue", b.SubscriberLanePolicy, n(b.SubscriberLaneDepth), &b.SubscriberEgressMax, "frames"
		case 7:
			want.Name, want.Policy, unit = "client subscription queue", cl.ClientSubQueuePolicy, "frames"
			if cl.ClientSubQueuePolicy != "block" {
				want.BoundItems = n(cl.ClientSubQueueCapacity)
			}
		}
		var bound []string
		if want.BoundItems != nil {
			bound = append(bound, fmt.Sprintf("%d %s", *want.BoundItems, unit))
		}
		if want.BoundBytes != nil {
			bound = append(bound, quantity.FormatSize(*want.BoundBytes))
		}
		if want.ConnBoundBytes != nil {
			bound = append(bound, quantity.FormatSize(*want.ConnBoundBytes)+" a connection")
		}
		if want.Bound = strings.Join(bound, ", "); want.Bound == "" {
			want.Bound = "QUIC flow control"
		}
		c.claim(reflect.DeepEqual(x, want), "checkpoint %s, want %s", asJSON(x), asJSON(want))
	}
	w.levels(c)
}

// levels checks how full the checkpoints were, how long publishes waited there, and what was dropped.
func (w *witness) levels(c *claims) {
	r := w.r
	batch := float64(w.plan.Case.Batch * w.plan.Case.MessageBytes())
	fanout, dropped, refused, rejected := float64(w.plan.Case.Fanout), [8]float64{}, countsOf(r.Counts.Refused), 0.0
	for _, x := range r.Checkpoints {
		if x.Number > 7 {
			return
		}
		client, ingress := x.Number <= 2, x.Number == 3 || x.Number == 4
		c.claim((x.Dropped == nil) == client && (x.Rejected == nil) != ingress && (x.BlockedNs == nil) == (x.Number == 7), "checkpoint %s", asJSON(x))
		dropped[x.Number] = num(x.Dropped)
		if ingress {
			rejected += num(x.Rejected)
		}
		c.claim((x.HighWater == nil) == (x.BoundItems == nil) && (x.HighWaterBytes == nil) == (x.BoundBytes == nil && x.Number != 7) || x.Number == 7, "checkpoint %s", asJSON(x))
		if x.BoundItems != nil {
			c.claim(num(x.HighWater) <= num(x.BoundItems), "checkpoint %d held %v of %d", x.Number, num(x.HighWater), *x.BoundItems)
		}
		if x.BoundBytes != nil {
			c.claim(num(x.HighWaterBytes) <= max(num(x.BoundBytes), 2*batch), "checkpoint %d held %v of %d bytes", x.Number, num(x.HighWaterBytes), *x.BoundBytes)
		}
		switch x.Number { // at least one batch was there
		case 1:
			c.claim(num(x.HighWaterBytes) >= batch, "checkpoint 1 held %v bytes", num(x.HighWaterBytes))
		case 2:
			c.claim(num(x.HighWater) >= 1 || w.plan.Case.Load != workload.LoadFlood, "checkpoint 2 held nothing in a flood")
		case 3:
			c.claim(num(x.ConnHighWaterBytes) >= batch && num(x.ConnHighWaterBytes) <= num(x.HighWaterBytes), "checkpoint 3 held %v bytes, %v of a connection", num(x.HighWaterBytes), num(x.ConnHighWaterBytes))
		}
	}
	d := r.Counts.Dropped
	c.claim((dropped[3]+dropped[4])*fanout == num(d.Ingress) && dropped[5] == num(d.Subscriber) && dropped[6] == num(d.Writer) && dropped[7] == num(d.Client), "checkpoints dropped %v, counts have %s", dropped, asJSON(d))
	c.claim(rejected == float64(refused), "checkpoints rejected %v messages, %d were refused", rejected, refused)
}

func (w *witness) wakeups(c *claims) {
	r := w.r
	batch, payload := float64(w.plan.Case.Batch), float64(w.plan.Case.MessageBytes())
	items, bytes := map[string]float64{}, map[string]float64{}
	for _, x := range r.Wakeups {
		if x.Count == 0 {
			c.claim(x.ItemsPerWakeup == nil && x.BytesPerWakeup == nil, "wake-ups %s", asJSON(x))
			continue
		}
		for _, h := range []struct {
			of   runrecord.Histogram
			mean *float64
		}{{x.ItemsHist, x.ItemsPerWakeup}, {x.BytesHist, x.BytesPerWakeup}} {
			var wakeups, least, most int64
			for _, bucket := range h.of {
				wakeups += bucket[1]
				least += bucket[0] * bucket[1]
				most += max(0, 2*bucket[0]-1) * bucket[1]
			}
			sum := num(h.mean) * float64(x.Count)
			c.claim(wakeups == x.Count && float64(least) <= sum+0.5 && float64(most) >= sum-0.5, "histogram of wake-ups %s", asJSON(x))
		}
		items[x.Place], bytes[x.Place] = num(x.ItemsPerWakeup)*float64(x.Count), num(x.BytesPerWakeup)*float64(x.Count)
		c.claim(num(x.BytesPerWakeup) >= 16*num(x.ItemsPerWakeup), "the smallest frame has 16 bytes: %s", asJSON(x))
	}
	published, delivered := float64(r.Counts.Published), float64(r.Counts.Delivered)
	at := func(place string, atLeast, leastBytes float64) {
		c.claim(items[place] >= atLeast-0.5 && bytes[place] >= leastBytes-0.5, "%s: %v items of %v bytes, want at least %v of %v", place, items[place], bytes[place], atLeast, leastBytes)
	}
	at("publish writer", published/batch, published*payload)
	// The last read of a slow subscriber may be missing, because it is counted when the next one begins.
	at("event reader", 1, delivered*payload-float64(len(r.Subscribers)*(64<<10)))
	at("socket read (subscriber)", 1, delivered*payload)
	if w.plan.Case.Probe == workload.ProbeNone {
		at("stream_read", published/batch, published*payload)
	} else {
		at("relay reader", published/batch, published*payload)
	}
	if w.plan.Case.Acks != workload.AcksNone {
		at("ack reader", published/batch, 16*published/batch)
	}
}

func (w *witness) stages(c *claims) {
	r, x := w.r, w.r.Traces
	if w.plan.Case.Probe != workload.ProbeNone || w.interrupt > 0 {
		return
	}
	if x == nil || r.Latency.EndToEnd == nil {
		c.claim(false, "nothing was traced, or measured")
		return
	}
	if every := w.spec.Sizes.TraceEvery; every > 0 {
		c.claim(x.Every == every && x.Messages == r.Counts.Published && x.Deliveries == r.Counts.Delivered, "traces %+v", *x)
	}
	c.claim(x.Every > 0 && x.Messages > 0 && x.Whole > 0 && x.Whole <= x.Deliveries, "traces %+v", *x)
	c.claim(x.Reconciled || slices.ContainsFunc(r.Warnings, func(text string) bool { return strings.HasPrefix(text, "stages: ") }), "traces are not reconciled, and no warning says why")
	names := []string{"client queue", "client write", "network in", "broker ingress", "broker queue", "broker write", "network out", "hand-over"}
	if w.plan.Case.Load == workload.LoadOpen {
		names = append([]string{"publish delay"}, names...)
	}
	var got []string
	mean := 0.0
	for _, s := range r.Stages {
		got = append(got, s.Name)
		mean += num(s.MeanNs)
		c.claim(s.N == x.Deliveries, "stage %s of %d deliveries, want %d", s.Name, s.N, x.Deliveries)
		if x.Deliveries >= 1000 {
			c.claim(num(s.P50Ns) >= 0 && num(s.P50Ns) <= num(s.P99Ns) && num(s.MeanNs) <= 2*num(s.P99Ns)+num(r.Latency.EndToEnd.MaxNs)/50, "stage %s", asJSON(s))
		}
	}
	c.claim(slices.Equal(got, names), "stages %q, want %q", got, names)
	c.claim(math.Abs(mean-num(x.MeanSumNs)) <= 10 && math.Abs(num(x.MeanSumNs)/num(x.MeanEndToEndNs)-1) < 0.05, "stages sum to %v, %+v", mean, *x)
	if x.Deliveries < 20 {
		return // too few for a median
	}
	c.claim(num(x.P50EndToEndNs) > 0 && num(x.P50EndToEndNs) <= num(r.Latency.EndToEnd.MaxNs), "traces %+v", *x)
}
