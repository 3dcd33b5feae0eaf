package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/faults"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

// rankSet is a trial on several machines, of which this one plays all.
type rankSet struct {
	t    *testing.T
	args []string
	file string // gets the record
	all  []*started
}

// rankEnv has the token, and the variables of an sbatch script, from which the ranks must take nothing.
var rankEnv = []string{secret.ClusterTokenEnv + "=the token of the tests", "SLURM_PROCID=0", "SLURM_NTASKS=4"}

// startRanks starts the first ranks of so many. Each one believes that it is on a machine of its own, named h0, h1 and so
// on. In reality they meet on loopback.
func startRanks(t *testing.T, started, size int, args ...string) *rankSet {
	t.Helper()
	x := &rankSet{t: t, file: filepath.Join(t.TempDir(), "record.jsonl")}
	coordinator := fmt.Sprint("127.0.0.1:", servertest.FreePort(t))
	x.args = append([]string{"cluster", "--coordinator", coordinator, "--size", strconv.Itoa(size), "--idle-timeout", "20s", "--json", x.file}, args...)
	for rank := range started {
		x.start(rank)
	}
	return x
}

func (x *rankSet) start(rank int, args ...string) {
	x.t.Helper()
	own := []string{"--rank", strconv.Itoa(rank), "--host", fmt.Sprint("h", rank)}
	x.all = append(x.all, startWith(x.t, rankEnv, slices.Concat(x.args, own, args)...))
}

// end waits until no process of any rank is left. It returns the exit codes, and what each rank printed on stderr.
func (x *rankSet) end() (codes []int, said []string) {
	x.t.Helper()
	for _, s := range x.all {
		codes = append(codes, s.exitCode(x.t))
		said = append(said, s.waitUntilGone(x.t))
	}
	return codes, said
}

func (x *rankSet) record() *runrecord.Record {
	x.t.Helper()
	all := recordsIn(x.t, x.file)
	if len(all) != 1 {
		x.t.Fatalf("%d records, want 1", len(all))
	}
	return all[0]
}

func machineText(r *runrecord.Record) string {
	var all []string
	for _, m := range r.Machines {
		all = append(all, fmt.Sprintf("%s %v %s", m.Name, m.Ranks, strings.Join(m.Processes, "+")))
	}
	return strings.Join(all, ", ")
}

// With two ranks, publishers and subscribers are on one machine, so the run has latencies.
func TestClusterOfTwo(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	x := startRanks(t, 2, 2, "--total", "1000", "--warmup", "50", "--fanout", "2", "-v") // warnings can fill the short summary
	if codes, said := x.end(); !slices.Equal(codes, []int{0, 0}) {
		t.Fatalf("exit codes %v\n%s", codes, said)
	}
	r := x.record()
	if !r.Valid || r.Counts.Delivered != 2000 || r.Counts.Expected != 2000 {
		t.Errorf("valid %v, delivered %d of %d: %v", r.Valid, r.Counts.Delivered, r.Counts.Expected, r.Reasons)
	}
	if got, want := machineText(r), "h0 [0] broker, h1 [1] publisher+subscriber"; got != want {
		t.Errorf("machines %s, want %s", got, want)
	}
	for _, m := range r.Machines {
		if m.Fingerprint == "" || len(m.Facts) == 0 || m.UDP == nil || m.UDP.InDatagrams == 0 || m.ClockErrorNs == nil {
			t.Errorf("machine %+v", m)
		}
	}
	if r.Latency.EndToEnd == nil || r.Latency.OneWay != nil || r.Traces == nil || !r.Traces.Reconciled {
		t.Errorf("latency %+v, traces %+v", r.Latency, r.Traces)
	}
	if !strings.Contains(x.all[0].out.String(), "machines    h0: broker\n            h1: publisher, subscriber   clock known to ") {
		t.Errorf("the summary does not name the machines:\n%s", &x.all[0].out)
	}
}

