//go:build unix

package main

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
)

// real runs a command as it is built, and returns its exit code and all that it has printed.
func (b *bench) real(command string, args ...string) (code int, printed string) {
	b.t.Helper()
	cmd := exec.CommandContext(b.t.Context(), racetest.Command(b.t, command), args...)
	cmd.Env, cmd.Dir = b.env, b.dir
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		b.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// namedServer is one way to name a server: as flags, and as an argument of matrix rank with its flags.
type namedServer struct {
	flags, ranked []string
	running       bool
}

func (b *bench) waysToName(system workload.System) []namedServer {
	name := system.String()
	twice := func(server string) []string { return []string{"a=" + server, "b=" + server} }
	file := b.file("target.yml", "system: "+name+"\n")
	url := system.AddressForm(true) + "user:password@127.0.0.1:1"
	if system == workload.SystemFelix {
		url = "felix://token@127.0.0.1:1"
	}
	var choice []string
	if usual, _, _ := workload.SystemOfScheme(strings.Split(url, ":")[0]); usual != system { // as JetStream has the URL of NATS
		choice = []string{"--system", name}
	}
	return []namedServer{
		{flags: []string{"--system", name}, ranked: twice(name)},
		{flags: append([]string{"--broker", url}, choice...), ranked: append(twice(url), choice...), running: true},
		{flags: []string{"--target", file}, ranked: twice(file)},
	}
}

// spell returns levels such as "payload=64 system.qos=0" as flags, and as the text of a grid file.
func spell(levels string) (flags []string, grid string) {
	grid = "why: a test\nblocks:\n  - base:\n"
	for level := range strings.FieldsSeq(levels) {
		factor, value, _ := strings.Cut(level, "=")
		grid += fmt.Sprintf("      %s: %q\n", factor, value)
		if section, key, isSetting := strings.Cut(factor, "."); isSetting {
			factor, value = section+"-set", key+"="+value
		}
		flags = append(flags, "--"+strings.ReplaceAll(factor, "_", "-")+"="+value)
	}
	return flags, grid
}

// Every command that measures accepts and refuses a case as latencydemo does, and for the same reason. The ways to name the
// server take turns, so that each meets every system and every case.
func TestCommandsTakeACaseAlike(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	type server struct {
		workload.System
		running bool
	}
	never := func(server) bool { return false }
	isFelix := func(s server) bool { return s.System == workload.SystemFelix }
	cases := []struct {
		levels string
		runsOn func(server) bool
	}{
		{"payload=1KiB fanout=2 duration=2s", func(server) bool { return true }},
		{"system.qos=0", func(s server) bool { return s.System == workload.SystemMQTT }},
		{"group_size=2", func(s server) bool { return s.Traits().Groups }},
		{"reply=true", func(server) bool { return true }},
		{"reply=true batch=2", never},
		{"subjects=4", func(s server) bool { return s.Traits().Subjects }},
		{"backlog=10MB", func(s server) bool { return s.Traits().Check(&workload.Case{Backlog: 1}) == nil }},
		{"broker.log_capacity=9", func(s server) bool { return isFelix(s) && !s.running }},
		{"procs=1", func(s server) bool { return !s.running }},
		{"trace_every=10", isFelix},
		{"system.qos=7", never},
		{"payload=3", never},
		{"system.transport=ws", func(s server) bool { return s.HasWebSocket() && !s.running }}, // the URL is one of TCP
	}
	reasonOrKey := regexp.MustCompile(`(?m)^(?:latencydemo:|case) +(.+)$`)
	for i, system := range workload.Systems() {
		t.Run(system.String(), func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			ways := b.waysToName(system)
			for k, c := range cases {
				named := ways[(i+k)%len(ways)]
				flags, grid := spell(c.levels)
				file := []string{"--grid", b.file("g.yml", grid)}
				ab := []string{"ab", "--head-set", "env.GOGC=200"}
				wantCode := 2
				if c.runsOn(server{system, named.running}) {
					wantCode = 0
				}
				var want string // what latencydemo has said
				for _, call := range [][]string{
					slices.Concat([]string{"latencydemo"}, named.flags, flags),
					slices.Concat([]string{"latencydemo", "capacity"}, named.flags, flags),
					slices.Concat([]string{"matrix", "rank"}, named.ranked, flags),
					slices.Concat([]string{"matrix", "run"}, named.flags, flags),
					slices.Concat([]string{"matrix", "run"}, named.flags, file),
					slices.Concat([]string{"matrix"}, ab, named.flags, flags),
					slices.Concat([]string{"matrix"}, ab, named.flags, file),
					slices.Concat([]string{"matrix", "aa"}, named.flags, flags),
					slices.Concat([]string{"matrix", "aa"}, named.flags, file),
				} {
					code, printed := b.real(call[0], append(call[1:], "--dry-run")...)
					if match := reasonOrKey.FindStringSubmatch(printed); want == "" && match != nil {
						want = match[1]
					}
					if (call[1] == "ab" || call[1] == "aa") && slices.Contains(call, "--grid") { // the cases of a gate keep their keys
						printed = strings.ReplaceAll(printed, "load=flood acks=none", "load=saturate acks=none")
					}
					showsWholeKey := call[1] != "capacity" && call[1] != "rank" // they add a load, or leave out the system
					if code != wantCode || (code != 0 || showsWholeKey) && !strings.Contains(printed, want) {
						t.Errorf("%q: exit code %d, want %d and %q:\n%s", call, code, wantCode, want, printed)
					}
				}
			}
		})
	}
}

