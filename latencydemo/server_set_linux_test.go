package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/pprof/profile"
	"golang.org/x/sys/unix"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/enginetest"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// sight is what a run has learnt about the processes of its server.
type sight struct {
	Nodes                   int
	HasCost, HasMemory      bool
	Deducted                bool // its CPU time from the noise
	OverQuota, ThroughProxy bool
}

func sightOf(r *runrecord.Record) sight {
	set := optional.OrZero(r.ServerSet)
	return sight{
		Nodes: set.Nodes, HasCost: !r.LacksServerCPU(), HasMemory: r.Server().MaxRSSBytes != nil, Deducted: set.CPUNs > 0,
		OverQuota: r.Has(finding.CodeServerThrottled), ThroughProxy: r.Has(finding.CodeContainerProxy) && set.EngineCPUNs > 0,
	}
}

func wantSight(t *testing.T, r *runrecord.Record, want sight) {
	t.Helper()
	if diff := cmp.Diff(want, sightOf(r)); diff != "" {
		t.Errorf("(-want +got):\n%s\n%v", diff, r.AllFindings())
	}
}

func wholeOf(nodes int) sight {
	return sight{Nodes: nodes, HasCost: true, HasMemory: true, Deducted: true}
}

// The nodes of a local cluster counted as other programs, and their cost was unknown.
func TestLocalNodesAreTheServer(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	racetest.Slow(t)
	n := startNATSCluster(t, 3)
	http.DefaultClient.CloseIdleConnections()
	run := []string{"--broker", n[0].URLWithLogin(), "--total", "200", "--warmup", "10"}
	wantSight(t, runOnPath(t, run), wholeOf(3))

	// For all that the bench can tell, this leads to a fourth node.
	conn, err := net.Dial("tcp", n[1].monitor)
	must(t, err)
	defer conn.Close()
	wantSight(t, runOnPath(t, run), sight{Nodes: 3, Deducted: true})
}

// recordAs runs the command as root or as another user, whatever its verdict is.
func recordAs(t *testing.T, root bool, args ...string) *runrecord.Record {
	t.Helper()
	exe, err := os.Executable()
	must(t, err)
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), exe, append(args, "--awake", "off", "--ready-timeout", "1m", "--warmup", "10", "--json", "-")...)
	if cmd.Env, cmd.Stderr = commandEnv(t), &stderr; !root {
		enginetest.WithoutRoot(t, cmd)
	}
	out, runErr := cmd.Output()
	var r runrecord.Record
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatalf("%v, and no record: %v\n%s", runErr, err, &stderr)
	}
	return &r
}

func forBothUsers(t *testing.T, name string, test func(t *testing.T, root bool)) {
	t.Run(name+" as root", func(t *testing.T) { test(t, true) })
	t.Run(name+" without root", func(t *testing.T) { test(t, false) })
}

func addrOfContainer(t *testing.T, id string) string {
	return enginetest.Docker(t, "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", id)
}

