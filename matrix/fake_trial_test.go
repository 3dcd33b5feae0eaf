//go:build unix

package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/build"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// fakeTrial acts as a latencydemo that measures nothing. The words in FAKE, as PAYLOAD:BEHAVIOUR, say what the trials with
// a payload do. All other trials are valid and end at once. FAKE_STATE is a directory in which the trials are counted.
func fakeTrial(args []string) int {
	if len(args) == 1 && args[0] == "sleep" {
		signal.Ignore(os.Interrupt, syscall.SIGTERM)
		select {}
	}
	f := pflag.NewFlagSet("fake", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	c := workload.NewCase()
	var sizes workload.Sizes
	caseflags.AddAll(f, &c, &sizes)
	out := f.String("out", "", "")
	dryRun := f.Bool("dry-run", false, "")
	version := f.Bool("version", false, "")
	check := f.Bool("check", false, "")
	f.String("json", "", "")
	if err := f.Parse(args); err != nil {
		fmt.Fprintln(os.Stderr, "latencydemo:", err)
		return 2
	}
	c, err := c.Resolve()
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "latencydemo:", err)
		return 2
	case *version:
		return printVersion(build.Protocol, true)
	case *check:
		return 0
	case *dryRun:
		return printPlan(c, sizes, runrecord.Config{})
	}
	if f.Arg(0) == "calibrate" { // trusted from 150 us on, which is more than the p50 of a fake trial
		text := `{"schema":"felix.calibration/1","ok":true,"lowest_latency_ns":150000,"highest_msgs_per_sec":1000}`
		if os.WriteFile(*out, []byte(text), 0o644) != nil {
			return 1
		}
		return 0
	}
	behaviour := ""
	for _, word := range strings.Fields(os.Getenv("FAKE")) {
		if payload, b, _ := strings.Cut(word, ":"); payload == strconv.Itoa(c.Payload) || payload == "all" {
			behaviour = b
		}
	}
	return behave(behaviour, c, sizes, optional.OrZero(sizes.Seed), *out)
}

// printVersion answers --version, as JSON if the arguments ask for that.
func printVersion(protocol int, dirty bool) int {
	if !slices.Contains(os.Args, "--json") {
		fmt.Println("latencydemo  (fake)")
		return 0
	}
	fmt.Printf(`{"protocol":%d,"commit":%[2]q,"tree_digest":%[2]q,"bench_digest":%[2]q,"dirty":%[3]t,"pgo":%[3]t,`+
		`"source":"ldflags","go":"go1.26","quic_go":"v0","optimized":true}`, protocol, strings.Repeat("ab", 20), dirty)
	return 0
}

// printPlan answers --dry-run.
func printPlan(c workload.Case, sizes workload.Sizes, config runrecord.Config) int {
	planned := runrecord.Case{
		Key: c.Key(), Case: c, Total: optional.NonZero(sizes.Total), DurationNs: optional.NonZero(int64(sizes.Duration)),
		Warmup: sizes.Warmup, WarmupNs: int64(sizes.WarmupTime), SendWindow: cmp.Or(sizes.SendWindow, 64<<20),
		MaxDeliveries: cmp.Or(sizes.MaxDeliveries, workload.DefaultMaxDeliveries),
	}
	plan := runrecord.Plan{Schema: runrecord.PlanSchema, Case: planned, Lossless: runrecord.LosslessYes, Config: config}
	_ = json.NewEncoder(os.Stdout).Encode(plan) // matrix reports a plan that is missing
	return 0
}

