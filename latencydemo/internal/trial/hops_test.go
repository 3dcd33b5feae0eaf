package trial_test

import (
	"bytes"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/link"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
)

// A proxy that the bench knows nothing of drops datagrams in one direction. Its counters are the oracle for both hops.
func TestLossesOfEachHopAreThoseOfAProxy(t *testing.T) {
	racetest.Heavy(t)
	if apart(t) {
		return
	}
	lossy := link.Path{Loss: 0.05}
	for lossyHop, paths := range [][2]link.Path{{lossy, {}}, {{}, lossy}} {
		x := startBroker(t)
		proxy, err := link.Start(link.Config{Server: x.Addr, Seed: 1})
		if err != nil {
			t.Fatal(err)
		}
		defer proxy.Close()
		s := externalSpec(x, workload.Case{Payload: 1024, Batch: 8, Rate: 6000})
		s.External.Addr = proxy.Addr()
		s.Sizes.Total, s.Sizes.WarmupTime, s.Sizes.IdleTimeout = 4000, 300*time.Millisecond, time.Minute
		impair := sync.OnceValue(func() error { return proxy.Set(paths[0], paths[1]) })
		s.Progress = func(p runplan.Progress) {
			if p.Phase == runplan.PhaseMeasure && impair() != nil {
				t.Error(impair())
			}
		}
		out, err := trial.Run(t.Context(), resolve(t, s))
		if err != nil {
			t.Fatal(err)
		}
		hops := out.Record.Hops()
		if len(hops) != 2 || hops[0].Sender == nil || hops[1].Sender == nil {
			t.Fatalf("hops %+v, want both with their senders", hops)
		}
		var dropped [2]int64
		for addr, d := range proxy.Stats().Dropped {
			switch addr.String() {
			case hops[0].Sender.Local:
				dropped[0] = int64(d.Up)
			case hops[1].Receiver.Local:
				dropped[1] = int64(d.Down)
			}
		}
		for i, h := range hops {
			if h.Sender.LostBy.Path == nil {
				t.Fatalf("the record does not say how many packets of the %s the path has lost", h.From)
			}
			// The sender does not notice the loss of a bare ack, and a busy machine can drop packets by itself.
			lost := int64(*h.Sender.LostBy.Path)
			if lost < dropped[i]*8/10 || lost > dropped[i]+5 || (dropped[i] > 50) != (i == lossyHop) {
				t.Errorf("the proxy dropped %d packets of the %s, which lost %d", dropped[i], h.From, lost)
			}
			samples, err := store.ReadConnSamples(bytes.NewReader(out.Extras[store.ConnsFile]), h.Sender.ID)
			if err != nil || len(samples) <= 2 {
				t.Errorf("%d samples of the %s, error %v; want some between the first and the last", len(samples), h.From, err)
			}
		}
	}
}
