// Package metrics exports a broker's statistics to Prometheus. It is a separate package so that other
// programs that embed a broker, such as the benchmark, do not depend on the Prometheus client.
package metrics

import (
	"net/http"

	"felix/broker"
	"felix/broker/service"
	"felix/internal/transport"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Handler returns the HTTP handler for /metrics, for use as service.Options.Metrics. Each handler has
// its own registry, so two brokers in one process do not mix their counters, and libraries cannot add
// metrics.
func Handler(s *service.Service) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		collector{s},
	)
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{})
}

// collector converts the broker's statistics to metrics on every scrape, so the broker itself does not
// depend on Prometheus.
//
// The number of time series is bounded. The labels policy, result, reason, role and checkpoint have few
// values, and the tenant label has one value per tenant with a stream. Addresses and stream names are
// never used as labels.
type collector struct{ s *service.Service }

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range allDescs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	st := c.s.Stats()
	collectBroker(ch, st)
	collectIngress(ch, st.Ingress)
	collectConns(ch, c.s.Monitor())
}

// metric describes one exported metric. It holds no value: values are sent on each scrape.
type metric struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

const (
	counter = prometheus.CounterValue
	gauge   = prometheus.GaugeValue
)

// allDescs holds the descriptor of every metric created by newMetric.
var allDescs []*prometheus.Desc

// newMetric declares a metric and registers its descriptor for Describe.
func newMetric(kind prometheus.ValueType, name, help string, labels ...string) metric {
	m := metric{prometheus.NewDesc(name, help, labels, nil), kind}
	allDescs = append(allDescs, m.desc)
	return m
}

func (m metric) send(ch chan<- prometheus.Metric, v float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(m.desc, m.kind, v, labels...)
}

// Metrics for subscriptions, publishes and connections.
//
// A checkpoint is a numbered place where messages can wait or be dropped. Each subscription has two:
// checkpoint 5 queues published messages, and checkpoint 6 queues frames for the writer. A delivery is
// one message for one subscription.
var (
	subscribeRequests = newMetric(counter, "felix_subscribe_requests_total", "Subscribe requests by result.", "result")
	subscribeBytes    = newMetric(counter, "felix_subscribe_bytes_total", "Payload bytes written to subscriptions.")
	subscribeDropped  = newMetric(counter, "felix_subscribe_dropped_total", "Deliveries dropped at checkpoint 5.", "policy")
	budgetDropped     = newMetric(counter, "felix_subscribe_budget_dropped_total",
		"The part of felix_subscribe_dropped_total that was dropped because subscriber_queue_max_bytes_total left the tenant no room.",
		"tenant")
	writerDropped = newMetric(counter, "felix_sub_queue_dropped_total", "Deliveries dropped at checkpoint 6.", "policy")
	subOpen       = newMetric(gauge, "felix_sub_open", "Live subscriptions.")
	subQueueLen   = newMetric(gauge, "felix_sub_queue_len", "Messages queued at checkpoint 5, over all subscriptions.")
	subQueueHeld  = newMetric(gauge, "felix_sub_queue_held_bytes", "Bytes held at checkpoint 5, over all subscriptions.")
	subLaneLen    = newMetric(gauge, "felix_sub_lane_queue_len", "Frames queued at checkpoint 6, over all subscriptions.")
	subEgressHeld = newMetric(gauge, "felix_sub_egress_held_bytes",
		"Bytes held between checkpoint 5 and the wire, over all subscriptions.")
	subHeld = newMetric(gauge, "felix_sub_held_bytes", "Bytes that count towards subscriber_queue_max_bytes_total.")

	publishRequests = newMetric(counter, "felix_publish_requests_total",
		"Published messages by result at ingress. Each message of a batch counts.", "result")
	publishBytes = newMetric(counter, "felix_publish_bytes_total", "Payload bytes received in publishes.")
	liveBatches  = newMetric(gauge, "felix_broker_live_batches", "Buffers of publishes in use outside the replay rings.")
	ringBytes    = newMetric(gauge, "felix_broker_ring_bytes", "Bytes that the replay rings keep alive.")

	connOpen     = newMetric(gauge, "felix_conn_open", "Open connections.", "role")
	connMTU      = newMetric(gauge, "felix_conn_mtu_bytes", "Packet size of the open connection with the smallest.", "role")
	connCwnd     = newMetric(gauge, "felix_conn_cwnd_bytes", "Congestion windows of the open connections, summed.", "role")
	connRTT      = newMetric(gauge, "felix_conn_rtt_seconds", "Smoothed round trip of the open connection with the longest.", "role")
	connSent     = newMetric(counter, "felix_conn_packets_sent", "Packets sent, ended connections included.", "role")
	connReceived = newMetric(counter, "felix_conn_packets_received", "Packets received, ended connections included.", "role")
	// A gauge, because it can fall: a packet declared lost may still arrive.
	connLost      = newMetric(gauge, "felix_conn_packets_lost", "Packets counted as lost, ended connections included.", "role")
	connBytesOut  = newMetric(counter, "felix_conn_bytes_sent", "Bytes sent, ended connections included.", "role")
	connBytesIn   = newMetric(counter, "felix_conn_bytes_received", "Bytes received, ended connections included.", "role")
	connSendCalls = newMetric(counter, "felix_conn_send_calls", "Successful send calls, ended connections included.", "role")
	connSendErrs  = newMetric(counter, "felix_conn_send_errors", "Send calls that failed, ended connections included.", "role")
)

