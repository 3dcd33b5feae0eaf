package systems_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/faults"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/redis/resp"
)

func forASecond(s *runplan.Spec) { s.Sizes.Total, s.Sizes.Duration, s.Sizes.Warmup = 0, time.Second, 1 }

func TestCrowdsOfEverySystem(t *testing.T) {
	racetest.Heavy(t)
	for system, server := range map[workload.System]string{
		workload.SystemFelix: "", workload.SystemNATS: "nats-server", workload.SystemJetStream: "nats-server",
		workload.SystemMQTT: "mosquitto", workload.SystemRedis: "redis-server",
	} {
		t.Run(system.String(), func(t *testing.T) {
			if _, err := exec.LookPath(server); server != "" && err != nil {
				racetest.Missing(t, server)
			}
			c := workload.Case{System: system, Rate: 50, IdleConns: 20, Churn: 5}
			if system.Traits().Subjects {
				c.Subjects = 10
			}
			crowd := trialtest.Run(t, c, forASecond).Crowd
			if idle, churn := crowd.Idle, crowd.Churn; idle.Done != 20 || churn.Done != churn.Tried || churn.Latency == nil {
				t.Errorf("idle %+v, churn %+v", idle, churn)
			}
			if crowd.Dropped != 0 || crowd.Misaddressed != 0 {
				t.Errorf("crowd %+v", crowd)
			}
			r := trialtest.Run(t, workload.Case{System: system, ConnectRate: 10, NoSubscribers: true}, forASecond)
			if idle := r.Crowd.Idle; idle.Done != 10 || idle.Latency.N != 10 || *idle.PerSec > 10.01 {
				t.Errorf("connected %+v, reasons %q", idle, r.Reasons)
			}
		})
	}
}

func TestKafkaHasNoCrowd(t *testing.T) {
	kafka, err := workload.ParseSystem("kafka")
	if err != nil {
		t.Fatal(err)
	}
	_, err = target.Resolve(runplan.Spec{Case: workload.Case{System: kafka, Churn: 1}})
	systemtest.WantUsageError(t, err, "--churn: a client of kafka", "crowds.md")
}

// crowdedRedis is a server of the test, with a connection for questions.
type crowdedRedis struct {
	*resp.Client
	addr string // to which trials connect
}

func startCrowdedRedis(t *testing.T, args ...string) crowdedRedis {
	s := drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		base := []string{"redis-server", "--bind", at.Host, "--port", strconv.Itoa(at.Port), "--save", ""}
		return driver.Command{Args: append(base, args...), Install: "apt-get install redis-server"}
	})
	return crowdedRedis{systemtest.RedisClient(t, s.Addr), s.Addr}
}

// try runs c, and calls during once in the measurement.
func (s crowdedRedis) try(t *testing.T, c workload.Case, during func()) (*runrecord.Record, error) {
	c.System, c.Topology, c.SystemSet, c.Rate = workload.SystemRedis, workload.TopologyExternal, runplan.WithTLSOff(nil), 50
	var once sync.Once
	return trialtest.Try(t.Context(), c, func(spec *runplan.Spec) {
		forASecond(spec)
		spec.Sizes.IdleTimeout = 5 * time.Second
		spec.External = &runplan.External{Addr: s.addr, Stream: "latency"}
		spec.Progress = func(p runplan.Progress) {
			if p.Phase == runplan.PhaseMeasure && during != nil {
				once.Do(during)
			}
		}
	})
}

// mustFind runs c, and returns its finding with the code, which must be a fault of the server.
func (s crowdedRedis) mustFind(t *testing.T, code finding.Code, c workload.Case, during func()) (finding.Finding, *runrecord.Crowd) {
	t.Helper()
	r, err := s.try(t, c, during)
	if err != nil {
		t.Fatal(err)
	}
	if r.Has(finding.CodeCrowdLate) && !r.Has(code) && calm.Disturbance(r) != "" {
		racetest.Disturbed(t, "the machine is too busy to tell who was slow")
	}
	f := r.AllFindings().First(code)
	if r.Valid || !f.IsFault() {
		t.Fatalf("reasons %q, want %s", r.Reasons, code)
	}
	return f, r.Crowd
}

func (s crowdedRedis) idleChannels(t *testing.T) []resp.Reply {
	return s.Do(t.Context(), "PUBSUB", "CHANNELS", "*-idle-*").Items
}

