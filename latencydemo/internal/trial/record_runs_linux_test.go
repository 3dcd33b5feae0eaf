package trial_test

import (
	"context"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/runplan"
)

// recordedRun is one run for the test of the record, with what the record must show.
type recordedRun struct {
	name        string
	spec        runplan.Spec
	grade       runsize.Grade
	warning     string        // a part of a warning
	steady      bool          // long and even enough for a steady rate
	kernelDrops bool          // receive buffers are too small for the load
	interrupt   time.Duration // after so much measuring the run is interrupted; 0: never
}

// run runs the spec for at most 5 minutes. A run that does not end by itself is interrupted.
func (r *recordedRun) run(t *testing.T) *recorder.Outcome {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var measuring time.Time
	r.spec.Progress = func(p runplan.Progress) {
		if p.Phase != "measure" {
			return
		}
		if measuring.IsZero() {
			measuring = time.Now()
			exertRuntime()
		}
		if r.interrupt > 0 && p.Published > 1000 && time.Since(measuring) > r.interrupt {
			cancel()
		}
	}
	out, err := trial.Run(ctx, resolve(t, r.spec))
	if err != nil {
		t.Fatalf("%s: %v", r.name, err)
	}
	return out
}

// exertRuntime makes this process collect garbage and wait for a mutex, so that neither count is 0. There are many
// waits, because the runtime samples only one in eight.
func exertRuntime() {
	var mu sync.Mutex
	var waiting sync.WaitGroup
	mu.Lock()
	for range 200 {
		waiting.Go(func() {
			mu.Lock()
			mu.Unlock() //nolint:staticcheck // waiting is the point
		})
	}
	runtime.GC()
	mu.Unlock()
	waiting.Wait()
}

