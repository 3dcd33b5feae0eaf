//go:build unix

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"felix/internal/judge/claim"
	"felix/internal/judge/gate"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// file writes a file in the directory of b, and returns its path.
func (b *bench) file(name, text string) string {
	b.t.Helper()
	name = filepath.Join(b.dir, name)
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		b.t.Fatal(err)
	}
	return name
}

// replaceProgram puts another program in the place of one that sessions may share.
func replaceProgram(t *testing.T, file string) {
	t.Helper()
	if err := errors.Join(os.Remove(file), os.WriteFile(file, []byte("another program"), 0o755)); err != nil {
		t.Fatal(err)
	}
}

// want runs matrix, and fails the test unless it ends with code and prints a match of pattern.
func (b *bench) want(code int, pattern string, args ...string) (printed string) {
	b.t.Helper()
	got, stdout, stderr := b.call(args...)
	if got != code {
		b.t.Fatalf("%q: exit code %d, want %d:\n%s%s", args, got, code, stdout, stderr)
	}
	wantMatch(b.t, stdout+stderr, pattern)
	return stdout + stderr
}

// wantNoPassword fails the test if the password of the test servers is in printed, or in a file below dir.
func wantNoPassword(t *testing.T, printed, dir string) {
	t.Helper()
	if strings.Contains(printed, servertest.Password) {
		t.Errorf("the password was printed:\n%s", printed)
	}
	err := filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || e.Name() == builds.BenchFile {
			return err
		}
		text, err := os.ReadFile(name)
		if bytes.Contains(text, []byte(servertest.Password)) {
			t.Errorf("the password is in %s", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

const shortSizes = "sizes: {total: 100, warmup: 5, idle_timeout: 30s}\n"

// These tests need the real latencydemo.
func TestRealServers(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	bin := racetest.Command(t, builds.BenchFile)
	for _, system := range []string{"nats", "redis", "mqtt"} {
		t.Run("grid "+system, func(t *testing.T) { gridOnRunningServer(t, bin, system) })
		t.Run("ab "+system, func(t *testing.T) { twoRunningServers(t, bin, system) })
	}
	t.Run("context", func(t *testing.T) { gridFromContext(t, bin) })
	t.Run("slices", func(t *testing.T) { pairsInSlices(t, bin) })
	t.Run("missing", func(t *testing.T) { missingServer(t, bin) })
	t.Run("kept", func(t *testing.T) { keptServers(t, bin) })
	t.Run("kept in pairs", func(t *testing.T) { keptInPairs(t, bin) })
	t.Run("kept and killed", func(t *testing.T) { keptServerEndsWithMatrix(t, bin) })
}

func gridOnRunningServer(t *testing.T, bin, system string) {
	t.Parallel()
	b, s := newBench(t), servertest.Start(t, system, servertest.Options{})
	grid := b.file("g.yml", "why: a test\ntrials: 1\n"+shortSizes+
		"blocks:\n- base: {cpus: apart}\n  factors: {fanout: [1, 2]}\n- base: {broker.log_capacity: 9}\n")
	dir := filepath.Join(b.dir, "s")
	run := []string{"run", "--cooldown", "0", "--session-dir", dir}
	printed := b.want(0, `(?s)left out 1 case: .*2 of 2 trials recorded: 2 valid`,
		append(run, "--bin", bin, "--grid", grid, "--broker", s.URLWithLogin(), "--tls-ca", s.CAFile)...)

	resume := append(run, "--resume", "--trials", "2")
	printed += b.want(2, `stores no secrets(?s:.*)--broker '\w+://\*\*\*@`, resume...)
	printed += b.want(2, `--broker cannot be used with --resume`, append(resume, "--broker", "127.0.0.1:1")...)
	printed += b.want(0, `4 of 4 trials recorded: 4 valid`, append(resume, "--broker", s.URLWithLogin())...)
	printed += b.want(0, `4 of 4 trials recorded`, append(resume, "--token", s.TokenFile)...)
	wantNoPassword(t, printed, dir)
	records, _ := b.records(dir)
	for _, r := range records {
		if r.Case.System.String() != system || !strings.Contains(r.Case.Key, "topology=external") || !r.Promise.TLS {
			t.Errorf("%s with %v: want a running %s with TLS", r.Case.Key, r.Promise, system)
		}
	}
}

// Each trial, also of a resumed session, finds the password in the context of the nats command.
func gridFromContext(t *testing.T, bin string) {
	t.Parallel()
	b, s := newBench(t), servertest.Start(t, "nats", servertest.Options{ClientCerts: true})
	context := b.file("context.json", fmt.Sprintf(`{"description": "a test", "url": "nats://%s", "token": "",
		"user": %q, "password": %q, "ca": %q, "cert": %q, "key": %q}`, s.Addr, servertest.User, servertest.Password, s.CAFile, s.CertFile, s.KeyFile))
	dir := filepath.Join(b.dir, "s")
	run := []string{"run", "--cooldown", "0", "--session-dir", dir}
	first := append(slices.Clone(run), "--bin", bin, "--target", context,
		"--grid", b.file("g.yml", "why: a test\ntrials: 1\n"+shortSizes+"blocks:\n- base: {fanout: 2}\n"))
	printed := b.want(0, `(?s)description +-> unused.*url +-> --broker tls://`, append(first, "--dry-run")...)
	printed += b.want(0, `1 of 1 trials? recorded: 1 valid`, first...)
	printed += b.want(0, `2 of 2 trials recorded: 2 valid`, append(run, "--resume", "--trials", "2")...)
	wantNoPassword(t, printed, dir)
}

const shortGateFile = "grids: [g.yml]\nlooks: [6]\nmetrics: [p90_ns]\nfail_margin: 10\npass_margin: 10\non_inconclusive: pass\n"

// shortGate writes a gate of six pairs, whose margins are so wide that the machine's speed does not matter. It judges
// a tail: one trial whose p50 is three times that of the others, as on a busy machine, would deny the pass at any margin.
func (b *bench) shortGate() []string {
	b.file("g.yml", "why: a test\n"+shortSizes+"blocks:\n- base: {payload: 64}\n")
	gate := b.file("gate.yml", shortGateFile)
	return []string{"--gate", gate, "--cooldown", "0", "--sentinel", "0", "--session-dir", filepath.Join(b.dir, "s")}
}

func twoRunningServers(t *testing.T, bin, system string) {
	t.Parallel()
	b := newBench(t, "BENCH_PASSWORD="+servertest.Password)
	base, head := servertest.Start(t, system, servertest.Options{}), servertest.Start(t, system, servertest.Options{})
	baseFile := b.file("base.yml", fmt.Sprintf("broker: %s\ntls_ca: %s\n", base.URLWithLogin(), base.CAFile))
	headFile := b.file("head.yml", fmt.Sprintf("broker: %s\ntls_ca: %s\nuser: %s\ntoken_env: BENCH_PASSWORD\n",
		head.URL, head.CAFile, servertest.User))
	flags := b.shortGate()
	b.file("gate.yml", shortGateFile+"alpha: 0.5\nmax_dropped: 0.9\n") // on a busy machine, the bench's own delays drop pairs
	printed := b.want(0, `about these deployments(?s:.*)after 6 pairs`,
		slices.Concat([]string{"ab", "--bin", bin, "--base-target", baseFile, "--head-target", headFile}, flags)...)
	dir := filepath.Join(b.dir, "s")
	records, _ := b.records(dir)
	for _, r := range records {
		server := map[string]*servertest.Server{"base": base, "head": head}[*r.Arm]
		if !r.Valid || r.Counts.Delivered != 100 || !strings.Contains(r.Rerun, server.Addr) {
			t.Errorf("%s: %d delivered by %q, reasons %q; want 100 through %s", *r.Arm, r.Counts.Delivered, r.Rerun, r.Reasons, server.Addr)
		}
	}
	printed += b.want(0, `after 6 pairs`, "ab", "--resume", dir) // the secrets come from the file and the variable
	wantNoPassword(t, printed, dir)
	if system != "redis" { // one system is enough for a claim
		return
	}
	x, err := gate.ReadExperiment(dir)
	if err != nil {
		t.Fatal(err)
	}
	claimed, err := claim.New(records, x, claim.Choice{})
	if err == nil {
		err = claimed.Write(filepath.Join(b.dir, "claim.json"))
	}
	if err != nil {
		t.Fatal(err)
	}
	reproduce := []string{"reproduce", "claim.json", "--build", bin, "--dry-run"}
	b.want(2, `against a running server of redis\n.*--base-target`, reproduce...)
	b.want(0, `pairs +\d+ to`, append(reproduce, "--base-target", baseFile, "--head-target", headFile)...)
}

func missingServer(t *testing.T, bin string) {
	t.Parallel()
	b := newBench(t)
	grid := b.file("g.yml", "why: a test\ntrials: 1\n"+shortSizes+"blocks:\n- base: {payload: 64}\n")
	dir := filepath.Join(b.dir, "s")
	run := []string{"run", "--cooldown", "0", "--bin", bin, "--grid", grid, "--session-dir", dir}
	nowhere := net.JoinHostPort("127.0.0.1", strconv.Itoa(servertest.FreePort(t)))
	b.want(2, nowhere+`.*\nmatrix: hint: `, append(run, "--broker", "redis://"+nowhere)...)
	if _, err := os.Stat(dir); err == nil {
		t.Error("a session was left behind")
	}
	// A built-in server that ends at once was tried three times.
	if err := os.Symlink("/usr/bin/false", filepath.Join(b.dir, "redis-server")); err != nil {
		t.Fatal(err)
	}
	b.env = append(b.env, "PATH="+b.dir+":"+os.Getenv("PATH"))
	b.want(1, `1 failed, 0 noisy; 1 of 1 attempts failed`, append(run, "--system", "redis")...)
}

// serverOf returns the process of the server that a trial has measured.
func serverOf(r *runrecord.Record) runrecord.Process {
	return r.Processes[slices.IndexFunc(r.Processes, func(p runrecord.Process) bool { return p.Name == "broker" })]
}

// wantBlocks fails the test unless records share their server if and only if blockOf is equal, and all servers have ended.
func wantBlocks(t *testing.T, records []*runrecord.Record, blockOf func(*runrecord.Record) string) {
	t.Helper()
	for i, r := range records {
		if !r.Valid || r.ServerID == "" {
			t.Fatalf("%s: server %q, reasons %q", r.Case.Key, r.ServerID, r.Reasons)
		}
		server := serverOf(r)
		watched := server.Pid != nil
		if runtime.GOOS == "linux" && (!watched || server.UserNs == nil || server.MaxRSSBytes == nil) {
			t.Fatalf("%s: the server's usage is %+v", r.Case.Key, server)
		}
		if watched && syscall.Kill(*server.Pid, 0) == nil {
			t.Errorf("server %d still runs", *server.Pid)
		}
		for _, other := range records[:i] {
			want := blockOf(r) == blockOf(other)
			if (r.ServerID == other.ServerID) != want || watched && (*server.Pid == *serverOf(other).Pid) != want {
				t.Errorf("records %d and %d: want a shared server to be %v", *other.Order, *r.Order, want)
			}
		}
	}
}

func keptServers(t *testing.T, bin string) {
	t.Parallel()
	b := newBench(t)
	nats := servertest.Path(t, "nats-server", "scripts/tool nats-server")
	servertest.Path(t, "redis-server", "scripts/packages")
	b.env = append(b.env, "PATH="+filepath.Dir(nats)+":"+os.Getenv("PATH"))
	grid := b.file("g.yml", "why: a test\ntrials: 3\n"+shortSizes+"blocks:\n- factors: {system: [felix, jetstream, redis]}\n")
	dir := filepath.Join(b.dir, "s")
	run := []string{"run", "--cooldown", "0", "--bin", bin, "--grid", grid, "--session-dir", dir, "--keep-server", "2"}
	b.want(0, `; 2 share a server process and count as one`, append(run, "--dry-run")...)
	b.want(0, `blocks: trials that shared a server`, run...)
	records, _ := b.records(dir)
	records = slices.DeleteFunc(records, func(r *runrecord.Record) bool {
		return r.Case.System.String() == "felix" && r.ServerID == ""
	})
	if len(records) != 6 {
		t.Errorf("%d records of servers that stayed up, want 6", len(records))
	}
	wantBlocks(t, records, func(r *runrecord.Record) string { return fmt.Sprint(r.Case.System, (*r.Trial+1)/2) })
}

func keptInPairs(t *testing.T, bin string) {
	t.Parallel()
	b := newBench(t)
	servertest.Start(t, "redis", servertest.Options{}) // skips the test if the program is missing
	b.file("password", servertest.Password)
	target := b.file("t.yml", "system: redis\ntoken: password\nbuild: echo built >>builds\n"+
		"serve: redis-server --bind 127.0.0.1 --port {port} --save '' --requirepass "+servertest.Password+"\n")
	aa := slices.Concat([]string{"aa", "--bin", bin, "--target", target, "--keep-server", "2"}, b.shortGate())
	printed := b.want(0, `stay up for 2 pairs, which count as one, so n is at most 5`, append(aa, "--dry-run")...)
	printed += b.want(0, `\] +5\n`, aa...)
	dir := filepath.Join(b.dir, "s")
	records, _ := b.records(dir)
	wantBlocks(t, records, func(r *runrecord.Record) string { return fmt.Sprint(*r.Arm, (*r.Pair+1)/2) })
	if builds, _ := os.ReadFile(filepath.Join(b.dir, "builds")); len(records) != 22 || string(builds) != "built\n" {
		t.Errorf("%d records after the builds %q, want 22 after one", len(records), builds)
	}
	wantNoPassword(t, printed, dir)
}

func keptServerEndsWithMatrix(t *testing.T, bin string) {
	t.Parallel()
	b := newBench(t)
	servertest.Start(t, "redis", servertest.Options{}) // skips the test if the program is missing
	grid := b.file("g.yml", "why: a test\ntrials: 1000\n"+shortSizes+"blocks:\n- base: {payload: 64}\n")
	dir := filepath.Join(b.dir, "s")
	cmd, _ := b.start("--bin", bin, "--grid", grid, "--session-dir", dir, "--keep-server", "1000", "--system", "redis",
		"--serve", "echo {port} >port; redis-server --bind 127.0.0.1 --port {port} --save ''")
	waitFor(t, filepath.Join(dir, store.RecordsFile))
	port, err := os.ReadFile(filepath.Join(b.dir, "port"))
	if err != nil {
		t.Fatal(err)
	}
	listens := func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+strings.TrimSpace(string(port)))
		return err == nil && conn.Close() == nil
	}
	if !listens() {
		t.Error("the server is not up between trials")
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // killed
	for deadline := within(time.Minute); listens(); {
		select {
		case <-deadline:
			t.Fatal("the server outlives matrix")
		case <-within(10 * time.Millisecond):
		}
	}
}

func TestTargetsInPlans(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	for _, tt := range []struct {
		code       int
		args, want string
	}{
		{0, "run --grid brokers --broker nats://127.0.0.1", `(?s)for another system.*system=nats.*system=jetstream`},
		{0, "run --grid fast --broker mqtts://127.0.0.1", `left out   \d+ cases: `},
		{0, "run --grid overload --broker felix://token@127.0.0.1", `left out .*--tenants`},
		{0, "ab --base-target redis://127.0.0.1:1 --head-target redis://a:s3cret@127.0.0.1:2", `head +redis://\*\*\*@127.0.0.1:2(?s:.*)cases      5`},
		{0, "ab --system nats --head-set system=jetstream --rate 100 --unequal", `head .*jetstream`},
		{0, "ab --system nats --broker nats://127.0.0.1:1 --base-set system=jetstream --unequal", `base .*jetstream`},
		{2, "ab --broker nats://127.0.0.1:1 --head-set system=redis", `another system than nats or jetstream\n.*matrix rank`},
		{2, "run --grid quick --system nats --set system=redis", `another system than nats\n.*matrix rank`},
		{0, "aa --system nats --keep-server 5", `pairs      up to 100 of every case`},
		{0, "aa --system nats --keep-server 5 --looks 40", `left out.*crowded cases(?s:.*)cases      4`},
		{2, "aa --system nats --keep-server 5 --looks 20", `needs 8 of 5 pairs each, but has 4\n.*--looks 40`},
		{0, "run --grid quick --system mqtt --only fanout=1 --set system.qos=0,1", `system.qos=0`},
		{2, "run --grid quick --keep-server 2", `--keep-server needs a third-party server`},
		{2, "run --grid quick --keep-server 2 --broker nats://127.0.0.1", `--keep-server needs a third-party server`},
		{2, "run --grid quick --keep-server 0 --system nats", `--keep-server 0: want 1 to`},
		{2, "run --grid quick --broker ftp://127.0.0.1", `unknown scheme ftp://`},
		{2, "run --grid quick --broker tcp://127.0.0.1", `tcp:// does not tell the system\n.*--system`},
		{0, "run --grid quick --broker ssl://127.0.0.1 --system mqtt", `cases +\d`},
		{0, "ab --base-target SASL_SSL://127.0.0.1:1 --head-target SASL_SSL://a:s3cret@127.0.0.1:2", `head +SASL_SSL://\*\*\*@127.0.0.1:2`},
		{2, "run --grid quick --broker nats://127.0.0.1 --system redis", `--system redis cannot be used with nats://`},
		{2, "run --grid quick --broker nats://127.0.0.1 --set broker.log_capacity=9", `no case has a meaning`},
		{2, "run --grid brokers --broker 127.0.0.1:1", `has several systems`},
		{2, "run --grid quick --serve x{port}", `--serve needs --system`},
		{2, "run --grid quick --serve x{port} --system nats --capacity", `--capacity starts each system's own server`},
		{2, "ab --base-target nats://127.0.0.1", `need each other`},
		{2, "ab --base-target nats://127.0.0.1 --head-target nats://127.0.0.1", `base and head are the same`},
		{2, "ab --broker nats://127.0.0.1", `nothing to compare`},
		{2, "ab --repo . --broker nats://127.0.0.1 a b", `--repo cannot be used with a running server`},
		{2, "bisect a b --broker nats://127.0.0.1", `a running server has no commits`},
	} {
		b.want(tt.code, tt.want, append(strings.Fields(tt.args), "--dry-run")...)
	}
}

// A target file in the repository of a server is all that matrix bisect needs.
func TestBisectAnotherRepository(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	gate := b.gateFile(oneCell)
	bin := filepath.Join(b.dir, builds.BenchFile)
	if err := os.Symlink(executable(t), bin); err != nil {
		t.Fatal(err)
	}
	outside := b.dir
	r := newRepo(b)
	r.write("bench/target.yml", "system: nats\nbuild: cp ../speed built\nserve: ./server {port} --pass "+servertest.Password+"\n")
	for i, speed := range []string{"usual", "usual", "slow", "slow"} {
		r.write("speed", speed+"\n")
		r.write("page", strconv.Itoa(i))
		r.commit(fmt.Sprint("c", i))
	}
	b.dir = outside
	const found = `FOUND: \w+ c2\n`
	printed := b.want(0, found, "bisect", "c0", "--target", "repo/bench/target.yml", "--bin", bin, "--gate", gate,
		"--cooldown", "0", "--sentinel", "0", "--no-explain", "--session-dir", "s")
	printed += b.want(0, found, "bisect", "--resume", "s")
	if strings.Contains(printed, servertest.Password) {
		t.Errorf("the password was printed:\n%s", printed)
	}
}
