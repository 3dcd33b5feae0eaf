package metrics

import (
	"felix/internal/felix/transport"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics for the open connections. The role label names the local side of a connection, and is
// always "broker" here.
var (
	connOpen = newMetric(gauge, "felix_conn_open",
		"Open connections.", "role")
	connMTU = newMetric(gauge, "felix_conn_mtu_bytes",
		"Smallest packet size among the open connections of which it is known.", "role")
	connCwnd = newMetric(gauge, "felix_conn_cwnd_bytes",
		"Congestion windows of the open connections, summed.", "role")
	connRTT = newMetric(gauge, "felix_conn_rtt_seconds",
		"Longest smoothed round-trip time among the open connections.", "role")
)

// Totals over all connections since the broker started.
var (
	connPacketsSent = newMetric(counter, "felix_conn_packets_sent",
		"Packets sent, ended connections included.", "role")
	connPacketsReceived = newMetric(counter, "felix_conn_packets_received",
		"Packets received, ended connections included.", "role")
	// A gauge, because it can fall: a packet declared lost may still arrive.
	connPacketsLost = newMetric(gauge, "felix_conn_packets_lost",
		"Packets counted as lost, ended connections included.", "role")
	connBytesSent = newMetric(counter, "felix_conn_bytes_sent",
		"Bytes sent, ended connections included.", "role")
	connBytesReceived = newMetric(counter, "felix_conn_bytes_received",
		"Bytes received, ended connections included.", "role")
	connSendCalls = newMetric(counter, "felix_conn_send_calls",
		"Successful send calls, ended connections included.", "role")
	connSendErrors = newMetric(counter, "felix_conn_send_errors",
		"Send calls that failed, ended connections included.", "role")
)

// collectConns sends the connection metrics.
func collectConns(ch chan<- prometheus.Metric, m *transport.Monitor) {
	for role, open := range openConnsByRole(m) {
		if open.minMTU > 0 {
			connMTU.send(ch, float64(open.minMTU), role)
		}
		connCwnd.send(ch, float64(open.cwnd), role)
		connRTT.send(ch, open.maxRTT, role)
	}
	for role, t := range m.Totals() {
		connOpen.send(ch, float64(t.Open), role)
		connPacketsSent.send(ch, float64(t.PacketsSent), role)
		connPacketsReceived.send(ch, float64(t.PacketsReceived), role)
		connPacketsLost.send(ch, float64(t.PacketsLost), role)
		connBytesSent.send(ch, float64(t.BytesSent), role)
		connBytesReceived.send(ch, float64(t.BytesReceived), role)
		connSendCalls.send(ch, float64(t.SendCalls), role)
		connSendErrors.send(ch, float64(t.SendErrors), role)
	}
}

// openConns summarises a set of open connections.
type openConns struct {
	minMTU int     // 0 if unknown
	cwnd   int64   // sum of the congestion windows, in bytes
	maxRTT float64 // in seconds
}

// openConnsByRole summarises the open connections that m monitors.
func openConnsByRole(m *transport.Monitor) map[string]openConns {
	byRole := map[string]openConns{}
	for _, timeline := range m.Finals() {
		conn := timeline.Final
		if conn.Closed { // Finals also returns recently closed connections
			continue
		}
		open := byRole[conn.Role]
		open.add(conn)
		byRole[conn.Role] = open
	}
	return byRole
}

// add includes one more connection in the summary.
func (o *openConns) add(conn transport.ConnStats) {
	if conn.MTUBytes != nil && !conn.MTUIsLowerBound {
		if mtu := *conn.MTUBytes; o.minMTU == 0 || mtu < o.minMTU {
			o.minMTU = mtu
		}
	}
	o.cwnd += conn.CwndBytes
	o.maxRTT = max(o.maxRTT, conn.RTTSmoothed.Seconds())
}
