package nats_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// startLimited starts a server with these limits of its own and of its account, and with the stream "orders".
func startLimited(t *testing.T, server, account string, stream jetstream.StreamConsumerLimits) *usersNATS {
	s := startNATS(t, fmt.Sprintf("jetstream { store_dir: %q, limits { %s } }\n"+
		"accounts { A { jetstream { %s }, users: [{user: a}] } }\nno_auth_user: a", t.TempDir(), server, account))
	s.addStream(jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}, ConsumerLimits: stream})
	return s
}

// No message came, or the server's refusal of a consumer ended the run.
func TestJetStreamDefaultsKeepLimits(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	for _, tt := range []struct {
		name, server, account string
		stream                jetstream.StreamConsumerLimits
		ofGroup               map[string]string
	}{
		{
			name: "server", server: "max_request_batch: 7, max_ack_pending: 9, duplicate_window: 1s",
			ofGroup: map[string]string{"prefetch": "7, client, in place of auto", "max_request_batch": "7, server", "max_ack_pending": "9, server"},
		},
		{name: "account", account: "max_ack_pending: 1000", ofGroup: map[string]string{"prefetch": "auto, default", "max_ack_pending": "1000, server"}},
		{
			name: "stream", stream: jetstream.StreamConsumerLimits{MaxAckPending: 1, InactiveThreshold: 30 * time.Second},
			ofGroup: map[string]string{"max_ack_pending": "1, server", "inactive_threshold": "30s, server"},
		},
	} {
		for kind, c := range map[string]workload.Case{
			"plain": {}, "group": {GroupSize: 2}, "alone": {NoSubscribers: true, Rate: 500}, "reply": {Reply: true},
			"churn": {Churn: 20, Rate: 100}, "backlog": {Backlog: 1 << 20, Payload: 4096, GroupSize: 2},
		} {
			t.Run(tt.name+"/"+kind, func(t *testing.T) {
				t.Parallel()
				c.System = workload.SystemJetStream
				r := startLimited(t, tt.server, tt.account, tt.stream).run(c, func(spec *runplan.Spec) {
					if systemtest.WithStream("orders")(spec); c.Backlog > 0 {
						spec.Sizes.Total = 0
					}
				})
				if c.GroupSize > 0 {
					systemtest.WantSettings(t, r, tt.ofGroup)
				}
			})
		}
	}
}

func TestJetStreamNamesLimits(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	s := startLimited(t, "max_request_batch: 100", "max_ack_pending: 10, max_consumers: 3, max_streams: 2, disk_max_stream_bytes: 1MB",
		jetstream.StreamConsumerLimits{InactiveThreshold: time.Second})
	for _, tt := range []struct {
		c          workload.Case
		text, hint string
	}{
		{jetStreamWith("prefetch", "101"), "max_request_batch is 100", "lower --system-set prefetch"},
		{jetStreamWith("max_bytes", "2MiB"), "max stream bytes", "lower --system-set max_bytes"},
		{workload.Case{Streams: 2}, "number of streams", "max_streams"},
		{workload.Case{Fanout: 4}, "no more consumers", "lower --fanout"},
	} {
		tt.c.System = workload.SystemJetStream
		_, err := s.try(tt.c, nil)
		systemtest.WantUsageError(t, err, tt.text, tt.hint)
		systemtest.WantUsageError(t, systemtest.Check(t, s.addr, "", tt.c), tt.text, tt.hint)
	}
	group := jetStreamWith("prefetch", "100")
	group.GroupSize = 2
	if r := s.run(group, nil); !strings.Contains(fmt.Sprint(r.Warnings), "hold only 10 messages") {
		t.Errorf("warnings %q, want that the prefetch has no effect", r.Warnings)
	}
	group.Backlog = 1 << 20
	systemtest.WantUsageError(t, systemtest.Check(t, s.addr, "", group, systemtest.WithStream("orders")), "inactive_threshold", "--stream")
	s.wantStreams("orders: 0 messages, 0 consumers")
}