// collectBroker sends the metrics for subscriptions, publish totals and the replay rings, which keep
// the newest messages of each stream.
func collectBroker(ch chan<- prometheus.Metric, st broker.Stats) {
	subscriptions := 0
	batchesOutsideRings := st.LiveBatches
	for _, stream := range st.Streams {
		subscriptions += stream.Subscriptions
		batchesOutsideRings -= int64(stream.RingBatches)
	}
	subOpen.send(ch, float64(subscriptions))
	// Stats counts the buffers first and the rings later. A batch that arrives in between is counted only in its ring,
	// so the difference can be negative.
	liveBatches.send(ch, float64(max(0, batchesOutsideRings)))
	ringBytes.send(ch, float64(st.RingBytes))

	var queuedMsgs uint64
	var queuedBytes, egressBytes int64
	var queuedFrames int
	for _, sub := range st.Subscriptions {
		queuedMsgs += sub.Queued
		queuedBytes += sub.QueuedBytes
		egressBytes += sub.EgressHeldBytes
		queuedFrames += sub.LaneQueueLen
	}
	subQueueLen.send(ch, float64(queuedMsgs))
	subQueueHeld.send(ch, float64(queuedBytes))
	subEgressHeld.send(ch, float64(egressBytes))
	subLaneLen.send(ch, float64(queuedFrames))
	subHeld.send(ch, float64(st.SubscriberHeld))

	for _, t := range st.Tenants {
		if t.BudgetDroppedMsgs > 0 { // no time series for tenants without drops
			budgetDropped.send(ch, float64(t.BudgetDroppedMsgs), t.Tenant)
		}
	}
	for _, checkpoint := range st.Checkpoints {
		switch checkpoint.Number { // collectIngress covers checkpoints 3 and 4
		case 5:
			subscribeDropped.send(ch, float64(checkpoint.Dropped), checkpoint.Policy)
		case 6:
			writerDropped.send(ch, float64(checkpoint.Dropped), checkpoint.Policy)
		}
	}
	checkpointWait.sendHistogram(ch, st.WriterBlocked, "6")

	publishRequests.send(ch, float64(st.Flow.AcceptedMsgs), "accepted")
	publishRequests.send(ch, float64(st.Flow.RejectedMsgs), "rejected")
	publishRequests.send(ch, float64(st.Flow.IngressDroppedMsgs), "dropped")
	publishBytes.send(ch, float64(st.Flow.BytesIn))
	subscribeRequests.send(ch, float64(st.SubscribesAccepted), "accepted")
	subscribeRequests.send(ch, float64(st.SubscribesRefused), "refused")
	subscribeBytes.send(ch, float64(st.Flow.BytesOut))
}

// collectConns sends the connection metrics. Their role label names the local side of the connection,
// and is always "broker" here.
func collectConns(ch chan<- prometheus.Metric, m *transport.Monitor) {
	type openConns struct {
		minMTU int     // 0 if unknown
		cwnd   int64   // sum of the congestion windows, in bytes
		maxRTT float64 // in seconds
	}
	byRole := map[string]openConns{}
	for _, conn := range m.Finals() {
		s := conn.Final
		if s.Closed { // Finals also returns recently closed connections
			continue
		}
		open := byRole[s.Role]
		if s.MTUBytes != nil && (open.minMTU == 0 || *s.MTUBytes < open.minMTU) {
			open.minMTU = *s.MTUBytes
		}
		open.cwnd += s.CwndBytes
		open.maxRTT = max(open.maxRTT, s.RTTSmoothed.Seconds())
		byRole[s.Role] = open
	}
	for role, open := range byRole {
		if open.minMTU > 0 {
			connMTU.send(ch, float64(open.minMTU), role)
		}
		connCwnd.send(ch, float64(open.cwnd), role)
		connRTT.send(ch, open.maxRTT, role)
	}
	for role, t := range m.Totals() {
		connOpen.send(ch, float64(t.Open), role)
		connSent.send(ch, float64(t.PacketsSent), role)
		connReceived.send(ch, float64(t.PacketsReceived), role)
		connLost.send(ch, float64(t.PacketsLost), role)
		connBytesOut.send(ch, float64(t.BytesSent), role)
		connBytesIn.send(ch, float64(t.BytesReceived), role)
		connSendCalls.send(ch, float64(t.SendCalls), role)
		connSendErrs.send(ch, float64(t.SendErrors), role)
	}
}