// recordedRuns returns a few runs, which together give every field a value.
func recordedRuns(t *testing.T) []recordedRun {
	t.Setenv("GOMEMLIMIT", "3GiB")
	spec := func(c workload.Case, z runplan.Sizes) runplan.Spec {
		z.Seed, z.IdleTimeout = 7, 4*time.Second
		return runplan.Spec{Case: c, Sizes: z, Stderr: os.Stderr, Args: []string{"--payload", "256", "a b"}}
	}
	// Two tenants offer nine times what their subscribers read.
	overload := func(acks workload.Acks, broker, client map[string]string) runplan.Spec {
		c := labCase(t, workload.Case{
			Payload: 1000, Batch: 10, Acks: acks, Policy: workload.PolicyProduction, Overload: true, Topology: workload.TopologyInprocess,
			BrokerSet: broker, ClientSet: client, TransportSet: map[string]string{"stream_recv_window": "64KiB"},
		}, map[string]string{"tenants": "a:3000,b:1500", "slow": "*:250kB"})
		return spec(c, runplan.Sizes{Duration: 500 * time.Millisecond, Warmup: 20})
	}
	diagnosed := func(s runplan.Spec) runplan.Spec {
		s.Diagnose = true
		return s
	}
	return []recordedRun{
		{
			name: "latency", grade: runsize.GradeNone,
			spec: spec(workload.Case{Payload: 256, Fanout: 2}, runplan.Sizes{Total: 1200, Duration: time.Hour, Warmup: 50, SendWindow: 8 << 20, TraceEvery: 1}),
		},
		{
			name: "throughput that ends by the size rule", grade: runsize.GradeSized,
			spec: spec(workload.Case{Payload: 2048, Batch: 64, Topology: workload.TopologySplit, TransportSet: map[string]string{"recv_gate_bytes": "60000", "stream_recv_window": "4MiB"}}, runplan.Sizes{Warmup: 500}),
		},
		{
			name: "small receive buffers", grade: runsize.GradeUndersized, warning: "undersized", kernelDrops: true,
			spec: spec(workload.Case{Payload: 8192, Batch: 8, Topology: workload.TopologyInprocess, TransportSet: map[string]string{"udp_recv_buffer": "8KiB"}}, runplan.Sizes{Total: 800, Warmup: 8, AllowUndersized: true}),
		},
		{
			name: "drops at the subscriber queue", grade: runsize.GradeNone, warning: "latencies cover only delivered messages",
			spec: diagnosed(overload(workload.AcksNone, map[string]string{"subscriber_queue_max_bytes": "64KiB", "subscriber_egress_max_bytes": "64KiB"}, blockingClient)),
		},
		{
			name: "drops at the writer", grade: runsize.GradeNone, warning: "latencies cover only delivered messages",
			spec: overload(workload.AcksNone, map[string]string{"subscriber_lane_queue_depth": "1", "subscriber_queue_policy": "block"}, blockingClient),
		},
		{
			name: "drops at the client", grade: runsize.GradeNone, warning: "latencies cover only delivered messages",
			spec: overload(workload.AcksNone, nil, map[string]string{"client_sub_queue_policy": "drop_new", "client_sub_queue_capacity": "4"}),
		},
		{
			name: "drops at the ingress", grade: runsize.GradeNone, warning: "not lossless",
			spec: overload(workload.AcksNone, map[string]string{"subscriber_queue_max_bytes": "64KiB", "subscriber_egress_max_bytes": "64KiB", "subscriber_queue_policy": "block", "subscriber_lane_queue_policy": "block", "pub_conn_inflight_bytes": "32KiB"}, blockingClient),
		},
		{
			name: "refused at the ingress", grade: runsize.GradeNone, warning: "not lossless",
			spec: overload(workload.AcksPerBatch, map[string]string{"subscriber_queue_max_bytes": "64KiB", "subscriber_egress_max_bytes": "64KiB", "subscriber_queue_policy": "block", "subscriber_lane_queue_policy": "block", "pub_conn_inflight_bytes": "32KiB"}, blockingClient),
		},
		{
			name: "relay", grade: runsize.GradeUndersized, warning: "undersized",
			spec: spec(workload.Case{Payload: 1024, Batch: 8, Probe: workload.ProbeRelay}, runplan.Sizes{Total: 8000, Warmup: 80, AllowUndersized: true}),
		},
		{
			name: "over a link", grade: runsize.GradeUndersized, warning: "undersized",
			spec: spec(workload.Case{
				Payload: 1024, Batch: 8, Fanout: 2, Link: linkOf(t, "rtt=2ms,rate=50mbit,loss=1%,queue=16kB"),
			}, runplan.Sizes{Total: 8000, Warmup: 80, AllowUndersized: true}),
		},
		{
			name: "interrupted", grade: runsize.GradeNone, interrupt: 3 * time.Second, steady: true,
			spec: spec(workload.Case{Payload: 256, Topology: workload.TopologyInprocess}, runplan.Sizes{Duration: time.Hour, Warmup: 20}),
		},
	}
}