func TestRunningContainers(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	image := enginetest.Image(t, "nats-server")
	digest := enginetest.Docker(t, "inspect", "--format", "{{.Id}}", image)
	enginetest.Start(t, "--network", "host", enginetest.Shell, "sleep", "1000") // which must not be taken for the server
	for name, tt := range map[string]struct {
		options          string
		byIP, shell      bool
		want             runrecord.Container
		proxy, overQuota bool
	}{
		"a published port": {options: "--publish 127.0.0.1:PORT:PORT --memory 256m", want: runrecord.Container{MemoryBytes: 256 << 20}, proxy: true},
		"the host network": {options: "--network host", want: runrecord.Container{HostNetwork: true}},
		"its own address":  {options: "--publish PORT:PORT", byIP: true},
		"below a shell":    {options: "--publish PORT:PORT --entrypoint sh", shell: true, proxy: true},
		"a quota":          {options: "--network host --cpus 0.02", want: runrecord.Container{HostNetwork: true, LimitCores: 0.02}, overQuota: true},
	} {
		forBothUsers(t, name, func(t *testing.T, root bool) {
			host, port := "127.0.0.1", fmt.Sprint(servertest.FreePort(t))
			command := []string{image, "--port", port}
			if tt.shell {
				command = []string{image, "-c", "nats-server --port " + port + "; exit"}
			}
			id := enginetest.Start(t, slices.Concat([]string{"--name", "server"}, strings.Fields(strings.ReplaceAll(tt.options, "PORT", port)), command)...)
			if tt.byIP {
				host = addrOfContainer(t, id)
			}
			r := recordAs(t, root, "--broker", "nats://"+net.JoinHostPort(host, port), "--total", "1000")
			want := wholeOf(1)
			want.ThroughProxy, want.OverQuota = tt.proxy, tt.overQuota
			wantSight(t, r, want)
			tt.want.Name, tt.want.Image, tt.want.Digest = "server", image, digest
			if diff := cmp.Diff([]runrecord.Container{tt.want}, optional.OrZero(r.ServerSet).Containers); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestClusterOfRunningContainers(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	node := []string{enginetest.Image(t, "nats-server"), "--cluster_name", "c", "--cluster", "nats://0.0.0.0:6222"}
	seed := addrOfContainer(t, enginetest.Start(t, node...))
	servertest.WaitFor(t, seed+":6222")
	for range 2 {
		servertest.WaitFor(t, addrOfContainer(t, enginetest.Start(t, append(node, "--routes", "nats://"+seed+":6222")...))+":6222")
	}
	enginetest.Start(t, node...) // of the same image, but no member
	forBothUsers(t, "one address", func(t *testing.T, root bool) {
		wantSight(t, recordAs(t, root, "--broker", "nats://"+seed, "--total", "200"), wholeOf(3))
	})
}

// engineCPUNs returns the engine's own count for a container, which its command shows only as a percentage.
func engineCPUNs(t *testing.T, id string) float64 {
	t.Helper()
	dial := func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", filepath.Join(os.Getenv("TEST_ENGINE"), "socket"))
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	answer, err := client.Get("http://engine/containers/" + id + "/stats?stream=false&one-shot=true")
	must(t, err)
	defer answer.Body.Close()
	var stats struct {
		CPU struct {
			Usage struct {
				TotalNs float64 `json:"total_usage"`
			} `json:"cpu_usage"`
		} `json:"cpu_stats"`
	}
	must(t, json.NewDecoder(answer.Body).Decode(&stats))
	return stats.CPU.Usage.TotalNs
}

func TestCPUTimeOfAContainerBesideABusyOne(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	addr := fmt.Sprint("127.0.0.1:", servertest.FreePort(t))
	server := enginetest.Start(t, "--publish", addr+":4222", enginetest.Image(t, "nats-server"))
	servertest.WaitFor(t, addrOfContainer(t, server)+":4222")
	busy := enginetest.Start(t, enginetest.Shell, "sh", "-c", "for _ in $(seq $(nproc)); do timeout 300 yes >/dev/null & done; wait")
	forBothUsers(t, "a run", func(t *testing.T, root bool) {
		before := engineCPUNs(t, server)
		r := recordAs(t, root, "--broker", "nats://"+addr, "--rate", "5000", "--duration", "4s")
		ratio := (optional.OrNaN(r.Server().UserNs) + optional.OrNaN(r.Server().SystemNs)) / (engineCPUNs(t, server) - before)
		if t.Logf("CPU time by the engine's count: %.3f", ratio); !(math.Abs(ratio-1) <= 0.1) || !r.Host.Noisy() {
			t.Errorf("want a ratio within 10 %% of 1, and a noisy machine: %+v", r.Host.Noise)
		}
		if got := enginetest.Docker(t, "inspect", "--format", "{{.State.Running}}", server, busy); got != "true\ntrue" {
			t.Errorf("running: %q, want both", got)
		}
	})
}

func TestRunningContainerWithoutEnoughMemory(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	limited := []string{"--network", "host", "--memory", "64m", "--memory-swap", "64m", "--entrypoint", "sh", enginetest.Image(t, "redis-server"), "-c"}
	forBothUsers(t, "a leak", func(t *testing.T, root bool) {
		const leaksUnderLoad = " --appendonly yes --dir /data & until [ $(du -s /data | cut -f 1) -gt 200 ]; do sleep 0.1; done; " +
			`exec awk 'BEGIN { for (s = "x"; ; s = s s); }'`
		port := fmt.Sprint(servertest.FreePort(t))
		enginetest.Start(t, append(limited, "redis-server --port "+port+leaksUnderLoad)...)
		r := recordAs(t, root, "--broker", "redis://127.0.0.1:"+port, "--system", "redis-streams", "--rate", "500", "--duration", "30s",
			"--allow-unchecked") // only root sees the disk
		if want := "the server was killed for lack of memory: its container may use 64MiB"; r.Valid || r.Reasons[0] != want {
			t.Errorf("reasons %q, want first %q", r.Reasons, want)
		}
	})
}

// The symbols must come from the container's files, which are gone by the time that perf reads them.
func TestFunctionsOfAContainer(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	servertest.Path(t, "perf", "install linux-perf")
	dir := filepath.Join(t.TempDir(), "session")
	serve := "docker run --rm --publish 127.0.0.1:{port}:4222 " + enginetest.Image(t, "nats-server")
	r := recordAs(t, true, "--system", "nats", "--serve", serve, "--total", "5000", "--pprof", "cpu", "--session", dir)
	data, err := os.ReadFile(filepath.Join(dir, "runs", r.RunID, "broker.cpu.pprof"))
	if err != nil {
		t.Fatal(err, r.AllFindings())
	}
	p, err := profile.ParseData(data)
	must(t, err)
	if !slices.ContainsFunc(p.Function, func(f *profile.Function) bool {
		return strings.HasSuffix(f.Name, ".readLoop") && strings.HasSuffix(f.Filename, "server/client.go")
	}) {
		t.Errorf("none of %d functions is readLoop in client.go: %v", len(p.Function), r.AllFindings())
	}
}

func TestLogOfAServerIsCounted(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	dir := t.TempDir()
	if fs := new(unix.Statfs_t); unix.Statfs(dir, fs) != nil || fs.Type == unix.TMPFS_MAGIC {
		racetest.Missing(t, "a TMPDIR on a disk")
	}
	log := filepath.Join(dir, "log")
	server := servertest.Start(t, "nats", servertest.Options{Config: fmt.Sprintf("trace: true\nlog_file: %q", log)})
	r := runOnPath(t, server.Flags(), []string{"--total", "2000", "--warmup", "10"})
	file, err := os.Stat(log)
	must(t, err)
	// A page that the kernel has written back meanwhile counts again.
	if got := optional.OrZero(optional.OrZero(optional.OrZero(r.Activity).Server).WrittenBytes); got < file.Size()*9/10 || got > file.Size()*3/2 {
		t.Errorf("the record has %d bytes, and the log %d", got, file.Size())
	}
}