// The subscribers' reports reach publishers on another machine.
func TestClusterSaturates(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	x := startRanks(t, 3, 3, "--load", "saturate", "--lead", "16KiB", "--total", "4000", "--warmup", "50", "--allow-undersized")
	if codes, said := x.end(); !slices.Equal(codes, []int{0, 0, 0}) {
		t.Fatalf("exit codes %v\n%s", codes, said)
	}
	if r := x.record(); r.Counts.Delivered != 4000 || r.Rates.Lead == nil || r.Rates.Lead.PeakBytes > 20<<10 {
		t.Errorf("delivered %d of 4000, lead %+v", r.Counts.Delivered, r.Rates.Lead)
	}
}

// Slurm starts the ranks on two hosts, which have networks of their own, and tells the ranks all that they need.
func TestClusterUnderSlurm(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	if _, err := exec.LookPath("slurmd"); err != nil {
		racetest.Missing(t, "Slurm (apt-get install slurm-wlm iproute2)")
	}
	cases := []string{
		"--total 1000 --warmup 50",
		"--payload 4096 --batch 64 --total 32000 --allow-undersized --load saturate --lead 4MiB", // buffers could absorb a flood
		"--fanout 10 --total 500 --warmup 50",
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "records.jsonl")
	const up = "the hosts are up"
	var script strings.Builder
	fmt.Fprintln(&script, "echo", up)
	cpus := []string{"", "-c2", "-c2"} // by case
	if runtime.NumCPU() < 2 {
		t.Skip("this test needs two CPUs")
	}
	for i, c := range cases {
		fmt.Fprintf(&script, "srun -N2 -n2 %s %s cluster %s --awake off --json %s\n", cpus[i], self, c, file)
	}
	cmd := exec.Command("../scripts/slurm-two-hosts", "bash", "-e", "-c", script.String())
	cmd.Env = commandEnv(t, secret.ClusterTokenEnv+"=the token of the tests")
	out, err := cmd.CombinedOutput()
	if !strings.Contains(string(out), up) {
		t.Skipf("this test needs root, and a kernel on which Slurm starts: %s", out)
	}
	if err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	records := recordsIn(t, file)
	if len(records) != len(cases) {
		t.Fatalf("%d records, want %d:\n%s", len(records), len(cases), out)
	}
	for i, r := range records {
		if got, want := strings.Contains(strings.Join(r.Warnings, "\n"), "on n1 has only one CPU"), cpus[i] == ""; got != want {
			t.Errorf("srun %s: warnings %q, want one about the CPUs: %v", cpus[i], r.Warnings, want)
		}
		if !r.Valid || r.Counts.Expected == 0 || r.Counts.Delivered != r.Counts.Expected {
			t.Errorf("%s: valid %v, delivered %d of %d: %v", r.Case.Key, r.Valid, r.Counts.Delivered, r.Counts.Expected, r.Reasons)
		}
		if got, want := machineText(r), "n1 [0] broker, n2 [1] publisher+subscriber"; got != want {
			t.Errorf("%s: machines %s, want %s", r.Case.Key, got, want)
		}
	}
}