func TestCrowdAgreesWithTheServersCounters(t *testing.T) {
	racetest.Heavy(t)
	s := startCrowdedRedis(t)
	var channels int
	r, err := s.try(t, workload.Case{IdleConns: 70, Churn: 10}, func() { channels = len(s.idleChannels(t)) })
	if err != nil {
		t.Fatal(err)
	}
	if idle := r.Crowd.Idle.Done; idle != 70 || channels != 70 {
		t.Errorf("%d idle clients, and the server has %d of their channels", idle, channels)
	}
	const others = 6 // the subscriber of the load, the choice of its channel, and the checks of that, of the server, of an idle client and of the churn
	want := "cmdstat_subscribe:calls=" + strconv.FormatInt(others+r.Crowd.Idle.Done+r.Crowd.Churn.Done, 10) + ","
	if stats := s.Do(t.Context(), "INFO", "commandstats").Text; !strings.Contains(stats, want) {
		t.Errorf("want %s in\n%s", want, stats)
	}
}

func TestCrowdFaults(t *testing.T) {
	racetest.Heavy(t)
	faults.Run(t, "latencydemo/systems", map[string]func(*testing.T){
		"the server drops idle connections": func(t *testing.T) {
			s := startCrowdedRedis(t)
			f, _ := s.mustFind(t, finding.CodeIdleDropped, workload.Case{IdleConns: 8, NoSubscribers: true}, func() {
				s.Do(t.Context(), "CLIENT", "KILL", "TYPE", "pubsub")
			})
			if f.Counts != (finding.FindingCounts{N: 8, Of: 8}) {
				t.Errorf("finding %+v", f)
			}
		},
		"the server refuses further connections": func(t *testing.T) {
			s := startCrowdedRedis(t, "--maxclients", "20")
			_, crowd := s.mustFind(t, finding.CodeClientFailed, workload.Case{IdleConns: 30}, nil)
			if idle := crowd.Idle; idle.Tried != 30 || idle.Done < 10 || idle.Done > 18 {
				t.Errorf("idle %+v", idle)
			}
		},
		"the server refuses clients that connect on a schedule": func(t *testing.T) {
			s := startCrowdedRedis(t, "--maxclients", "20")
			_, crowd := s.mustFind(t, finding.CodeClientFailed, workload.Case{ConnectRate: 30}, nil)
			if idle := crowd.Idle; idle.Tried != 30 || idle.Done > 18 || idle.Latency.N != idle.Done {
				t.Errorf("idle %+v", idle)
			}
		},
		"an idle connection gets a message": func(t *testing.T) {
			s := startCrowdedRedis(t)
			f, _ := s.mustFind(t, finding.CodeForeign, workload.Case{IdleConns: 3}, func() {
				s.Do(t.Context(), "PUBLISH", s.idleChannels(t)[0].Text, "stray")
			})
			if f.Counts.N != 1 {
				t.Errorf("finding %+v", f)
			}
		},
		"a new subscriber does not get its message": func(t *testing.T) {
			s := startCrowdedRedis(t)
			s.addr = misroute(t, s.addr, "-churn-2\r", "-churn-x\r")
			if f, _ := s.mustFind(t, finding.CodeChurnUndelivered, workload.Case{Churn: 5}, nil); f.Counts.N != 1 {
				t.Errorf("finding %+v", f)
			}
		},
		"the user may not use the topics of the crowd": func(t *testing.T) {
			s := startCrowdedRedis(t)
			if err := s.Do(t.Context(), "ACL", "SETUSER", "default", "resetchannels", "&latency").Err; err != nil {
				t.Fatal(err)
			}
			_, err := s.try(t, workload.Case{IdleConns: 3}, nil)
			systemtest.WantUsageError(t, err, "NOPERM", "crowds.md")
		},
	})
}

// misroute returns the address of a proxy for a Redis server, which replaces a text in each PUBLISH.
func misroute(t *testing.T, server, from, to string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		go io.Copy(client, upstream)
		for buffer := make([]byte, 64<<10); err == nil; {
			n, readErr := client.Read(buffer)
			data := buffer[:n]
			if bytes.Contains(data, []byte("PUBLISH")) {
				data = bytes.ReplaceAll(data, []byte(from), []byte(to))
			}
			_, err = upstream.Write(data)
			err = errors.Join(readErr, err)
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go forward(client)
		}
	}()
	return listener.Addr().String()
}
