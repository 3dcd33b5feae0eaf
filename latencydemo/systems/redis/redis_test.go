package redis_test

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/redis/resp"
)

func TestMain(m *testing.M) { os.Exit(systemtest.Main(m, "../../..")) }

// startRedis starts a server that has Redis's own defaults, apart from the given lines.
func startRedis(t *testing.T, lines string) *driver.Server {
	t.Helper()
	return drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		conf := fmt.Sprintf("bind %s\nport %d\nsave \"\"\n%s\n", at.Host, at.Port, lines)
		return driver.Command{Args: []string{"redis-server", "redis.conf"}, Files: map[string]string{"redis.conf": conf}, Install: "apt-get install redis-server"}
	})
}

func redisAdmin(t *testing.T, s *driver.Server) *resp.Client {
	return systemtest.RedisClient(t, s.Addr)
}

// do sends a command that must succeed.
func do(t *testing.T, c *resp.Client, words ...string) resp.Reply {
	t.Helper()
	reply := c.Do(t.Context(), words...)
	must(t, reply.Err)
	return reply
}

// infoField returns a value from the reply to INFO, or "".
func infoField(t *testing.T, c *resp.Client, name string) string {
	_, rest, _ := strings.Cut(do(t, c, "INFO").Text, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

func TestRedisPubConns(t *testing.T) {
	t.Parallel()
	const publishers = 4
	for _, conns := range []int{1, 2, publishers} {
		s := startRedis(t, "")
		s.Streams = []string{"latency"}
		c, err := workload.Case{System: workload.SystemRedis, Publishers: publishers, PubConns: conns}.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		pubs, err := driver.Find(c.System).Publishers(t.Context(), &driver.Trial{Case: c}, s)
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		for i := range publishers {
			running.Go(func() {
				p := pubs.Publisher(i)
				for range 100 {
					ack, err := p.PublishFunc(t.Context(), 0, []int{32}, func([][]byte) {}, c.Acks)
					if err == nil {
						err = ack.Wait(t.Context())
					}
					if err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		running.Wait()
		clients := do(t, redisAdmin(t, s), "CLIENT", "LIST").Text
		if strings.Count(clients, "cmd=publish") != conns || strings.Contains(clients, "cmd=ping") {
			t.Errorf("--pub-conns %d: want as many connections, all of which publish:\n%s", conns, clients)
		}
		if err := pubs.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

// Under --policy production, the server that the bench starts must have the limits that Redis has by itself.
func TestRedisProductionLimit(t *testing.T) {
	t.Parallel()
	pubSub := driver.Find(workload.SystemRedis)
	set, err := driver.Configure(pubSub, workload.PolicyProduction, nil)
	if err != nil {
		t.Fatal(err)
	}
	limits := func(s *driver.Server) string {
		const key = "client-output-buffer-limit"
		return do(t, redisAdmin(t, s), "CONFIG", "GET", key).Field(key).Text
	}
	ours := limits(drivertest.StartServer(t, func(at driver.Listen) driver.Command { return pubSub.Serve(&driver.Trial{Set: set}, at) }))
	if own := limits(startRedis(t, "")); ours != own || own == "" {
		t.Errorf("the limits are %q, want %q", ours, own)
	}
}

func TestRedisAsksUsersServer(t *testing.T) {
	t.Parallel()
	const leastUser = "user bench on >pw &latency +publish +subscribe"
	for _, tt := range []struct {
		name, conf, token string
		limit, from, slow string
	}{
		{"defaults", "", "", "32mb 8mb 60", "server", runrecord.SlowCutOff},
		{"no limit", "client-output-buffer-limit pubsub 0 0 0", "", "0", "server", runrecord.SlowCatchUp},
		{"only a soft limit", "client-output-buffer-limit pubsub 0 1m 5", "", "0 1000000 5", "server", runrecord.SlowCutOff},
		{"CONFIG is forbidden", leastUser, "bench:pw", "32mb 8mb 60", "assumed: default", runrecord.SlowCutOff},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := startRedis(t, tt.conf)
			r := systemtest.MustRunOn(t, s, tt.token, workload.Case{System: workload.SystemRedis})
			trialtest.MustBeComplete(t, r)
			if got := r.Config.System["output_buffer"]; got.Value != tt.limit || got.From != tt.from {
				t.Errorf("output_buffer is %+v, want %q from %q", got, tt.limit, tt.from)
			}
			if p := r.Promise; p.SlowReader != tt.slow || p.SlowReaderAssumed != (tt.from != "server") {
				t.Errorf("promise %v, want slow readers: %s", p, tt.slow)
			}
			version := "redis " + infoField(t, redisAdmin(t, s), "redis_version")
			if got := r.Versions.Server; got == nil || *got != version {
				t.Errorf("the server's version is %v, want %s", got, version)
			}
		})
	}
}

// A missing permission must end the run at once, with the server's words.
func TestRedisRefusals(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, rules string
		c           workload.Case
	}{
		{"channel", "&other +@all", workload.Case{}},
		{"subscribe", "&latency +@all -subscribe", workload.Case{}},
		{"publish in a closed loop", "&latency +@all -publish", workload.Case{}},
		{"publish at a rate", "&latency +@all -publish", workload.Case{Rate: 2}},
		{"publish without acks", "&latency +@all -publish", workload.Case{Rate: 2, Acks: workload.AcksNone}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tt.c.System = workload.SystemRedis
			r, err := systemtest.TryOn(t, startRedis(t, "user bench on >pw "+tt.rules), "bench:pw", tt.c)
			said := fmt.Sprint(err)
			if err == nil && !r.Valid {
				said = r.Reasons[0]
				if sent := r.Counts.Published + runrecord.OfAllCauses(r.Counts.Refused); sent >= 200 {
					t.Errorf("the run went on for all %d messages", sent)
				}
			}
			if !strings.Contains(said, "NOPERM") {
				t.Errorf("got %q, want the server's NOPERM", said)
			}
		})
	}
}
