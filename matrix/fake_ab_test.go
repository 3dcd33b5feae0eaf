//go:build unix

package main

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/cli/failures"
	"felix/internal/machine/sentinel"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/small/optional"
)

// With FAKE_AB, the test binary acts as the latencydemo of a comparison. Its records have every metric that a gate needs.
// The words in FAKE_AB, as ARM:BEHAVIOUR, say what the trials of an arm do. A trial belongs to head if its binary lies in a
// directory head, if it has ARM=head in its environment, or if it measures head's broker.
func init() {
	if filepath.Base(os.Args[0]) == builds.BenchFile && os.Getenv("FAKE_AB") != "" {
		os.Exit(fakePair(os.Args[1:]))
	}
}

// fakeCapacity is the rate above which the latency of a fake search soars, in messages/s.
const fakeCapacity = 8000.0

func fakePair(args []string) int {
	f := pflag.NewFlagSet("fake", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	c := workload.NewCase()
	var sizes workload.Sizes
	caseflags.AddAll(f, &c, &sizes)
	out := f.String("out", "", "")
	profiles := f.String("pprof", "", "")
	f.String("broker-pprof", "", "")
	dryRun := f.Bool("dry-run", false, "")
	version := f.Bool("version", false, "")
	delay := f.Duration("canary-delay", 0, "")
	rate := f.Float64("canary-rate", 0, "")
	check := f.Bool("check", false, "")
	f.String("json", "", "")
	addr := f.String("broker", "", "")
	serve, serveDir := f.String("serve", "", ""), f.String("serve-dir", "", "")
	if err := f.Parse(args); err != nil {
		fmt.Fprintln(os.Stderr, "latencydemo:", err)
		return 2
	}
	seed := optional.OrZero(sizes.Seed)
	if *check {
		return 0
	}
	if f.Arg(0) == "calibrate" { // trusted from 1 ms on, which is more than the p50 of a fake trial
		if os.WriteFile(*out, []byte(`{"schema":"felix.calibration/1","ok":true,"lowest_latency_ns":1000000}`), 0o644) != nil {
			return 1
		}
		return 0
	}
	c, err := c.Resolve()
	if err != nil {
		fmt.Fprintln(os.Stderr, "latencydemo:", err)
		return 2
	}
	head := filepath.Base(filepath.Dir(os.Args[0])) == "head" || os.Getenv("ARM") == "head"
	if *addr != "" { // --bench head: the address of the broker tells the arm
		head = strings.HasSuffix(*addr, fakeHeadAddr)
	}
	does := map[string]bool{}
	for _, word := range strings.Fields(os.Getenv("FAKE_AB")) {
		arm, what, _ := strings.Cut(word, ":")
		if arm == "all" || arm == "head" && head || arm == "base" && !head {
			does[what] = true
		}
	}
	does[os.Getenv("FAKE_LEVEL")] = true
	if *serve != "" { // --repo: the server that was built for the arm tells how fast it is
		text, err := os.ReadFile(filepath.Join(*serveDir, "built"))
		if err != nil {
			fmt.Fprintln(os.Stderr, "latencydemo:", err)
			return 2
		}
		does[strings.TrimSpace(string(text))] = true
	}
	switch {
	case *version && does["other-protocol"]:
		return printVersion(build.Protocol+1, false)
	case *version:
		return printVersion(build.Protocol, false)
	case does["refuse"]:
		err := cli.Usagef("another", "--broker-set: unknown key")
		failures.WriteComplaint(os.Stderr, err)
		cli.PrintError(os.Stderr, "latencydemo", err)
		return 2
	case *dryRun && does["link"]:
		_ = json.NewEncoder(os.Stdout).Encode(runrecord.Plan{Schema: runrecord.PlanSchema, Warnings: []string{"the window is too small"}})
		return 0
	case *dryRun && c.System != workload.SystemFelix:
		plan := runrecord.Plan{
			Schema: runrecord.PlanSchema, Case: runrecord.Case{Key: c.Key(), Case: c},
			Promise: &runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowCutOff, TLS: true},
		}
		if c.System == workload.SystemJetStream {
			plan.Promise.Ack = runrecord.AckStored
		}
		_ = json.NewEncoder(os.Stdout).Encode(plan)
		return 0
	case *dryRun:
		block := runrecord.Setting{Value: "block", From: "policy lossless"}
		broker := map[string]runrecord.Setting{
			"subscriber_queue_policy": block, "log_capacity": {Value: 1024, From: "default"}, "quic_bind": {Value: "127.0.0.1:0", From: "trial"},
		}
		for k, v := range c.BrokerSet {
			broker[k] = runrecord.Setting{Value: v, From: "flag --broker-set"}
		}
		return printPlan(c, sizes, runrecord.Config{
			Broker: broker, Client: map[string]runrecord.Setting{"client_sub_queue_policy": block},
			Transport: map[string]runrecord.Setting{
				"conn_recv_window": {Value: 64 << 20, From: "default"}, "keep_alive_ms": {Value: 9, From: "env FELIX_KEEP_ALIVE_MS"},
			},
		})
	case *addr != "" && c.Topology != workload.TopologyExternal, c.Topology == workload.TopologyExternal && *addr == "":
		fmt.Fprintln(os.Stderr, "latencydemo: --broker needs --topology external")
		return 2
	case does["kill-broker"]: // kills its broker and then never ends by itself
		signal.Ignore(os.Interrupt)
		arm := "base"
		if head {
			arm = "head"
		}
		text, _ := os.ReadFile(filepath.Join(os.Getenv("FAKE_STATE"), "broker-pid-"+arm))
		pid, _ := strconv.Atoi(string(text))
		_ = syscall.Kill(pid, syscall.SIGKILL)
		select {}
	case does["vanish"] && seed >= 3:
		fmt.Fprintln(os.Stderr, "latencydemo: no route to host\nlatencydemo: hint: check the address")
		return 2
	case does["bench-dies"]:
		return 3
	case does["crash"], does["crash-once"] && seed == 3, does["crash-often"] && seed%5 == 0:
		fmt.Fprintln(os.Stderr, "panic: it broke")
		failures.WriteFailure(os.Stderr, finding.CodeCrash.Errorf("the server has ended"))
		return 3
	}
	if does["kill-matrix"] && countBegun()%killsEvery == 0 {
		_ = syscall.Kill(os.Getppid(), syscall.SIGKILL)
		return 1
	}
	if does["tell-pass"] {
		writeState("pass-"+os.Getenv("DB_PASS"), fmt.Sprint(head))
	}
	worse := 1.0
	switch {
	case does["slow"]:
		worse = 2
	case does["crawl"]:
		worse = 16
	case does["fast"]:
		worse = 0.5
	case *delay > 0:
		worse = (200e3 + float64(*delay)) / 200e3
	case *rate > 0:
		worse = 100e3 / *rate
	}
	carried := min(c.Rate, fakeCapacity/worse)
	if c.Overload && c.Rate > carried {
		worse *= 100
	}
	// Add noise of about 1 %. It differs between trials, but is the same whenever a test runs. With other noise each time,
	// a gate whose margin is below the noise would sometimes fail by chance.
	h := fnv.New64a()
	fmt.Fprint(h, seed, head, c.Key())
	if does["jitter"] { // for A/A tests: the arms differ only by chance
		fmt.Fprint(h, os.Getpid())
	}
	worse *= 1 + 0.02*(float64(h.Sum64()%1000)/1000-0.5)
	r := &runrecord.Record{
		Schema: runrecord.Schema, RunID: store.NewSessionID(), StartedAt: time.Now().UTC(), Kind: "case", Valid: true,
		Env: runrecord.MeasuredEnv(os.Environ()), Lossless: runrecord.LosslessYes, SizeGrade: "sized",
		Case:  runrecord.Case{Key: c.Key(), Case: c, Seed: seed, DurationNs: optional.NonZero(int64(sizes.Duration))},
		Build: runrecord.Build{Source: "none", Optimized: true, Go: "go1.26"},
		Host:  runrecord.Host{Fingerprint: "one", Noise: &runrecord.Noise{Grade: "quiet"}},
	}
	if every, _ := sentinel.Every(); every > 0 {
		r.Speed = &runrecord.Speed{Version: sentinel.Version, PerSec: 250_000, Readings: int64(time.Second / every)}
	}
	if does["timer"] {
		r.Config.SyncPeriodNs, r.Rates.WindowNs = int64(time.Second), int64(sizes.Duration)
	}
	if does["erratic"] {
		worse *= []float64{0.7, 1.4}[seed%2]
	}
	if does["link"] {
		r.Warnings = []string{"the link could not keep up"}
	}
	if does["elsewhere"] {
		r.Host.Fingerprint = "another"
	}
	if does["bench"] {
		other := strings.Repeat("cd", 32)
		r.Build.BenchDigest = &other
	}
	r.Latency.Kind = c.LatencyKind()
	r.Counts.Published, r.Counts.Delivered = 1<<20, 1<<20
	if !does["no-percentiles"] {
		p50, p99 := int64(200e3*worse), int64(900e3*worse)
		r.Latency.EndToEnd = &runrecord.Distribution{N: 10_000, P50Ns: &p50, P99Ns: &p99}
	}
	bytes, msgs := 400e6/worse, 100e3/worse
	if c.Overload && c.Rate > 0 {
		msgs = carried
	}
	r.Rates.DeliveredBytesPerSec, r.Rates.DeliveredMsgsPerSec = &bytes, &msgs
	if c.Ramp > 0 {
		r.Rates.CapacityMsgsPerSec = &msgs
	}
	user, system := int64(2e9*worse), int64(0)
	r.Processes = []runrecord.Process{{Name: "broker", UserNs: &user, SystemNs: &system}}
	if sizes.Duration >= runrecord.MinGrowthTime {
		r.Rates.WindowNs = int64(sizes.Duration)
		r.Growth = &runrecord.Growth{Memory: runrecord.Trend{Slope: &runrecord.Slope{}}, Latency: &runrecord.Trend{Slope: &runrecord.Slope{}}}
		if does["leak"] {
			r.Growth.Memory.Slope = &runrecord.Slope{PerMinute: 1e6, Least: 1e6, Most: 1e6}
		}
	}
	if does["restart"] { // the figures of the rest are flawless
		r.Outages = &runrecord.Outages{
			Count: 1, Ns: 2e9, Restarts: 1, First: []runrecord.Outage{{Time: r.StartedAt, Ns: 2e9, Ended: true, Restarted: new(true)}},
			Rest: runrecord.Undisturbed{Ns: int64(time.Minute), Messages: r.Counts.Delivered, Latency: r.Latency.EndToEnd},
		}
		r.Invalidate(finding.CodeOutage.Reason("outage: the server restarted"))
	}
	if does["lose"] {
		r.Valid, r.Reasons = false, []string{"subscriber 0.0: 7 of 1048576 expected messages unaccounted"}
	}
	does["interrupt"] = does["interrupt"] || does["interrupt-later"] && seed == 3
	if does["wait"] && seed == 3 || does["hang-in-churn"] && c.Churn > 0 || does["hang-in-profile"] && *profiles != "" || does["interrupt"] { // waits until it is interrupted
		got := make(chan os.Signal, 1)
		signal.Notify(got, os.Interrupt)
		if does["interrupt"] { // interrupts matrix itself
			_ = syscall.Kill(os.Getppid(), syscall.SIGINT)
		}
		writeState("pids", "here\n")
		<-got
		text := "interrupted"
		r.Valid, r.Interrupted, r.Error, r.Reasons = false, true, &text, []string{text}
	}
	for _, s := range []struct {
		name string
		us   float64
	}{{"network in", 60}, {"broker ingress", 200*worse - 190}, {"network out", 120}} {
		p50 := int64(1e3 * s.us * (1 + 0.02*(float64(h.Sum64()%997)/997-0.5)))
		r.Stages = append(r.Stages, runrecord.Stage{Name: s.name, N: 1000, P50Ns: &p50, P99Ns: &p50})
	}
	if *profiles != "" {
		r.Perturbed = append(r.Perturbed, "pprof "+*profiles)
		if err := fakeProfile(filepath.Join(*out, "broker.cpu.pprof"), map[string]int64{"felix/broker.(*stream).publish": 100, "felix/broker.checksum": int64(100 * (worse - 1))}); err != nil {
			fmt.Fprintln(os.Stderr, "latencydemo:", err)
			return 1
		}
	}
	if does["allocate"] {
		allocated := map[string]int64{"felix/broker.(*stream).publish": 500 * r.Counts.Delivered}
		if does["waste"] {
			allocated["felix/broker.clone"] = 4000 * r.Counts.Delivered
		}
		r.Processes[0].AllocBytes = new(int64(worse * float64(allocated["felix/broker.(*stream).publish"]+allocated["felix/broker.clone"])))
		if strings.Contains(*profiles, "heap") && fakeHeap(filepath.Join(*out, "broker.heap.pprof"), allocated) != nil {
			return 1
		}
	}
	line, err := r.Encode()
	if err != nil {
		return 1
	}
	_, _ = os.Stdout.Write(line)
	if !r.Valid {
		return 1
	}
	return 0
}
