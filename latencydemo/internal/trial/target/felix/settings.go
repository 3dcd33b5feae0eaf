package felix

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"felix/broker/service"
	"felix/client"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// This file converts the resolved settings of a Plan to the configurations that the Felix client
// and the QUIC transport expect.

// clientConfig returns the Felix client configuration for role, which is "publisher" or
// "subscriber". The caller fills in the tenant and the token.
func clientConfig(
	p *runplan.Plan, a *role.Access, role string, monitor *transport.Monitor, trace client.Trace,
) (client.Config, error) {
	tlsConf, err := a.QUICTLS(a.Addr)
	if err != nil {
		return client.Config{}, err
	}
	cfg := client.Config{
		Addr:                  a.Addr,
		TLS:                   tlsConf,
		PublishConnPool:       max(1, p.Client.PublishConnPool/p.Case.PublisherPools()),
		PublishStreamsPerConn: p.Client.PublishStreamsPerConn,
		PublishQueueDepth:     p.Client.PublishQueueDepth,
		PublishInflightBytes:  p.Client.PublishInflightBytes,
		EventConnPool:         p.Client.EventConnPool,
		SubQueueCapacity:      p.Client.ClientSubQueueCapacity,
		AckTimeout:            time.Duration(p.Client.AckTimeout) * time.Millisecond,
		MaxFrameBytes:         p.Client.MaxFrameBytes,
		Transport:             TransportConfig(p.Transport, role, monitor),
		Trace:                 trace,
		Logger:                slog.New(slog.DiscardHandler), // the trial counts and reports every loss itself
	}
	cfg.Transport.ListenPacket = optional.OrZero(p.SimulatedMachine).ListenPacket
	if n := runsize.DemandOf(&p.Case).SubscriptionsPerConn; n > runplan.DefaultSubscriptionsPerConn {
		cfg.Transport.MaxIncomingUniStreams = int64(n) // each subscription is a QUIC stream that the broker opens
	}
	if p.Case.Sharding == workload.ShardingRR {
		cfg.PublishSharding = client.ShardRoundRobin
	}
	if p.Case.Encoding == workload.EncodingJSON {
		cfg.Encoding = client.EncodingJSON
	}
	cfg.SubQueuePolicy, err = client.ParsePolicy(p.Client.ClientSubQueuePolicy)
	return cfg, err
}

// TransportConfig returns the configuration for the connections of role, which report to monitor.
func TransportConfig(s settings.Transport, role string, monitor *transport.Monitor) transport.Config {
	c := service.TransportConfig(&s)
	c.Monitor = monitor
	c.Role = role
	return c
}

// TransportSettingRecords returns the transport's settings. --send-window changes the receive
// windows of the listening end only, so those get keys of their own, with a suffix: "conn_recv_window (broker)".
func TransportSettingRecords(p *runplan.Plan, suffix string) map[string]runrecord.Setting {
	records := SettingRecords(p.Settings.Sections["transport"])
	listening := p.BrokerTransport()
	if listening == p.Transport {
		return records
	}
	const from = "flag --send-window"
	records["conn_recv_window"+suffix] = runrecord.Setting{Value: listening.ConnRecvWindow, From: from}
	records["stream_recv_window"+suffix] = runrecord.Setting{Value: listening.StreamRecvWindow, From: from}
	return records
}

func SettingRecords(section settings.Document) map[string]runrecord.Setting {
	out := map[string]runrecord.Setting{}
	for key, setting := range section {
		out[key] = runrecord.Setting{Value: setting.Value, From: setting.From}
	}
	return out
}

// changedSettings returns runrecord.Config.Changed. The trial's own settings only name its addresses and streams, and observe it.
func changedSettings(sections ...settings.Document) (changes []string) {
	for _, section := range sections {
		for _, key := range slices.Sorted(maps.Keys(section)) {
			if s := section[key]; s.From != "default" && s.From != "trial" {
				changes = append(changes, fmt.Sprintf("%s=%v", key, s.Value))
			}
		}
	}
	return changes
}
