package systems_test

import (
	"fmt"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestServerComesBackWithAnOlderStore(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	const (
		nats  = "nats-server -a 127.0.0.1 -p %d -js -sd ."
		redis = "redis-server --bind 127.0.0.1 --port %d --appendonly yes"
	)
	for name, tt := range map[string]struct {
		command string
		c       workload.Case
	}{
		"jetstream":       {nats, workload.Case{System: workload.SystemJetStream, Fanout: 2}},
		"jetstream group": {nats, workload.Case{System: workload.SystemJetStream, GroupSize: 2}},
		"redis-streams":   {redis, workload.Case{System: redisStreams}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port := servertest.FreePort(t)
			server := servertest.Program{Args: strings.Fields(fmt.Sprintf(tt.command, port)), Dir: t.TempDir(), Install: "see docs/systems"}
			systemtest.OutlastsRollback(t, server, fmt.Sprintf("127.0.0.1:%d", port), tt.c, tt.c.System != redisStreams)
		})
	}
}