func behave(behaviour string, c workload.Case, sizes workload.Sizes, seed uint64, out string) int {
	r := &runrecord.Record{
		Schema: runrecord.Schema, RunID: store.NewSessionID(), StartedAt: time.Now().UTC(), Kind: "case", Valid: true,
		Env: runrecord.MeasuredEnv(os.Environ()), Lossless: runrecord.LosslessYes, SizeGrade: "n/a",
		Case:  runrecord.Case{Key: c.Key(), Case: c, Seed: seed, MaxDeliveries: workload.DefaultMaxDeliveries},
		Build: runrecord.Build{Source: "none", Optimized: true},
		Host:  runrecord.Host{Noise: &runrecord.Noise{Grade: "quiet"}},
	}
	r.Latency.Kind = c.LatencyKind()
	p50 := int64(100_000)
	r.Latency.EndToEnd = &runrecord.Distribution{N: 1000, P50Ns: &p50}
	words := strings.Split(behaviour, ",")
	n := count(c.Payload)
	switch words[0] {
	case "hang":
		// Start a child process. If matrix did not kill it, it would keep the pipes open and run beside later trials.
		exe, err := os.Executable()
		if err != nil {
			return 9
		}
		child := exec.Command(exe, "sleep")
		child.Stdout, child.Stderr = os.Stdout, os.Stderr
		if err := child.Start(); err != nil {
			return 9
		}
		signal.Ignore(os.Interrupt)
		writeState("pids", fmt.Sprintf("%d %d\n", os.Getpid(), child.Process.Pid))
		fmt.Fprintln(os.Stderr, "hanging")
		select {}
	case "crash":
		fmt.Fprintln(os.Stderr, "panic: the trial broke")
		return 3
	case "no-server":
		fmt.Fprint(os.Stderr, "latencydemo: --system nats: no nats-server\nlatencydemo: hint: install it\n")
		return 2
	case "crash-once":
		if n == 1 {
			fmt.Fprintln(os.Stderr, "panic: the trial broke")
			return 3
		}
	case "killed":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	case "garbage":
		w := bufio.NewWriter(os.Stdout)
		for i := range 40_000 {
			fmt.Fprintf(w, "%d not a record \x00\xff\n", i)
		}
		fmt.Fprint(w, `{"schema":"felix.run/1","run_id":`)
		_ = w.Flush()
		return 0
	case "other":
		r.Case.Key = "payload=1 of another case"
	case "invalid":
		r.Valid, r.Reasons = false, []string{"unaccounted: 3 deliveries"}
		fmt.Fprintln(os.Stderr, "latencydemo: INVALID RUN")
	case "undersized":
		r.Case.DurationNs = optional.NonZero(int64(sizes.Duration))
		r.Invalidate(finding.CodeUndersized.Reason("undersized: lasted 1s"))
	case "noisy-first": // the first two trials of the cell are noisy
		if n <= 2 {
			r.Host.Noise.Grade = "noisy"
		}
	case "hold": // from the given number of trials on, none ends
		if limit, _ := strconv.ParseInt(words[1], 10, 64); countBegun() >= limit {
			<-time.After(time.Minute)
		}
	case "slow":
		<-time.After(1500 * time.Millisecond)
	case "drift": // each trial of the session is slower than the one before
		p50 = int64(1000 + 10*count(-1))
	case "drain": // waits until it is interrupted
		got := make(chan os.Signal, 1)
		signal.Notify(got, os.Interrupt)
		writeState("pids", fmt.Sprintf("%d\n", os.Getpid()))
		<-got
		text := "interrupted"
		r.Valid, r.Interrupted, r.Error, r.Reasons = false, true, &text, []string{text}
	case "fill": // fills the disk to the last byte; the trial is valid
		if err := os.MkdirAll(out, 0o755); err != nil {
			return 1
		}
		f, err := os.Create(filepath.Join(out, "large"))
		if err != nil {
			return 1
		}
		for block := make([]byte, 64<<10); ; {
			if _, err := f.Write(block); err == nil {
				continue
			}
			if len(block) == 1 {
				break
			}
			block = block[:len(block)/2]
		}
		_ = f.Close()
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

// countBegun returns how many trials have called it, including this one. Trials that overlap get different numbers.
func countBegun() int64 {
	f, err := os.OpenFile(filepath.Join(os.Getenv("FAKE_STATE"), "begun"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	_, _ = f.WriteString(".")
	begun, _ := f.Seek(0, io.SeekCurrent)
	return begun
}

// count returns how many trials with that payload have begun, including this one. It needs no lock, because trials do not
// overlap.
func count(payload int) int {
	dir := os.Getenv("FAKE_STATE")
	if dir == "" {
		return 1
	}
	name := filepath.Join(dir, "count"+strconv.Itoa(payload))
	text, _ := os.ReadFile(name)
	n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	_ = os.WriteFile(name, []byte(strconv.Itoa(n+1)), 0o644)
	return n + 1
}

func writeState(name, text string) {
	_ = os.WriteFile(filepath.Join(os.Getenv("FAKE_STATE"), name), []byte(text), 0o644)
}
