package runrecord

import (
	"testing"

	"felix/internal/plan/workload"

	"github.com/google/go-cmp/cmp"
)

func TestOnlyTheTailOfAnOlderBenchIsIncomparable(t *testing.T) {
	loops, kernel := Host{AwakeBy: new("busy loops")}, Host{AwakeBy: new("kernel")}
	today := &Record{Method: CurrentMethod, Host: loops}
	tail := []Metric{P90, P99, P999, MaxLatency, PublishP99Fill, ConnectP99, "p95_ns"}
	all := append([]Metric{P50, AckP50, ConnectP50, CPUSecondsPerGB, PeakRSSBytes, DeliveredBytesPerSec}, tail...)
	for _, tt := range []struct {
		name string
		a, b Measuring
		want []Metric
	}{
		{"old loops against new ones", MeasuringOf(&Record{Host: loops}), MeasuringOf(today), tail},
		{"no loops today against old ones", MeasuringOf(&Record{Method: CurrentMethod}), MeasuringOf(&Record{Host: loops}), tail},
		{"old loops on another machine", MeasuringOf(&Record{Host: kernel, Machines: []Machine{{Host: loops}}}), MeasuringOf(today), tail},
		{"old loops in one trial", MeasuringOf(&Record{Host: loops}, &Record{}), MeasuringOf(today), tail},
		{"kept awake by the kernel", MeasuringOf(&Record{Host: kernel}), MeasuringOf(today), nil},
		{"a busy watch at a fixed rate", Measuring{Method: MethodYieldingLoops, Paced: true}, MeasuringOf(today), []Metric{P99, P999, MaxLatency, PublishP99Fill}},
		{"a busy watch in a closed loop", Measuring{Method: MethodYieldingLoops}, MeasuringOf(today), nil},
		{"a busy watch in both", Measuring{Method: MethodYieldingLoops, Paced: true}, Measuring{Paced: true}, nil},
		{"both old", MeasuringOf(&Record{Host: loops}), MeasuringOf(&Record{}), nil},
		{"a crash today", MeasuringOf(today, &Record{}), MeasuringOf(today), nil},
	} {
		var got []Metric
		for _, m := range all {
			if !tt.a.Comparable(tt.b, m) {
				got = append(got, m)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestABrokerWithFixedThreadsIsAnotherMeasurement(t *testing.T) {
	for _, tt := range []struct {
		name       string
		c          workload.Case
		variable   string
		comparable bool
	}{
		{name: "a plain run"},
		{"--cpus", workload.Case{CPUs: "broker=0"}, "", true},
		{"GOMAXPROCS", workload.Case{}, "2", true},
		{"a running broker", workload.Case{Topology: workload.TopologyExternal}, "", true},
	} {
		tt.c.Load = workload.LoadClosed
		by := func(m Method) Measuring {
			broker := Process{Name: "broker", GOMAXPROCS: new(1)}
			return MeasuringOf(&Record{Method: m, Case: Case{Case: tt.c}, Env: map[string]string{"GOMAXPROCS": tt.variable}, Processes: []Process{broker}})
		}
		if diff := cmp.Diff(tt.comparable, by(MethodSparingWatch).Comparable(by(CurrentMethod), P50)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestAServerThatWasStartedOtherwiseIsAnotherMeasurement(t *testing.T) {
	const nats, redis, closed, open, flood = workload.SystemNATS, workload.SystemRedis, workload.LoadClosed, workload.LoadOpen, workload.LoadFlood
	serve := []string{"--serve", "./server"}
	for _, tt := range []struct {
		name    string
		c       workload.Case
		command []string
		want    Distortion
	}{
		{"lone messages of Felix", workload.Case{Load: closed}, nil, Undistorted},
		{"of NATS", workload.Case{System: nats, Load: closed}, nil, DistortedByThreads},
		{"of a pinned NATS", workload.Case{System: nats, Load: closed, CPUs: "broker=0"}, nil, Undistorted},
		{"of Redis", workload.Case{System: redis, Load: closed}, nil, Undistorted},
		{"of the user's Redis, which may be in Go", workload.Case{System: redis, Load: closed}, serve, DistortedByThreads},
		{"--procs", workload.Case{Load: closed, Procs: 1}, nil, DistortedByStart},
		{"Felix at a rate", workload.Case{Load: open}, nil, DistortedByStart},
		{"with --timer-slack", workload.Case{Load: open, TimerSlack: 1000}, nil, Undistorted},
		{"a flood of NATS", workload.Case{System: nats, Load: flood}, nil, DistortedByStart},
		{"of the user's", workload.Case{System: nats, Load: flood}, serve, Undistorted},
		{"the user's server in a gate", workload.Case{System: nats, Load: open, CPUs: "broker=0"}, []string{"--target=built.yml"}, Undistorted},
		{"a running server", workload.Case{System: nats, Load: open, Topology: workload.TopologyExternal}, nil, Undistorted},
	} {
		by := func(m Method) Distortion {
			r := &Record{Method: m, Case: Case{Case: tt.c, Total: new(int64(1e6))}, Command: tt.command, Processes: []Process{{GOMAXPROCS: new(1)}}}
			return MeasuringOf(r).Distortion(P50)
		}
		if diff := cmp.Diff([]Distortion{tt.want, Undistorted}, []Distortion{by(MethodShippedThreads), by(CurrentMethod)}); diff != "" {
			t.Errorf("%s, then and today (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestOtherClientsAreAnotherMeasurement(t *testing.T) {
	for _, tt := range []struct {
		name       string
		c          workload.Case
		policyFrom string
		want       Distortion
	}{
		{"a queue that production made block", workload.Case{}, "policy production", DistortedByClients},
		{"that the user made block", workload.Case{}, "flag --client-set", Undistorted},
		{"a connection each", workload.Case{Publishers: 8, PubConns: 8}, "", DistortedByClients},
		{"on NATS", workload.Case{System: workload.SystemNATS, Publishers: 8, PubConns: 8}, "", Undistorted},
		{"the lead of many streams", workload.Case{Load: workload.LoadSaturate, Streams: 80}, "", DistortedByClients},
		{"of a few", workload.Case{Load: workload.LoadSaturate, Streams: 8}, "", Undistorted},
	} {
		by := func(m Method) Distortion {
			config := Config{Client: map[string]Setting{"client_sub_queue_policy": {From: tt.policyFrom}}}
			return MeasuringOf(&Record{Method: m, Case: Case{Case: tt.c}, Config: config}).Distortion(P50)
		}
		if diff := cmp.Diff([]Distortion{tt.want, Undistorted}, []Distortion{by(MethodEqualServers), by(CurrentMethod)}); diff != "" {
			t.Errorf("%s, then and today (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestStreamsReadByALibraryAreAnotherMeasurement(t *testing.T) {
	for _, tt := range []struct {
		system     string
		fanout     int
		comparable bool
	}{{"redis-streams", 1, false}, {"redis-streams", 0, true}, {"redis", 1, true}} {
		c := workload.Case{Fanout: tt.fanout, NoSubscribers: tt.fanout == 0}
		if err := c.System.UnmarshalText([]byte(tt.system)); err != nil {
			t.Fatal(err)
		}
		by := func(m Method) Measuring { return MeasuringOf(&Record{Method: m, Case: Case{Case: c}}) }
		if diff := cmp.Diff(tt.comparable, by(MethodShortTurns).Comparable(by(CurrentMethod), CPUSecondsPerGB)); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt, diff)
		}
	}
}

func TestLooseThreadsOfAnOlderBench(t *testing.T) {
	for _, tt := range []struct {
		name string
		c    workload.Case
		want Distortion
	}{
		{"a flood", workload.Case{Load: workload.LoadFlood}, DistortedByLooseThreads},
		{"a saturating load", workload.Case{Load: workload.LoadSaturate}, DistortedByLooseThreads},
		{"many messages in flight", workload.Case{Load: workload.LoadClosed, Inflight: 16}, DistortedByLooseThreads},
		{"a running broker", workload.Case{Load: workload.LoadFlood, Topology: workload.TopologyExternal}, DistortedByLooseThreads},
		{"lone messages", workload.Case{Load: workload.LoadClosed, Inflight: 1, Publishers: 1, Lone: true}, Undistorted},
		{"a fixed rate", workload.Case{Load: workload.LoadOpen, Rate: 1000}, Undistorted},
		{"--procs", workload.Case{Load: workload.LoadFlood, Procs: 1}, Undistorted},
		{"NATS", workload.Case{Load: workload.LoadFlood, System: workload.SystemNATS}, Undistorted},
	} {
		by := func(m Method) Distortion {
			return MeasuringOf(&Record{Method: m, Case: Case{Case: tt.c, Total: new(int64(1e6))}, Processes: []Process{{Name: "broker", GOMAXPROCS: new(2)}}}).Distortion(P50)
		}
		if diff := cmp.Diff([]Distortion{tt.want, Undistorted}, []Distortion{by(MethodShippedClients), by(CurrentMethod)}); diff != "" {
			t.Errorf("%s, then and today (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestManyClientsOfAnOlderBench(t *testing.T) {
	for _, tt := range []struct {
		name string
		c    workload.Case
		want Distortion
	}{
		{"two saturating publishers", workload.Case{Load: workload.LoadSaturate, Publishers: 2, System: workload.SystemNATS}, DistortedByManyClients},
		{"one", workload.Case{Load: workload.LoadSaturate, Publishers: 1}, Undistorted},
		{"a flood of many clients", workload.Case{Load: workload.LoadFlood, Batch: 1, Publishers: 80, PubConns: 80}, DistortedByManyClients},
		{"in batches", workload.Case{Load: workload.LoadFlood, Batch: 64, Publishers: 80, PubConns: 80}, Undistorted},
		{"at a fixed rate", workload.Case{Load: workload.LoadOpen, Rate: 1000, Batch: 1, Publishers: 80, PubConns: 80}, Undistorted},
	} {
		by := func(m Method) Distortion {
			return MeasuringOf(&Record{Method: m, Case: Case{Case: tt.c, Total: new(int64(1e6))}}).Distortion(P50)
		}
		if diff := cmp.Diff([]Distortion{tt.want, Undistorted}, []Distortion{by(MethodFixedThreads), by(CurrentMethod)}); diff != "" {
			t.Errorf("%s, then and today (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestLongRunsOfAnOlderBench(t *testing.T) {
	flood, loop := workload.Case{Load: workload.LoadFlood, Batch: 64}, workload.Case{Load: workload.LoadClosed, Batch: 1, Fanout: 10}
	for name, tt := range map[string]struct {
		c    Case
		want []Metric
	}{
		"a flood":                 {Case{Case: flood}, []Metric{P99, PeakRSSBytes, AllocBytesPerDelivery}},
		"a flood of a given size": {Case{Case: flood, Total: new(int64(1e6))}, nil},
		"a saturating load":       {Case{Case: workload.Case{Load: workload.LoadSaturate, Batch: 64}}, nil},
		"ten subscribers":         {Case{Case: loop, MaxDeliveries: workload.DefaultMaxDeliveries}, []Metric{PeakRSSBytes, AllocBytesPerDelivery}},
		"the case of the gate":    {Case{Case: loop, MaxDeliveries: 40_000}, nil},
	} {
		by := func(m Method) Measuring { return MeasuringOf(&Record{Method: m, Case: tt.c}) }
		var moved []Metric
		for _, m := range []Metric{DeliveredBytesPerSec, P99, PeakRSSBytes, AllocBytesPerDelivery} {
			if !by(MethodFairTurns).Comparable(by(CurrentMethod), m) {
				moved = append(moved, m)
			}
		}
		if diff := cmp.Diff(tt.want, moved); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
