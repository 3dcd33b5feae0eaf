package redis

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
)

func TestReaderWithoutAGroupResumesAtItsLatestEntry(t *testing.T) {
	racetest.Heavy(t)
	addr := servertest.Start(t, "redis", servertest.Options{NoTLS: true, NoLogin: true}).Addr
	writer := newClient(&driver.Server{Addr: addr}, 0)
	defer writer.Close()
	add := func(payload string) {
		if err := writer.Do(t.Context(), "XADD", "out", "*", payloadField, payload).Err; err != nil {
			t.Fatal(err)
		}
	}
	all := &consumers{trial: &driver.Trial{}, server: &driver.Server{Addr: addr, Streams: []string{"out"}}, alone: true}
	all.prefetch, all.ping.After = 1, time.Second
	subscribe := func() *consumer {
		s, err := all.Subscribe(t.Context(), 0, 0)
		c, ok := s.(*consumer)
		if err != nil || !ok {
			t.Fatal(err)
		}
		return c
	}
	var got []string
	readOne := func(c *consumer) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_ = c.Run(ctx, func(payloads [][]byte) { // it ends with the context
			got = append(got, string(payloads[0]))
			cancel()
		})
		c.Close()
	}

	first := subscribe()
	add("before the outage")
	readOne(first)
	add("during the outage")
	second := subscribe()
	second.ResumeAfter(first)
	add("after the outage")
	readOne(second)
	if diff := cmp.Diff([]string{"before the outage", "during the outage"}, got); diff != "" {
		t.Errorf("delivered (-want +got):\n%s", diff)
	}
}
