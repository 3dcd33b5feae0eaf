package nats_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// Every trial waited 10 s for JetStream where no "no responders" said that there is none.
func TestSilentServerIsNotWaitedFor(t *testing.T) {
	racetest.Only(t, racetest.Clock)
	for name, conf := range map[string]string{"no headers": "no_header_support: true", "a wildcard subscriber": ""} {
		s := startNATS(t, "jetstream: false\n"+conf)
		if conf == "" {
			conn, err := nats.Connect(s.addr)
			o := owner{T: t}
			o.must(conn, err)
			defer conn.Close()
			o.must(conn.SubscribeSync("$JS.>"))
			o.must(conn, conn.Flush())
		}
		for _, edit := range []func(*runplan.Spec){nil, loadOf("named", 20)} {
			calm.Check(t, func() ([]*runrecord.Record, error) {
				began := time.Now()
				records := []*runrecord.Record{s.run(coreNATS, edit)}
				if took := time.Since(began); took > 2*time.Second {
					return records, fmt.Errorf("%s: the trial took %v", name, took)
				}
				return records, nil
			})
		}
	}
}

// A server without headers still protects its streams, because it announces JetStream.
func TestStreamsAreFoundWithoutHeaders(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "no_header_support: true")
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 200})
	o.write("a.job", 100, 10)
	o.reader("a", "", 0)
	_, err := s.try(coreNATS, loadOf("a.in", 1000))
	systemtest.WantUsageError(t, err, "stream a (max_msgs)", "leave out --stream")
}
