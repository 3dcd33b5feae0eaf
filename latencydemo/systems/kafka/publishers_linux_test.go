package kafka

import (
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// The check waited for a message that the producer held back, and then blamed the user's permissions.
func (u *usersServer) testCheckDoesNotLinger(t *testing.T) {
	c := caseWith(t, "linger.ms=60000 tls=off")
	c.Topology = workload.TopologyExternal
	p, err := target.Resolve(runplan.Spec{Case: c, Stderr: os.Stderr, External: &runplan.External{Addr: u.open, Stream: "latency"}})
	must(t, err)
	p.Sizes.IdleTimeout = workload.DefaultIdleTimeout // or the check could sit the linger out
	_, err = trial.Check(t.Context(), p)
	must(t, err)
}

// largestWrite finds the size of the largest request.
type largestWrite struct{ atomic.Int64 }

func (l *largestWrite) OnBrokerWrite(_ kgo.BrokerMetadata, _ int16, bytes int, _, _ time.Duration, _ error) {
	l.Store(max(l.Load(), int64(bytes)))
}

// A request took a record batch of every partition, whatever their sum.
func (u *usersServer) testRequestSize(t *testing.T) {
	const partitions = 8
	u.addTopic(t, "wide", partitions, "")
	for settings, limit := range map[string]int64{"": 1 << 20, "max.request.size=100000": 100_000, "request_size=3MiB": 3 << 20} {
		tr := trialOf(t, caseWith(t, settings))
		config, err := parseProducer(tr)
		must(t, err)
		var largest largestWrite
		client, err := kgo.NewClient(append(producerOptions(tr, config), kgo.SeedBrokers(u.open), kgo.WithHooks(&largest), kgo.ManualFlushing())...)
		must(t, err)
		outcome := kgo.AbortingFirstErrPromise(client)
		for _, records := range []int32{1, 400} { // the first loads the partitions
			for i := range records {
				client.Produce(t.Context(), &kgo.Record{Topic: "wide", Partition: i % partitions, Value: make([]byte, 10_000)}, outcome.Promise())
			}
			must(t, client.Flush(t.Context()))
		}
		must(t, outcome.Err())
		client.Close()
		if n := largest.Load(); n > limit || n < limit/2 {
			t.Errorf("%q: the largest request had %d bytes, want nearly %d", settings, n, limit)
		}
	}
}

// A producer waited for the sum of two timeouts, and so longer than Java's with the same request.timeout.ms.
func testProduceTimeout(t *testing.T, shared *driver.Server) {
	tr := trialOf(t, caseWith(t, "request.timeout.ms=3000 request_timeout=15m"))
	expired := make(chan string, 1000)
	s := &driver.Server{Addr: shared.Addr, Streams: []string{""}, TimedOut: func(setting string) { expired <- setting }}
	var err error
	s.Streams, _, err = system{}.Prepare(t.Context(), tr, s)
	must(t, err)
	pubs, err := system{}.Publishers(t.Context(), tr, s)
	must(t, err)
	defer pubs.(*publishers).disconnect()
	publish := func() driver.Ack {
		ack, err := pubs.Publisher(0).PublishFunc(t.Context(), 0, []int{64}, func([][]byte) {}, driver.AcksPerBatch)
		must(t, err)
		return ack
	}
	must(t, publish().Wait(t.Context()))
	must(t, syscall.Kill(shared.Pid, syscall.SIGSTOP))
	defer func() { must(t, syscall.Kill(shared.Pid, syscall.SIGCONT)) }()
	for hung := time.After(time.Minute); ; {
		publish() // again and again, since the signal takes a moment
		select {
		case setting := <-expired:
			if setting == "produce_timeout=3000ms" {
				return
			}
		case <-time.After(time.Second):
		case <-hung:
			t.Fatal("the producer still waits")
		}
	}
}
