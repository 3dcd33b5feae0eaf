package main

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"felix/broker/service"
	"felix/client/endpoint"
	"felix/internal/small/felixenv"
)

// prepareConnLog returns how often to log the statistics of connections, or 0 for never. Only the variable asks for the
// log, because the bench puts conn_stats_ms into the settings file of every broker that it measures.
//
// quic-go shows blocked frames only to a tracer, so prepareConnLog turns on diagnose unless the user has set that.
func prepareConnLog(o *service.Options) time.Duration {
	from := o.Config["broker"]["conn_stats_ms"].From
	if from != "env "+felixenv.ConnStats || o.Broker.ConnStats == 0 {
		return 0
	}
	if transport := o.Config["transport"]; transport["diagnose"].From == "default" {
		o.Transport.Diagnose = true
		transport["diagnose"] = service.Origin{Value: true, From: from}
		o.Logger.Warn("counting blocked frames costs throughput; FELIX_DIAGNOSE=false omits them")
	}
	return time.Duration(o.Broker.ConnStats) * time.Millisecond
}

// logConns prints a line in each interval for each connection that has sent or received something, until s stops.
func logConns(s *service.Service, interval time.Duration, stderr io.Writer) {
	if interval == 0 {
		return
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var logged map[string]uint64 // packets, by connection
	for serving := true; serving; {
		select {
		case <-ticker.C:
		case <-s.Done():
			serving = false
		}
		packets := map[string]uint64{}
		for _, timeline := range s.Monitor().Finals() {
			c := &timeline.Final
			packets[c.ID] = c.PacketsSent + c.PacketsReceived
			if packets[c.ID] != logged[c.ID] {
				say(stderr, "%s", connText(c))
			}
		}
		logged = packets
	}
}

func connText(c *endpoint.ConnStats) string {
	mtu := "unknown"
	if c.MTUBytes != nil {
		mtu = strconv.Itoa(*c.MTUBytes) + "B"
	}
	if c.MTUIsLowerBound {
		mtu += "+"
	}
	text := fmt.Sprintf("conn=%s remote=%s mtu=%s cwnd=%dB rtt=%dus lost_packets=%d/%d tx=%dB rx=%dB",
		c.ID, c.Remote, mtu, c.CwndBytes, c.RTTSmoothed.Microseconds(), c.PacketsLost, c.PacketsSent, c.BytesSent, c.BytesReceived)
	if h := c.Held; h != nil {
		text += fmt.Sprintf(" tx_data_blocked=%d tx_stream_data_blocked=%d rx_data_blocked=%d rx_stream_data_blocked=%d",
			h.DataBlocked, h.StreamDataBlocked, h.PeerDataBlocked, h.PeerStreamDataBlocked)
	}
	return text
}
