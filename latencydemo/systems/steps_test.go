package systems_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// countingServer is a running server that tells how many messages it has been sent.
type countingServer struct {
	addr    string
	login   func(*testing.T, *runplan.Spec) // may be nil
	report  func() ([]byte, error)
	counter string // a pattern that finds the count in the report
}

func page(url string) func() ([]byte, error) {
	return func() ([]byte, error) {
		resp, err := http.Get(url)
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		return io.ReadAll(resp.Body)
	}
}

var countingServers = map[string]func(*testing.T) countingServer{
	"felix": func(t *testing.T) countingServer {
		admin := fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t))
		h := felixHabit("", "metrics_bind="+admin)
		return countingServer{h.Start(t), h.Spec, page("http://" + admin + "/stats"), `"accepted_msgs": ?(\d+)`}
	},
	"nats": func(t *testing.T) countingServer {
		admin := fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t))
		s := servertest.Start(t, "nats", servertest.Options{NoTLS: true, NoLogin: true, Config: "http: " + admin})
		return countingServer{s.Addr, nil, page("http://" + admin + "/varz"), `"in_msgs": ?(\d+)`}
	},
	"redis": func(t *testing.T) countingServer {
		s := servertest.Start(t, "redis", servertest.Options{NoTLS: true, NoLogin: true})
		info := func() ([]byte, error) {
			conn, err := net.Dial("tcp", s.Addr)
			if err != nil {
				return nil, err
			}
			defer conn.Close()
			fmt.Fprint(conn, "INFO commandstats\r\nQUIT\r\n")
			return io.ReadAll(conn)
		}
		return countingServer{s.Addr, nil, info, `cmdstat_publish:calls=(\d+)`}
	},
}

// reading is a count of a server.
type reading struct {
	at    time.Time
	count float64
}

// watch reads the counter until ctx ends. It leaves out the answers that took too long to be dated.
func (s countingServer) watch(ctx context.Context) (readings []reading) {
	const every, slowest = 40 * time.Millisecond, 10 * time.Millisecond
	counter := regexp.MustCompile(s.counter)
	for tick := time.Tick(every); ctx.Err() == nil; <-tick {
		asked := time.Now()
		text, err := s.report()
		if took, match := time.Since(asked), counter.FindSubmatch(text); err == nil && match != nil && took < slowest {
			count, _ := strconv.ParseFloat(string(match[1]), 64) // it has only digits
			readings = append(readings, reading{asked.Add(took / 2), count})
		}
	}
	return readings
}

func TestServersCountWhatTheStepsOffer(t *testing.T) {
	racetest.Only(t, racetest.Clock)
	const (
		tolerance = 0.02
		margin    = 15 * time.Millisecond // at each edge, in which the messages of the other step are under way
	)
	steps := workload.RateProfile{{Rate: 200, Length: time.Second}, {Rate: 2000, Length: time.Second}, {Length: time.Second / 2}}
	for system, start := range countingServers {
		t.Run(system, func(t *testing.T) {
			server, c := start(t), workload.Case{RateProfile: steps, Topology: workload.TopologyExternal}
			if err := c.System.Set(system); err != nil {
				t.Fatal(err)
			}
			if c.System != workload.SystemFelix {
				c.SystemSet = map[string]string{"tls": "off"}
			}
			if _, err := server.report(); err != nil {
				t.Fatal(err)
			}
			calm.Check(t, func() ([]*runrecord.Record, error) {
				ctx, stop := context.WithCancel(t.Context())
				var readings []reading
				var watching sync.WaitGroup
				watching.Go(func() { readings = server.watch(ctx) })
				r := trialtest.Run(t, c, func(s *runplan.Spec) {
					s.Sizes.Total, s.Sizes.Duration = 0, steps.Cycle()
					if s.External = (&runplan.External{Addr: server.addr, Stream: runplan.OwnStream}); server.login != nil {
						server.login(t, s)
					}
				})
				stop()
				watching.Wait()
				var wrong error
				for i, step := range steps {
					from, to := r.TimeZero.Add(steps.Start(i)+margin), r.TimeZero.Add(steps.Start(i+1)-margin)
					within := slices.DeleteFunc(slices.Clone(readings), func(x reading) bool { return x.at.Before(from) || x.at.After(to) })
					rate := math.NaN()
					if n := len(within); n > 1 {
						rate = (within[n-1].count - within[0].count) / within[n-1].at.Sub(within[0].at).Seconds()
					}
					t.Logf("step %s: the server has counted %.1f messages a second, in %d readings", step, rate, len(within))
					if !(math.Abs(rate-step.Rate) <= tolerance*step.Rate) {
						wrong = errors.Join(wrong, fmt.Errorf("%.1f messages a second in the step %s", rate, step))
					}
				}
				return []*runrecord.Record{r}, wrong
			})
		})
	}
}
