package trial_test

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"felix/internal/cli"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// Every probe must work in every topology, and over every transport in one topology. Ledger and record must be as for
// a broker, and each role must run in the right process.
func TestProbes(t *testing.T) {
	if apart(t) {
		return
	}
	processes := map[workload.Topology]map[int][]string{ // by number of hops
		workload.TopologyProcesses: {1: {"publisher", "subscriber"}, 2: {"clients", "relay"}},
		workload.TopologySplit:     {1: {"publisher", "runner", "subscriber"}, 2: {"publisher", "relay", "runner", "subscriber"}},
		workload.TopologyInprocess: {1: {"all"}, 2: {"all"}},
	}
	for _, probe := range []workload.Probe{workload.ProbeRaw, workload.ProbeRelay, workload.ProbeEcho, workload.ProbeEchoRelay} {
		for _, network := range []workload.Transport{workload.TransportQUIC, workload.TransportTLS, workload.TransportTCP} {
			for topology, names := range processes {
				if network != workload.TransportQUIC && topology != workload.TopologyProcesses {
					continue
				}
				c := workload.Case{Probe: probe, Transport: network, Topology: topology, Payload: 200, Batch: 8}
				if probe.Echo() {
					c.Batch = 1
				}
				t.Run(fmt.Sprintf("%s/%s/%s", probe, network, topology), func(t *testing.T) {
					s := small(c)
					s.Sizes.Total, s.Sizes.Warmup = 200, 16
					r := run(t, t.Context(), s)
					mustBeValid(t, r)
					if r.Kind != r.Case.Kind() || r.Probe == nil || r.Probe.Name != probe.String() || r.Probe.Transport != network.String() || r.Probe.Hops != probe.Hops() || r.Probe.RTT != probe.Echo() {
						t.Errorf("kind %s, probe %+v", r.Kind, r.Probe)
					}
					var got []string
					for _, p := range r.Processes {
						got = append(got, p.Name)
					}
					if slices.Sort(got); !slices.Equal(got, names[probe.Hops()]) {
						t.Errorf("processes %q, want %q", got, names[probe.Hops()])
					}
					checkProbeFacts(t, r, network)
				})
			}
		}
	}
}

func checkProbeFacts(t *testing.T, r *runrecord.Record, network workload.Transport) {
	t.Helper()
	if r.Config.Broker != nil || r.Config.Client != nil || r.Probe.Unavailable["config.broker"] == "" {
		t.Error("the settings of a broker that is not there")
	}
	readers := []string{"event reader", "relay reader"}[:r.Probe.Hops]
	for _, place := range readers {
		if !slices.ContainsFunc(r.Wakeups, func(w runrecord.Wakeup) bool { return w.Place == place && w.Count > 0 && *w.ItemsPerWakeup > 0 }) {
			t.Errorf("no wake-ups of the %s: %+v", place, r.Wakeups)
		}
	}
	if network != workload.TransportQUIC {
		if r.UDP != nil || r.Rates.WireBytesSent != nil || r.Config.Transport != nil {
			t.Errorf("facts of QUIC over %s", network)
		}
		if runtime.GOOS == "linux" && (len(r.Conns) < 2*r.Probe.Hops || r.Conns[0].TCP == nil || r.Conns[0].Peer == nil) {
			t.Errorf("connection ends %+v, want both of TCP for each of %d hops", r.Conns, r.Probe.Hops)
		}
		return
	}
	if hops := r.Probe.Hops; len(r.Conns) != 2*hops {
		t.Errorf("%d connection ends, want two of each of %d hops", len(r.Conns), hops)
	}
	for _, c := range r.Conns {
		if c.Peer == nil {
			t.Errorf("connection %s has no other end", c.ID)
		}
	}
	payload := r.Counts.Delivered * int64(r.Case.MessageBytes())
	if w := r.Rates.WireBytesSent; w == nil || *w < payload*int64(r.Probe.Hops) {
		t.Errorf("wire bytes %v, want at least %d times %d", w, r.Probe.Hops, payload)
	}
}