// A gain that matrix run has found under a flood must be there for matrix ab to confirm.
func TestComparisonKeepsTheFloodOfTheFlags(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for sides, load := range map[string]string{
		"--head-set procs=1":                             "flood",
		"--head-set procs=1 --system nats":               "flood",
		"--head-set procs=1 --rate max":                  "saturate",
		"--head-set system=nats":                         "saturate",
		"--head-set batch=8 --broker nats://127.0.0.1:1": "saturate",
	} {
		b.want(0, `fanout=1 load=`+load, strings.Fields("ab --payload 4096 --batch 64 --dry-run "+sides)...)
	}
	plan := b.want(0, `procs=1`, "ab", "--head-set", "procs=1", "--dry-run")
	if pinned := runtime.GOOS == "linux"; strings.Contains(plan, "warning    procs could not matter") != pinned {
		t.Errorf("want a warning only if the server is bound to one CPU (%v):\n%s", pinned, plan)
	}
}

// A grid is checked against the server that it measures, and not against Felix first.
func TestGridForAnotherSystem(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	grid := b.file("g.yml", "why: a test\nblocks:\n  - factors: {system.qos: [0, 1], group_size: [1, 2], subjects: [0, 4]}\n")
	for _, named := range b.waysToName(workload.SystemMQTT) {
		for _, command := range []string{"run", "ab --head-set batch=2 --acks none", "aa"} {
			b.want(0, `cases      8\n`, slices.Concat(strings.Fields(command), named.flags, []string{"--grid", grid, "--dry-run"})...)
		}
	}
	b.want(0, `cases      8\n`, "run", "--grid", grid, "--set", "system=mqtt", "--dry-run")
	b.want(2, `g.yml:3: case .*Felix has --broker-set`, "run", "--grid", grid, "--dry-run")

	// An installed latencydemo also checks the cases and their guarantees.
	b.env = append(b.env, "PATH="+racetest.Commands(t))
	printed := b.want(0, `cases      8\n`, "ab", "--head-set", "batch=2", "--acks", "none", "--system", "mqtt", "--grid", grid, "--dry-run")
	if strings.Contains(printed, "unchecked") {
		t.Errorf("the latencydemo on the PATH was not asked:\n%s", printed)
	}
}

func TestCaseFlagsApplyToEveryCase(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	grid := b.file("g.yml", "why: a test\ntrials: 1\nblocks:\n  - factors: {payload: [64, 128], fanout: [1, 2], system.qos: [0, 1]}\n")
	run := []string{"run", "--grid", grid, "--system", "mqtt", "--fanout", "3", "--system-set", "qos=2", "--duration", "2s"}
	b.want(0, `2 of 2 trials recorded`, append(run, "--bin", executable(t), "--session", "s", "--cooldown", "0")...)
	b.want(0, `recorded +2 trials already\n`, append(run, "--resume", "s", "--dry-run")...)
	records, _ := b.records(filepath.Join(b.dir, "s"))
	for _, r := range records {
		if r.Case.Fanout != 3 || r.Case.SystemSet["qos"] != "2" {
			t.Errorf("the case %s lacks the levels of the flags", r.Case.Key)
		}
	}
	b.want(0, `payload=256 .* rate=500 .* 9\.0s per trial`, "run", "--rate", "500", "--duration", "8s", "--warmup", "300", "--dry-run")
	b.want(0, `1  system=redis payload=256 `, "run", "--system", "redis", "--dry-run")
	b.want(2, `--payload: --set or --launch sets payload too`, "run", "--payload", "64", "--set", "payload=128,256", "--dry-run")
	b.want(2, `measures another grid`, "run", "--resume", "s", "--duration", "3s")
	b.want(2, `--topology split cannot be used with --broker`, "run", "--broker", "nats://127.0.0.1:1", "--topology", "split", "--dry-run")
}
