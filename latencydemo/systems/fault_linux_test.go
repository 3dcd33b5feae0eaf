package systems_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
)

func TestKilledJetStreamLosesNothing(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	needServer(t, "nats-server")
	t.Parallel()
	const mayLose = false
	trialtest.Kill(t, workload.Case{System: workload.SystemJetStream, Publishers: 2, Topology: workload.TopologySplit}, mayLose)
}

func TestKilledServer(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	steps := workload.RateProfile{{Rate: 500, Length: 3 * time.Second}, {Length: time.Second}}
	written := map[string]string{"appendonly": "yes", "appendfsync": "no"}
	for _, tt := range []struct {
		server  string
		c       workload.Case
		mayLose bool
	}{
		{"", workload.Case{TransportSet: map[string]string{"idle_timeout_ms": "5000"}}, true},
		{"nats-server", workload.Case{System: workload.SystemNATS, Fanout: 2}, true},
		{"nats-server", workload.Case{System: workload.SystemJetStream, GroupSize: 2}, false},
		{"mosquitto", workload.Case{System: workload.SystemMQTT}, true},
		{"nats-server", workload.Case{System: workload.SystemJetStream, RateProfile: steps}, false},
		{"redis-server", workload.Case{System: workload.SystemRedis}, true},
		{"redis-server", workload.Case{System: redisStreams}, true},
		{"redis-server", workload.Case{System: redisStreams, SystemSet: written, Publishers: 2}, false},
		{"redis-server", workload.Case{System: redisStreams, SystemSet: written, GroupSize: 2}, false},
		{"redis-server", workload.Case{System: redisStreams, SystemSet: written, NoSubscribers: true}, false},
		{"nats-server", workload.Case{System: workload.SystemJetStream, NoSubscribers: true}, false},
	} {
		t.Run(tt.c.System.String(), func(t *testing.T) {
			needServer(t, tt.server)
			t.Parallel()
			tt.c.Topology = workload.TopologySplit // which leaves the settings of the test's own process alone
			trialtest.Kill(t, tt.c, tt.mayLose)
		})
	}
}

// A server that is stopped and continued keeps its connections and its messages.
func TestFaultCommandPausesTheServer(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	needServer(t, "redis-server")
	t.Parallel()
	const pause = `kill -STOP $LATENCYDEMO_SERVER_PID; sleep 1; kill -CONT $LATENCYDEMO_SERVER_PID`
	c := workload.Case{System: workload.SystemRedis, Topology: workload.TopologySplit, Fault: workload.Fault{At: 300 * time.Millisecond, Run: pause}}
	c.SystemSet = map[string]string{"ping_timeout": "1m"} // longer than the pause
	r := trialtest.Run(t, c, func(s *runplan.Spec) { s.Sizes.Total = 0 })
	trialtest.MustBeComplete(t, r)
	if f := r.Fault; min(f.DeliveryStop.Ns, f.PublishStop.Ns, *f.EndedAtNs-f.AtNs) < 0.9e9 || len(r.Counts.Failed) > 0 {
		t.Errorf("%+v, delivery %+v, publishing %+v, failed %v", f, f.DeliveryStop, f.PublishStop, r.Counts.Failed)
	}
}

// loggedNATS is core NATS with a log of its own, and with subscribers that come back after the publishers.
type loggedNATS struct {
	driver.Driver
	claimsToStore bool
	confirmed     chan struct{} // tells a waiting subscriber that sent has grown

	mu             sync.Mutex
	sent, received map[uint64]bool // measured messages, by number
}

var honestNATS, boastingNATS = &loggedNATS{}, &loggedNATS{claimsToStore: true}

func init() {
	for name, d := range map[string]*loggedNATS{"logged-nats": honestNATS, "boasting-nats": boastingNATS} {
		d.Driver, d.confirmed = driver.Find(workload.SystemNATS), make(chan struct{})
		driver.Register(name, d)
	}
}

func (d *loggedNATS) note(log map[uint64]bool, payload []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if stamp, err := stamped.ParseStamp(payload); err == nil && stamp.Phase == stamped.PhaseMeasure {
		log[stamp.Seq] = true
	}
}

func (d *loggedNATS) Promise(t *driver.Trial) (driver.Promise, error) {
	p, err := d.Driver.Promise(t)
	if d.claimsToStore {
		p.Ack, p.Delivery = driver.AckSynced, driver.AtLeastOnce
	}
	return p, err
}

