package systems_test

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestLongRunOutlastsCuts(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	for i, tt := range []struct {
		system, server string
		c              workload.Case
		keeps          bool
	}{
		{"mqtt", "mosquitto", workload.Case{Publishers: 3, Fanout: 2}, false},
		{"nats", "nats-server", workload.Case{Fanout: 2}, false},
		{"redis", "redis-server", workload.Case{}, false},
		{"redis-streams", "redis-server", workload.Case{}, true},
		{"redis-streams", "redis-server", workload.Case{GroupSize: 2}, true},
		{"jetstream", "nats-server", workload.Case{Fanout: 2}, true},
		{"jetstream", "nats-server", workload.Case{GroupSize: 2}, true},
		{"jetstream", "nats-server", workload.Case{NoSubscribers: true}, false},
		{"rabbitmq", "rabbitmq-server", workload.Case{}, true},
		{"kafka", "", workload.Case{}, true},
		{"nats", "nats-server", workload.Case{Reply: true, Publishers: 3, PubConns: 1}, false},
		{"mqtt", "mosquitto", workload.Case{Reply: true, Publishers: 3, PubConns: 1}, false},
		{"redis", "redis-server", workload.Case{Reply: true}, false},
		{"jetstream", "nats-server", workload.Case{Reply: true}, true},
		{"rabbitmq", "rabbitmq-server", workload.Case{Reply: true}, false},
	} {
		t.Run(tt.system, func(t *testing.T) {
			needServer(t, tt.server)
			t.Parallel()
			var err error
			if tt.c.System, err = workload.ParseSystem(tt.system); err != nil {
				t.Fatal(err)
			}
			systemtest.OutlastsCuts(t, drivertest.ShareServer(t, tt.system).Addr, tt.c, tt.keeps, uint64(i))
		})
	}
}

// Either way the trial has a fault, for which a gate fails the server.
func TestCrashInALongRunIsAFault(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	needServer(t, "nats-server")
	const server = `nats-server -a 127.0.0.1 -p {port}`
	for command, want := range map[string]finding.Code{"": finding.CodeCrash, "; exec " + server: finding.CodeOutage} {
		pidFile := filepath.Join(t.TempDir(), "pid")
		kill := sync.OnceFunc(func() {
			if out, err := exec.Command("sh", "-c", `kill -KILL "$(cat "$0")"`, pidFile).CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		})
		c := workload.Case{System: workload.SystemNATS, Rate: 200, Topology: workload.TopologySplit, SystemSet: runplan.WithTLSOff(nil)}
		r := trialtest.Run(t, c, func(s *runplan.Spec) {
			s.Serve.Command = server + " -P " + pidFile + command
			s.Sizes.Total, s.Sizes.Duration, s.Sizes.IdleTimeout = 1000, time.Hour, 0
			s.Progress = func(p runplan.Progress) {
				if p.Delivered > 0 {
					kill()
				}
			}
		})
		if got := r.MainFinding(); got.Code != want || !r.HasFault() {
			t.Errorf("%q: reasons %q, want the fault %s", command, r.Reasons, want)
		}
	}
}

// Under CLIENT PAUSE WRITE, new clients log in at once, while the old ones get no answer even to a ping.
func TestPausedRedisKeepsItsClients(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	needServer(t, "redis-server")
	needServer(t, "redis-cli")
	for _, system := range []workload.System{workload.SystemRedis, redisStreams} {
		for _, mode := range []string{"WRITE", "ALL"} {
			t.Run(system.String()+" "+mode, func(t *testing.T) {
				t.Parallel()
				addr := drivertest.ShareServer(t, system.String()).Addr
				pause := sync.OnceFunc(func() {
					if out, err := exec.Command("redis-cli", "-u", "redis://"+addr, "CLIENT", "PAUSE", "9000", mode).CombinedOutput(); err != nil {
						t.Errorf("%v: %s", err, out)
					}
				})
				c := workload.Case{System: system, Rate: 100, Topology: workload.TopologyExternal, SystemSet: runplan.WithTLSOff(nil)}
				r := trialtest.Run(t, c, func(s *runplan.Spec) {
					s.External = &runplan.External{Addr: addr, Stream: runplan.OwnStream}
					s.Sizes.Total, s.Sizes.Duration, s.Sizes.IdleTimeout = 1300, time.Hour, 0
					s.Progress = func(p runplan.Progress) {
						if p.Delivered > 100 {
							pause()
						}
					}
				})
				o := optional.OrZero(r.Outages).First
				if len(o) != 1 || o[0].Publishers || o[0].Subscribers || r.Counts.Delivered != 1300 {
					t.Errorf("%d delivered, outages %+v; want all, and one in which nobody was cut off", r.Counts.Delivered, o)
				}
			})
		}
	}
}