// unclaimed lists the fields of a record that these runs cannot check: no run fills them, or a wrong value would not be
// noticed. The text names another test that checks the field, or says why none can.
var unclaimed = map[string]string{
	"findings[].advice":     "TestAdviceEndsItsFinding in latencydemo/systems",
	"config.sync_period_ns": "TestSyncPeriodReachesTheRecord in latencydemo/systems",
	"findings[].counts.n":   "TestFindingsCount in package measure",
	"findings[].counts.of":  "TestFindingsCount in package measure",
	"processes[].threads":   "TestPlacementHoldsAndIsPutBack, and TestThreadsOfAProcess in package recorder",
	"server_set":            "TestRunningContainers in latencydemo",
	"conns[].tcp":           "TestConnMeterAgreesWithSS in package meters, and TestManyConnections in latencydemo/systems",
	"reported":              "TestServerTellsItsStory",
	"processes[].reported":  "TestReportedUsageStandsIn in package recorder",
	"host.noise.busiest":    "a quiet machine has none; TestOtherProgramsNameTheBusiest in internal/judge/causes, and TestPlantedBottlenecks",
	"server_limits":         "TestServerWindow in package mqtt, and TestThrottleTime in package kafka",
	"activity":              "its CPU times are claimed here; TestOnlyTheWaitsOfWorkingThreadsCount in recorder, and TestPlantedBottlenecks in latencydemo",
	"bottleneck":            "TestRecordedPlants in internal/judge/causes",
	"windows":               "TestWindowThatBoundsTheRateIsNamed in recorder",
	"server_memory":         "TestManyConnections in latencydemo/systems",
	"outages":               "TestLongRunGoesOnAfterEachOutage",
	"limits":                "TestOneCommandLine in internal/repo",
	"steps":                 "TestTheLoadFollowsItsSteps and TestRecoveryAfterABurst",
	"crowd":                 "TestCrowdsOfEverySystem in latencydemo/systems",
	"nodes":                 "TestNATSClusterOfThree in latencydemo",
	"machines":              "TestClusterOfTwo in latencydemo", "latency.one_way": "TestClusterClocks in latencydemo",
	"processes[].peak_of_trial": "TestPeakOfARunningBroker",
	"processes[].gaps":          "TestSuspendedProcessIsNamed: here only chance makes gaps",
	"session_id":                "TestABKeepsPairs in matrix", "trial": "TestABKeepsPairs in matrix", "arm": "TestABKeepsPairs in matrix",
	"pair": "TestABKeepsPairs in matrix", "order": "TestABKeepsPairs in matrix", "together": "TestABKeepsPairs in matrix",
	"slices":    "TestRealServers in matrix",
	"server_id": "TestRealServers in matrix",
	"cause":     "TestBrokenHeads in matrix/planted", "server_output": "TestBrokenHeads in matrix/planted",
	"bench": "TestABBenchHead in matrix", "bench_build": "TestABBenchHead in matrix",
	"probe.against": "against.txtar of latencydemo", "probe.ratio": "against.txtar of latencydemo", "probe.paired": "against.txtar of latencydemo",
	"backlog":           "TestJetStreamBacklog in nats",
	"reply":             "TestRepliesOfEachSystem in systems",
	"fault":             "TestKilledServer in systems",
	"anomalies":         "TestAnomaliesCountInEveryPhase in judge",
	"phases":            "TestPhasesDivideTheTrial",
	"own_delays":        "TestWhosePausesTheyAre in judge",
	"counts.final_read": "TestFinalReadDecidesWhatIsLost", "subscribers[].final_read": "TestFinalReadDecidesWhatIsLost",
	"counts.others":      "TestStrangersOnFelix",
	"counts.not_awaited": "TestSubscribersFallBehind", "subscribers[].not_awaited": "TestSubscribersFallBehind",
	"subscription_delay": "TestMQTTReportsLateSubscriptions in mqtt", "promise.may_resend": "TestMQTTResends in mqtt",
	"path": "TestPathBetweenRedisStreams in latencydemo", "promise.path_to": "TestPathBetweenRedisStreams in latencydemo",
	"promise.failover_loses": "TestClusterFaults in kafka",
	"promise.delivery":       "TestGroupFaults", "promise.order": "TestGroupFaults",
	"rates.lead": "TestSaturatingLoad", "case.warmup_ns": "TestSaturatingLoad",
	"rates.capacity_msgs_per_sec": "TestRampFindsTheCapacity",
	"top_functions":               "pprof.txtar of latencydemo",
	"files":                       "pprof.txtar of latencydemo",
	"link.up.dropped_loss: swapped with link.up.dropped_queue":     "TestLinkLosesPackets",
	"link.down.dropped_loss: swapped with link.down.dropped_queue": "TestLinkLosesPackets",
	"build.code_sha256":     "TestABBuildsCommits in matrix",
	"config.system":         "TestContract in latencydemo/systems",
	"build.quic_go":         "TestBuiltBinaries in internal/build: the binary of a test does not name its modules",
	"subscribers[].members": "TestGroupFaults in latencydemo/driver/drivertest", "subscribers[].duplicated": "TestGroupFaults", "subscribers[].reordered": "TestGroupFaults",
	"write_trace":   "TestTracedWritesAddUp",
	"trimmed":       "TestTrimmedRecordSaysWhatIsMissing",
	"counts.failed": "TestFaultsHaveTheirOwnCounts", "counts.discarded_on_close": "TestFaultsHaveTheirOwnCounts",
	"counts.unaccounted": "TestFaultsHaveTheirOwnCounts", "counts.duplicate": "TestFaultsHaveTheirOwnCounts",
	"counts.reordered": "TestFaultsHaveTheirOwnCounts", "counts.foreign": "TestFaultsHaveTheirOwnCounts",
	"counts.corrupt": "TestFaultsHaveTheirOwnCounts", "counts.late_warmup": "TestFaultsHaveTheirOwnCounts",
	"subscribers[].duplicate": "TestFaultsHaveTheirOwnCounts", "subscribers[].unaccounted": "TestFaultsHaveTheirOwnCounts",
	"tenants[].unaccounted":         "each tenant is held to its subscriber",
	"conns[].warmup_losses.packets": "TestLossesOfTheWarmup in validity: chance decides whether a warm-up has any", "conns[].warmup_losses.own_queue": "likewise",
	"conns[].warmup_losses":      "likewise",
	"conns[].send_errors":        "TestFailedSendCallsAreSaid",
	"conns[].held.congestion_ns": "TestHeldBackRecord", "conns[].held.conn_credit_ns": "TestHeldBackRecord", "conns[].held.stream_credit_ns": "TestHeldBackRecord",
	"conns[].held.nothing_to_send_ns": "TestHeldBackRecord", "conns[].held.socket_ns": "TestHeldBackRecord", "conns[].held.working_ns": "TestHeldBackRecord",
	"conns[].held.data_blocked": "TestHeldBackRecord", "conns[].held.stream_data_blocked": "TestHeldBackRecord", "conns[].held.timeouts": "TestHeldBackRecord",
	"conns[].lost_by.path":                             "TestLossIsAttributed: loopback loses nothing",
	"udp.sndbuf_errors":                                "TestUDPCounters in internal/machine/netstat: loopback has no queue that could be full",
	"udp.in_datagrams: swapped with udp.out_datagrams": "what goes out comes in on loopback; TestUDPCounters in internal/machine/netstat",

	"latency.end_to_end.coarse_hdr": "TestAnyPercentile in internal/record/runrecord", "latency.network.coarse_hdr": "only end_to_end has it",
	"latency.ack_rtt.coarse_hdr": "only end_to_end has it", "latency.publish_delay.coarse_hdr": "only end_to_end has it",
	"latency.ack_rtt.p999_ns": "it takes 10,000 samples; end_to_end has them", "latency.publish_delay.p999_ns": "it takes 10,000 samples; end_to_end has them",
	"intervals[].p99_ns": "claimed of every interval with 1,200 deliveries, but a busy machine may have none",
	"tenants[].p99_ns":   "it takes 1,000 deliveries, which an overloaded tenant does not get here",

	"episodes": "chance decides whether a run has any; TestEachCauseUnderEachLoad in measure/episode", "episode_totals": "likewise",
	"growth": "it takes a long run; TestShapesOfMemory in measure/drift",
	"drift":  "it takes a long run; TestShapesOfMemory in measure/drift", "traces.held_back": "TestStagesLeaveOutAStalledSubscriber",

	"rates.late_end_ns": "it takes a stall at the end; TestAStallIsLatencyWhereverTheRunEnds in validity",

	"clock.drift_ns": "the clocks agree to some nanoseconds, and may agree to all; latencydemo/internal/measure tests the check",
	"clock.base_error_ns: swapped with clock.drift_ns": "both are some nanoseconds",
	"host.awake_by":                    "TestAwake",
	"host.throttling":                  "TestThrottlingIsReported",
	"versions":                         "TestContract in latencydemo/systems",
	"host.noise.steal":                 "a machine of its own has none; internal/machine/noise tests it",
	"host.noise.others_cpu":            "a quiet machine has none; internal/machine/noise tests it",
	"processes[].involuntary_switches": "a quiet machine has none",
	"stages[].p50_ns":                  "a stage can be shorter than the clock's step",
	"conns[].lost_by.kernel: swapped with conns[].lost_by.own_queue": "TestLossInTheReceiversQueue",
	"conns[].lost_by.kernel: swapped with conns[].lost_by.path":      "TestLossIsAttributed",
	"conns[].lost_by.own_queue: swapped with conns[].lost_by.path":   "TestLossInTheReceiversQueue",
}