func (d *loggedNATS) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	pubs, err := d.Driver.Publishers(ctx, t, s)
	return loggedPublishers{pubs, d}, err
}

type loggedPublishers struct {
	driver.Publishers
	log *loggedNATS
}

func (p loggedPublishers) Publisher(i int) driver.Publisher {
	return loggedPublisher{p.Publishers.Publisher(i), p.log}
}

type loggedPublisher struct {
	driver.Publisher
	log *loggedNATS
}

// PublishFunc logs a message once the server has confirmed it.
func (p loggedPublisher) PublishFunc(ctx context.Context, stream int, sizes []int, fill func([][]byte), acks driver.Acks) (driver.Ack, error) {
	var payload []byte
	ack, err := p.Publisher.PublishFunc(ctx, stream, sizes, func(payloads [][]byte) {
		fill(payloads)
		payload = bytes.Clone(payloads[0])
	}, acks)
	if err != nil {
		return nil, err
	}
	answer := driver.NewAnswer(1)
	if err = ack.Wait(ctx); err == nil {
		p.log.note(p.log.sent, payload)
		select {
		case p.log.confirmed <- struct{}{}:
		default:
		}
	}
	answer.Resolve(err)
	return answer, nil
}

func (d *loggedNATS) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	subs, err := d.Driver.Subscribers(ctx, t, s)
	return loggedSubscribers{subs, d}, err
}

type loggedSubscribers struct {
	driver.Subscribers
	log *loggedNATS
}

func (s loggedSubscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	count := func() int {
		s.log.mu.Lock()
		defer s.log.mu.Unlock()
		return len(s.log.sent)
	}
	for before := count(); before > 0 && count() < before+10; {
		select {
		case <-s.log.confirmed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	sub, err := s.Subscribers.Subscribe(ctx, stream, i)
	return loggedSubscription{sub, s.log}, err
}

type loggedSubscription struct {
	driver.Subscription
	log *loggedNATS
}

func (s loggedSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	return s.Subscription.Run(ctx, func(payloads [][]byte) {
		s.log.note(s.log.received, payloads[0])
		deliver(payloads)
	})
}

// The record names exactly the confirmed messages that are missing in the subscriber's own log. They make the run invalid
// only if the guarantee rules them out.
func TestLossesOfNATSAreThoseOfTheSubscribersLog(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	needServer(t, "nats-server")
	for name, log := range map[string]*loggedNATS{"logged-nats": honestNATS, "boasting-nats": boastingNATS} {
		log.sent, log.received = map[uint64]bool{}, map[uint64]bool{}
		c := workload.Case{Fault: workload.Fault{At: 300 * time.Millisecond}}
		if err := c.System.Set(name); err != nil {
			t.Fatal(err)
		}
		p, err := target.Resolve(runplan.Spec{Case: c, Stderr: os.Stderr, Sizes: runplan.Sizes{Warmup: 16, IdleTimeout: 2 * time.Second}})
		if err != nil {
			t.Fatal(err)
		}
		out, err := trial.Run(t.Context(), p)
		if err != nil {
			t.Fatal(err)
		}

		var listed []uint64
		for lines := bufio.NewScanner(bytes.NewReader(out.Extras[runrecord.FaultFile])); lines.Scan(); {
			var r runrecord.FaultRange
			if err := json.Unmarshal(lines.Bytes(), &r); err != nil || r.What != "lost" || r.Subscriber != "0.0" {
				t.Fatalf("%s: %s: %v", name, lines.Bytes(), err)
			}
			for seq := r.FirstSeq; seq <= r.LastSeq; seq++ {
				listed = append(listed, seq)
			}
		}
		missing := slices.DeleteFunc(slices.Sorted(maps.Keys(log.sent)), func(seq uint64) bool { return log.received[seq] })
		r := out.Record
		if len(missing) == 0 || r.Counts.Lost != int64(len(missing)) || !slices.Equal(listed, missing) {
			t.Errorf("%s: lost %d: %v, but the log lacks %d: %v", name, r.Counts.Lost, listed, len(missing), missing)
		}
		breach := fmt.Sprintf("subscriber 0.0: %d of %d acknowledged messages lost", len(missing), r.Counts.Expected)
		if strings.Contains(strings.Join(r.Reasons, "; "), breach) != log.claimsToStore || r.Fault.MayLose == log.claimsToStore {
			t.Errorf("%s: reasons %q", name, r.Reasons)
		}
	}
}