// For an echo, EndToEnd is the round trip. Network is one way, as the answering end saw it, and must be shorter.
func TestProbeEchoLatencies(t *testing.T) {
	if apart(t) {
		return
	}
	s := small(workload.Case{Probe: workload.ProbeEchoRelay, Payload: 256})
	s.Sizes.Total = 200
	r := run(t, t.Context(), s)
	mustBeValid(t, r)
	l := r.Latency
	if l.Kind != workload.KindLatency || l.EndToEnd == nil || l.Network == nil || l.EndToEnd.N != r.Counts.Published || l.Network.N != r.Counts.Published {
		t.Fatalf("latency %+v", l)
	}
	if *l.EndToEnd.P50Ns <= *l.Network.P50Ns {
		t.Errorf("round trip p50 %d ns, one way %d ns", *l.EndToEnd.P50Ns, *l.Network.P50Ns)
	}
	for _, s := range r.Subscribers {
		if s.P50Ns != nil {
			t.Error("a subscriber's one-way p50 stands beside round trips")
		}
	}
}

// The relay must copy each message to every subscriber of its stream, whoever published it.
func TestProbeRelayShapes(t *testing.T) {
	racetest.Slow(t)
	if apart(t) {
		return
	}
	for _, c := range []workload.Case{
		{Fanout: 10, Payload: 1024, Batch: 16},
		{Publishers: 4, PubConns: 4, Payload: 64, Batch: 4, Fanout: 2, SubConns: 1},
		{Publishers: 3, Streams: 2, PubConns: 2, Payload: 300, Fanout: 3},
		{Streams: 3, Payload: 32768, Batch: 4},
		{Rate: 2000, Payload: 100, Topology: workload.TopologyInprocess},
	} {
		c.Probe = workload.ProbeRelay
		t.Run(c.Key(), func(t *testing.T) {
			s := small(c)
			s.Sizes.Total = 480
			r := run(t, t.Context(), s)
			mustBeValid(t, r)
			if f := r.Flow; f.Received == nil || f.Sent == nil || *f.Received != r.Counts.Published || *f.Sent != r.Counts.Delivered {
				t.Errorf("flow %+v, want received %d and sent %d", f, r.Counts.Published, r.Counts.Delivered)
			}
			if r.Lossless != runrecord.LosslessYes {
				t.Errorf("lossless %s", r.Lossless)
			}
		})
	}
}

// If the relay is killed, the trial must end at once, and the ledger must say what is missing.
func TestProbeRelayKilled(t *testing.T) {
	if apart(t) {
		return
	}
	s := small(workload.Case{Probe: workload.ProbeRelay, Payload: 1024, Batch: 8})
	s.Sizes.Total = 1 << 30
	killed := false
	s.Progress = func(p runplan.Progress) {
		if p.Phase == "measure" && p.Delivered > 0 && !killed {
			killed = true
			for _, pid := range children(t, "role", "relay") {
				kill(t, pid)
			}
		}
	}
	r := run(t, t.Context(), s)
	if r.Valid || r.Counts.Delivered == 0 {
		t.Errorf("valid %v, delivered %d, reasons %q", r.Valid, r.Counts.Delivered, r.Reasons)
	}
}

func TestProbeRefused(t *testing.T) {
	for _, c := range []workload.Case{
		{Probe: workload.ProbeRelay, Topology: workload.TopologyExternal},
		{Probe: workload.ProbeEcho, Fanout: 2},
		{Probe: workload.ProbeRaw, Publishers: 2},
		{Probe: workload.ProbeRelay, PubConns: 2},
		{Transport: workload.TransportTCP},
	} {
		_, err := target.Resolve(runplan.Spec{Case: c})
		var usage *cli.UsageError
		if !errors.As(err, &usage) {
			t.Errorf("%s: %v, want a usage error", c.Key(), err)
		}
	}
}

// A probe that is too small must be as invalid as any other case. Brokers are compared with probes, and a small probe
// measures only buffers.
func TestProbesObeyTheSizeRule(t *testing.T) {
	if apart(t) {
		return
	}
	for _, probe := range []workload.Probe{workload.ProbeRaw, workload.ProbeRelay} {
		s := small(workload.Case{Probe: probe, Payload: 1024, Batch: 8, Topology: workload.TopologyInprocess})
		s.Sizes.Total, s.Sizes.AllowUndersized = 800, false
		r := run(t, t.Context(), s)
		if r.Valid || r.SizeGrade != string(runsize.GradeUndersized) || !strings.Contains(strings.Join(r.Reasons, " "), "undersized: ") {
			t.Errorf("%v of 0.8 MB: valid %v, size grade %s, reasons %q", probe, r.Valid, r.SizeGrade, r.Reasons)
		}
	}
}