// The clock of the subscribers' machine is 1 s behind. The record must say so. Each message takes at least 100 ms, because
// its publisher waits. Without a correction, it would seem to arrive before it was sent. The wait is that long because one-way
// times need the clocks to within a tenth of it, also on a busy machine.
func TestClusterClocks(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const behind, wait = time.Second, 100 * time.Millisecond
	x := startRanks(t, 2, 3, "--total", "30", "--warmup", "2", "--canary-delay", wait.String())
	inTimeNamespace(t, -behind, func() { x.start(2) })
	if codes, said := x.end(); !slices.Equal(codes, []int{0, 0, 0}) {
		t.Fatalf("exit codes %v\n%s", codes, said)
	}
	r := x.record()
	if got, want := machineText(r), "h0 [0] broker, h1 [1] publisher, h2 [2] subscriber"; got != want {
		t.Fatalf("machines %s, want %s", got, want)
	}
	m := r.Machines[2]
	if m.ClockErrorNs == nil || abs(m.ClockAheadNs+int64(behind)) > *m.ClockErrorNs {
		t.Fatalf("clock ahead by %d ns, known to %v, want %v", m.ClockAheadNs, m.ClockErrorNs, -behind)
	}
	if l := r.Latency; l.EndToEnd != nil || l.Network != nil || l.AckRTT == nil || len(r.Stages) > 0 {
		t.Errorf("figures that need a common clock: %+v, %v", l, r.Stages)
	}
	way := r.Latency.OneWay
	if way == nil || way.N != 30 {
		t.Fatalf("one-way times %+v, want 30; warnings %q", way, r.Warnings)
	}
	if median := time.Duration(*way.P50Ns); median < wait-time.Duration(*m.ClockErrorNs) || median >= behind {
		t.Errorf("median one way %v, want at least %v, and less than the offset of %v", median, wait, behind)
	}
}

// A round trip begins and ends at the publisher, so it needs no comparison of clocks.
func TestClusterRoundTripsNeedOneClock(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const behind, wait = time.Second, 3 * time.Millisecond
	x := startRanks(t, 2, 3, "--reply", "--total", "100", "--warmup", "10", "--canary-delay", wait.String())
	inTimeNamespace(t, -behind, func() { x.start(2) })
	if codes, said := x.end(); !slices.Equal(codes, []int{0, 0, 0}) {
		t.Fatalf("exit codes %v\n%s", codes, said)
	}
	l := x.record().Latency
	if d := l.EndToEnd; d == nil || d.N != 100 || *d.P50Ns < int64(wait) || *d.P50Ns >= int64(behind) || l.OneWay != nil {
		t.Errorf("round trips %+v and one-way times %+v, want 100 round trips of at least %v", d, l.OneWay, wait)
	}
}

func abs(n int64) int64 { return max(n, -n) }

// inTimeNamespace calls do on a thread whose new processes have a monotonic clock that is ahead by the given time.
func inTimeNamespace(t *testing.T, ahead time.Duration, do func()) {
	t.Helper()
	refused := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlock it: the thread ends with this goroutine
		err := unix.Unshare(unix.CLONE_NEWTIME)
		if err == nil {
			seconds := ahead.Truncate(time.Second)
			if ahead < seconds {
				seconds -= time.Second
			}
			offset := fmt.Sprintf("monotonic %d %d", seconds/time.Second, ahead-seconds)
			err = os.WriteFile(fmt.Sprintf("/proc/%d/timens_offsets", unix.Gettid()), []byte(offset), 0)
		}
		if err == nil {
			do()
		}
		refused <- err
	}()
	if err := <-refused; err != nil {
		t.Skipf("this test needs root, and a kernel with time namespaces: %v", err)
	}
}

// If the server fails its check on rank 0, no rank may report success.
func TestClusterWithoutServer(t *testing.T) {
	t.Parallel()
	x := startRanks(t, 2, 2, "--broker", fmt.Sprint("redis://127.0.0.1:", servertest.FreePort(t)))
	if codes, said := x.end(); !slices.Equal(codes, []int{exit.Usage, exit.Invalid}) || !strings.Contains(said[1], "has given up") {
		t.Errorf("exit codes %v\n%s", codes, said)
	}
}

// Whatever happens to a machine, the run must end, rank 0 must say what happened where, and no process may be left.
func TestClusterFaults(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	invalid := func(t *testing.T, x *rankSet, codes []int, said []string, want string) {
		t.Helper()
		if codes[0] != exit.Invalid {
			t.Errorf("exit codes %v\n%s", codes, said)
		}
		if r := x.record(); r.Valid || !strings.Contains(strings.Join(r.Reasons, "; "), want) {
			t.Errorf("valid %v, reasons %q, want %q", r.Valid, r.Reasons, want)
		}
	}
	faults.Run(t, "latencydemo", map[string]func(*testing.T){
		"a machine of a trial on several is lost": func(t *testing.T) {
			x := startRanks(t, 2, 2, "--duration", "1m")
			x.all[0].waitForRole(t, "broker", 0) // all ranks are there
			if err := x.all[1].cmd.Process.Kill(); err != nil {
				t.Error(err)
			}
			codes, said := x.end()
			invalid(t, x, codes, said, "process on h1 ended")
		},
		"a machine of a trial on several does not come": func(t *testing.T) {
			// On a busy machine rank 1 can be late too. Then the next attempt waits longer.
			for timeout := 500 * time.Millisecond; ; timeout *= 4 {
				x := startRanks(t, 2, 3, "--join-timeout", timeout.String())
				codes, said := x.end()
				if timeout > 30*time.Second || !strings.Contains(strings.Join(x.record().Reasons, "; "), "rank 1 (") {
					invalid(t, x, codes, said, fmt.Sprint("rank 2 (subscriber) did not come within ", timeout))
					return
				}
			}
		},
		"the first machine of a trial on several is lost": func(t *testing.T) {
			x := startRanks(t, 2, 2, "--duration", "1m")
			x.all[0].waitForRole(t, "broker", 0)
			if err := x.all[0].cmd.Process.Kill(); err != nil {
				t.Error(err)
			}
			if codes, said := x.end(); codes[1] != exit.Invalid || !strings.Contains(said[1], "rank 0 at 127.0.0.1:") {
				t.Errorf("exit codes %v\n%s", codes, said)
			}
		},
	})
}

// Rank 0 runs beside a server that was there before, and the clients on a machine of their own.
func TestClusterNamesTheCausesOfARunningServer(t *testing.T) {
	racetest.Only(t, racetest.Bottlenecks)
	if os.Geteuid() != 0 || runtime.NumCPU() < 2 {
		t.Skip("the two machines need namespaces, and so root, and a CPU each")
	}
	servertest.Path(t, "redis-server", "apt-get install redis-server")
	bin := t.TempDir() // where any user can run it, and take the lock
	const script = `cp "$1" "$0" && go build -o "$0/planted-proxy" ./testdata/bottlenecks/proxy && chmod a+rx "$0/.." "$0"/* && chmod 777 "$0"`
	if out, err := exec.Command("sh", "-c", script, bin, racetest.Command(t, "latencydemo")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	env := append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), racetest.OwnLock(bin))
	type sight struct {
		Server, ServersEnds bool
		ClientsOn           map[string]int
	}
	for _, tt := range []struct{ plant, view string }{
		{"redis-sigstop", "user-ranks"}, {"redis-sleep", "ranks"}, {"redis-burn", "user-ranks"}, {"redis-bandwidth", "ranks"},
		{"redis-late-proxy", "ranks"},
	} {
		t.Run(tt.plant, func(t *testing.T) {
			plant := "testdata/bottlenecks/" + tt.plant + ".sh"
			calm.Check(t, func() ([]*runrecord.Record, error) {
				r := runPlant(t, env, plant, "planted", tt.view)
				activity := optional.OrZero(r.Activity)
				got := sight{Server: activity.Server != nil, ClientsOn: map[string]int{}}
				got.ServersEnds = len(r.Conns) > 0 && !slices.ContainsFunc(r.Conns, func(c runrecord.Conn) bool { return !c.TCP.PeerApart })
				for _, c := range activity.Clients {
					got.ClientsOn[c.Process] = c.Machine
				}
				if diff := cmp.Diff(sight{true, true, map[string]int{"publisher": 1, "subscriber": 1}}, got); diff != "" {
					t.Fatalf("(-want +got):\n%s", diff)
				}
				if want := wantedBy(t, plant); !r.Bottleneck.Known() || !slices.Contains(want, string(r.Bottleneck.Code)) {
					return []*runrecord.Record{r}, fmt.Errorf("got %q, want %s", r.Bottleneck.Lines(), want)
				}
				return nil, nil
			})
		})
	}
}
