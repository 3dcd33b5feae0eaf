package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/secret"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

// finish waits for the end of latencydemo, which must have the given exit code. It returns stdout and stderr.
func (s *started) finish(t *testing.T, want int) (stdout, stderr string) {
	t.Helper()
	code, said := s.exitCode(t), s.waitUntilGone(t)
	if code != want {
		t.Fatalf("%v: exit code %d, want %d\n%s%s", s.cmd.Args[1:], code, want, &s.out, said)
	}
	return s.out.String(), said
}

// finishRecorded waits for the end of a run with "--json -", and returns its record, with which the exit code must agree.
func (s *started) finishRecorded(t *testing.T) (r *runrecord.Record, stderr string) {
	t.Helper()
	code, said := s.exitCode(t), s.waitUntilGone(t)
	if err := json.Unmarshal(s.out.Bytes(), &r); err != nil {
		t.Fatalf("exit code %d, and no record: %v\n%s", code, err, said)
	}
	want := exit.Invalid
	if r.Valid {
		want = exit.Valid
	}
	if code != want {
		t.Fatalf("exit code %d, want %d for a record with the reasons %q\n%s", code, want, r.Reasons, said)
	}
	return r, said
}

// finishSearch waits for the end of a search for the capacity, whose session is dir. It returns the records of the session,
// and an error unless the search has found a rate.
func (s *started) finishSearch(t *testing.T, dir string) ([]*runrecord.Record, error) {
	t.Helper()
	code, said := s.exitCode(t), s.waitUntilGone(t)
	found, err := store.ReadCapacity(&store.Session{Dir: dir})
	if err != nil || found == nil {
		t.Fatalf("exit code %d and no result: %v\n%s%s", code, err, &s.out, said)
	}
	if code != exit.Valid || found.MsgsPerSec == nil {
		err = fmt.Errorf("exit code %d, want a rate\n%s%s", code, &s.out, said)
	}
	return recordsIn(t, filepath.Join(dir, store.RecordsFile)), err
}

// findRate starts a search in a new session, which must find a rate. It returns the directory of the session.
func findRate(t *testing.T, search func(dir string) *started) (dir string) {
	t.Helper()
	calm.Check(t, func() ([]*runrecord.Record, error) {
		dir = filepath.Join(t.TempDir(), "session")
		return search(dir).finishSearch(t, dir)
	})
	return dir
}

func writeTarget(t *testing.T, dir, text string) string {
	t.Helper()
	name := filepath.Join(dir, "target.yml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// mustHoldNoPassword searches every file of a session but its program.
func mustHoldNoPassword(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "latencydemo" {
			return err
		}
		text, err := os.ReadFile(name)
		if strings.Contains(string(text), servertest.Password) {
			t.Errorf("%s holds the password", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Each server has TLS and a password, which reach the search in another way. The budget is enough for one trial, and the
// resumed search must find the password again.
func TestCapacityOfRunningServers(t *testing.T) {
	racetest.Only(t, racetest.Clock)
	for system, name := range map[string]func(*testing.T, *servertest.Server) (first, again []string){
		"nats": func(_ *testing.T, s *servertest.Server) (first, again []string) { return s.Flags(), nil },
		"redis": func(_ *testing.T, s *servertest.Server) (first, again []string) {
			again = []string{"--broker", s.URLWithLogin() + "/0"}
			return append(again, "--tls-ca", s.CAFile), again
		},
		"mqtt": func(t *testing.T, s *servertest.Server) (first, again []string) {
			return []string{"--target", writeTarget(t, filepath.Dir(s.CAFile), "broker: "+s.URLWithLogin()+"\ntls_ca: ca.pem\n")}, nil
		},
	} {
		t.Run(system, func(t *testing.T) {
			s := servertest.Start(t, system, servertest.Options{})
			first, again := name(t, s)
			search := []string{"capacity", "--budget", "2s", "--json", "-"}
			dir := findRate(t, func(dir string) *started {
				return start(t, slices.Concat(search, first, []string{"--slo", "p50=20s", "--session-dir", dir})...)
			})

			resume := func(flags ...string) *started {
				return startAsGiven(t, nil, slices.Concat(search, []string{"--resume", dir}, flags)...)
			}
			if _, said := resume(append(again, "--stream", "other")...).finish(t, exit.Usage); !strings.Contains(said, "on the same server") {
				t.Errorf("resumed with another stream: %s", said)
			}
			if again != nil {
				if _, said := resume().finish(t, exit.Usage); !strings.Contains(said, "repeat --broker") {
					t.Errorf("resumed without the password: %s", said)
				}
			}
			records, err := resume(again...).finishSearch(t, dir) // with the rate of the first trial, at the least
			if err != nil || len(records) != 2 {
				t.Errorf("%d records, want 2: %v", len(records), err)
			}
			for _, r := range records {
				if r.Case.System.String() != system || !r.Promise.TLS || r.Nodes.Publishers[0] != s.Addr {
					t.Errorf("%s at %v: TLS %v", r.Case.Key, r.Nodes, r.Promise.TLS)
				}
			}
			mustHoldNoPassword(t, dir)
		})
	}
}

// The file builds the server once, in its own directory. The server is slower than --ready-timeout at first, and another
// user can read its key.
func TestTargetThatIsStarted(t *testing.T) {
	racetest.Only(t, racetest.Clock)
	if _, err := exec.LookPath("redis-server"); err != nil {
		racetest.Missing(t, "redis-server")
	}
	dir := t.TempDir()
	file := writeTarget(t, dir, `
system: redis
build: echo built >>builds
serve: >
  stat -c %a {dir} {key} >modes; sleep 0.3; redis-server --bind 127.0.0.1 --save '' --port 0 --tls-port {port}
  --tls-cert-file {cert} --tls-key-file {key} --tls-auth-clients no --requirepass "$REDIS_PW"
token_env: REDIS_PW
ready_timeout: 1min
`)
	env := []string{"REDIS_PW=" + servertest.Password}
	session := findRate(t, func(session string) *started {
		if err := os.RemoveAll(filepath.Join(dir, "builds")); err != nil { // of an earlier try
			t.Fatal(err)
		}
		return startWith(t, env, "capacity", "--target", file, "--budget", "2s", "--slo", "p50=20s", "--session-dir", session)
	})
	mustHoldNoPassword(t, session)
	for name, want := range map[string]string{"builds": "built\n", "modes": "755\n644\n"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s: %q, %v; want %q", name, got, err, want)
		}
	}
	_, said := startWith(t, env, "--target", file, "--ready-timeout", "50ms").finish(t, exit.Usage)
	if !strings.Contains(said, "within 50ms (--ready-timeout)") {
		t.Errorf("with too little time: %s", said)
	}
}

func TestContextOfNATS(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := servertest.Start(t, "nats", servertest.Options{NoTLS: true, NoLogin: true, Config: "authorization { timeout: 30, token: \"a:" + servertest.Password + "\" }"})
	file := writeTarget(t, t.TempDir(), fmt.Sprintf(`{"url": %q, "token": "a:%s", "color_scheme": "red"}`, s.Addr, servertest.Password))
	out, _ := start(t, "--target", file, "--dry-run").finish(t, exit.Valid)
	for _, want := range []string{"-> unused", "-> the secret of the login", "-> --broker " + s.URL, "system=nats"} {
		if !strings.Contains(out, want) || strings.Contains(out, servertest.Password) {
			t.Errorf("want %q, and no token:\n%s", want, out)
		}
	}
	session := filepath.Join(t.TempDir(), "session")
	start(t, "--target", file, "--repeat=2", "--total=50", "--warmup=5", "--idle-timeout=30s", "--session", session).finish(t, exit.Valid)
	mustHoldNoPassword(t, session)
}

func TestCheck(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := servertest.Start(t, "nats", servertest.Options{NoTLS: true, NoLogin: true, Config: `authorization { timeout: 30, users: [
		{ user: all, password: s3cret }
		{ user: mute, password: s3cret, permissions: { publish: { deny: "*" } } }
		{ user: deaf, password: s3cret, permissions: { subscribe: { deny: "*" } } }
	] }`})
	nobody := fmt.Sprint("127.0.0.1:", servertest.FreePort(t))
	out, _ := start(t, "--check", "--broker", "nats://all:s3cret@"+s.Addr).finish(t, exit.Valid)
	if !strings.HasPrefix(out, "ok: connected to nats-server 2") {
		t.Errorf("got %q", out)
	}
	for address, want := range map[string]string{
		"all:wrong@" + s.Addr:                 "refused the login",
		"mute:s3cret@" + s.Addr:               `Violation for Publish to "latency"`,
		"deaf:s3cret@" + s.Addr:               `Violation for Subscription to "latency"`,
		nobody:                                "connect to nats at " + nobody,
		"all:s3cret@" + s.Addr + "," + nobody: "connect to nats at " + nobody,
	} {
		for _, command := range []string{"--check", "--repeat=3", "capacity"} {
			_, said := start(t, command, "--broker", "nats://"+address, "--publishers=2", "--fanout=2").finish(t, exit.Usage)
			if !strings.Contains(said, want) || strings.Count(said, "\n") != 2 || strings.Contains(said, "s3cret") {
				t.Errorf("%s at %s: got %q, want one line with %q, and a hint", command, address, said, want)
			}
		}
	}
}

// natsNode is a node of a cluster, with its monitoring port.
type natsNode struct {
	*servertest.Server
	monitor string
}

func startNATSCluster(t *testing.T, size int) []natsNode {
	t.Helper()
	var routes []string
	for range size {
		routes = append(routes, fmt.Sprint("127.0.0.1:", servertest.FreePort(t)))
	}
	var nodes []natsNode
	for i := range size {
		monitor := fmt.Sprint("127.0.0.1:", servertest.FreePort(t))
		config := fmt.Sprintf("http: %q\ncluster { name: c, listen: %q, pool_size: -1, routes: [\"nats://%s\"] }",
			monitor, routes[i], strings.Join(routes, `", "nats://`))
		nodes = append(nodes, natsNode{servertest.Start(t, "nats", servertest.Options{NoTLS: true, Config: config}), monitor})
	}
	hung := time.After(time.Minute)
	for _, n := range nodes {
		var page struct{ Remotes int }
		for n.read(t, "varz", &page); page.Remotes < size-1; n.read(t, "varz", &page) {
			select {
			case <-hung:
				t.Fatal("the nodes do not meet")
			case <-time.After(10 * time.Millisecond):
			}
		}
	}
	return nodes
}

func (n natsNode) read(t *testing.T, page string, into any) {
	t.Helper()
	response, err := http.Get("http://" + n.monitor + "/" + page)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(into); err != nil {
		t.Fatal(err)
	}
}

// traffic returns how many of the node's clients have published, and how many have received, at least so many messages.
func (n natsNode) traffic(t *testing.T, least int) (published, received int) {
	var page struct {
		Connections []struct {
			In  int `json:"in_msgs"`
			Out int `json:"out_msgs"`
		}
	}
	n.read(t, "connz?state=all", &page)
	for _, c := range page.Connections {
		if c.In >= least {
			published++
		}
		if c.Out >= least {
			received++
		}
	}
	return published, received
}

// There is no warm-up, so the first message already needs the other nodes to know of the subscriptions. The servers tell
// where the clients were.
func TestNATSClusterOfThree(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	racetest.Slow(t)
	n := startNATSCluster(t, 3)
	file := filepath.Join(t.TempDir(), "record.jsonl")
	out, _ := start(t, "--broker", n[0].URLWithLogin()+","+n[1].URL, "--sub-broker", n[1].Addr+","+n[2].Addr, "--json", file,
		"--publishers", "2", "--streams", "2", "--fanout", "2", "--total", "2000", "--warmup", "0", "--idle-timeout", "30s", "-v",
	).finish(t, exit.Valid)
	if want := "subscribers: " + n[1].Addr + ", " + n[2].Addr; !strings.Contains(out, want) {
		t.Errorf("the summary lacks %q:\n%s", want, out)
	}
	r := recordsIn(t, file)[0]
	if c := r.Counts; c.Delivered != 4000 || c.Foreign != 0 || c.Corrupt != 0 || r.Case.PubConns != 2 {
		t.Errorf("counts %+v, %d connections of publishers", c, r.Case.PubConns)
	}
	for i, want := range [][2]int{{1, 0}, {1, 2}, {0, 2}} {
		if published, received := n[i].traffic(t, 900); [2]int{published, received} != want {
			t.Errorf("node %d had %d publishers and %d subscribers, want %v", i, published, received, want)
		}
	}
}

// A JetStream cluster without a leader answers no question about streams, so harm to them cannot be ruled out. The wait for that
// answer leaves time for the rest of the start.
func TestCheckWithoutJetStreamLeader(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	config := fmt.Sprintf(`server_name: a
jetstream { store_dir: store }
cluster { name: c, listen: "127.0.0.1:%d", routes: ["nats://127.0.0.1:%d"] }`, servertest.FreePort(t), servertest.FreePort(t))
	s := servertest.Start(t, "nats", servertest.Options{NoTLS: true, NoLogin: true, Config: config})
	_, said := start(t, "--check", "--broker", s.URL, "--ready-timeout", "10s").finish(t, exit.Usage)
	if want := "because JetStream does not answer"; !strings.Contains(said, want) {
		t.Errorf("got %q, want %q", said, want)
	}
	start(t, "--check", "--broker", s.URL, "--ready-timeout", "10s", "--allow-unchecked").finish(t, exit.Valid)
}

func TestNodesThatAreNoCluster(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	plain := servertest.Options{NoTLS: true, NoLogin: true}
	a, b := servertest.Start(t, "redis", plain), servertest.Start(t, "redis", plain)
	_, said := start(t, "--broker", a.URL, "--sub-broker", b.URL).finish(t, exit.Usage)
	if want := "published at " + a.Addr + " did not reach a subscriber at " + b.Addr; !strings.Contains(said, want) {
		t.Errorf("got %q, want %q", said, want)
	}
}

// --token is the secret of the ranks, and the server's credentials come from the target.
func TestClusterWithoutBrokerRole(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := servertest.Start(t, "nats", servertest.Options{})
	dir := filepath.Dir(s.CAFile)
	nats := writeTarget(t, dir, "broker: "+s.URL+"\ntls_ca: ca.pem\ntoken: token\n")
	ranksToken := filepath.Join(dir, "ranks")
	felixDir := t.TempDir()
	brokers := startBrokers(t)
	for name, text := range map[string][]byte{
		ranksToken: []byte("another long secret"), filepath.Join(felixDir, "token"): brokers.files["token"],
	} {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	felix := writeTarget(t, felixDir, fmt.Sprintf("broker: felix://%s\ntls_pin: %s\ntoken: token\nbroker_admin: %s\n",
		brokers.lossless.Addr, brokers.pin, brokers.lossless.AdminURL))
	for _, tt := range []struct{ target, roles, want string }{
		{nats, "", "h0 [0] publisher, h1 [1] subscriber"},
		{felix, "lead,pub+sub", "h0 [0] , h1 [1] publisher+subscriber"},
	} {
		args := []string{"--target", tt.target, "--token", ranksToken, "--total", "500", "--warmup", "20"}
		if tt.roles != "" {
			args = append(args, "--roles", tt.roles)
		}
		x := startRanks(t, 2, 2, args...)
		if codes, said := x.end(); !slices.Equal(codes, []int{0, 0}) {
			t.Fatalf("exit codes %v\n%s\n%s", codes, said, &x.all[0].out)
		}
		if r := x.record(); machineText(r) != tt.want || r.Counts.Delivered != 500 {
			t.Errorf("machines %s, %d delivered; want %s and 500", machineText(r), r.Counts.Delivered, tt.want)
		}
	}
}

// The server listens on the bridge between two hosts, which have networks of their own.
func TestClusterAgainstNATSOverTwoHosts(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	if _, err := exec.LookPath("slurmd"); err != nil {
		racetest.Missing(t, "Slurm (apt-get install slurm-wlm iproute2)")
	}
	server := servertest.Path(t, "nats-server", "scripts/tool nats-server")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const up = "the hosts are up"
	addr, file := net.JoinHostPort("10.99.0.1", "4222"), filepath.Join(t.TempDir(), "record.jsonl")
	script := fmt.Sprintf(`echo %s
%s --addr 10.99.0.1 --user u --pass s3cret & trap "kill $!" EXIT
srun -N2 -n2 %s cluster --broker nats://u:s3cret@10.99.0.1 --ready-timeout 1m --total 1000 --warmup 50 --awake off --json %s`,
		up, server, self, file)
	cmd := exec.Command("../scripts/slurm-two-hosts", "bash", "-e", "-c", script)
	cmd.Env = commandEnv(t, secret.ClusterTokenEnv+"=the token of the tests")
	out, err := cmd.CombinedOutput()
	if !strings.Contains(string(out), up) {
		t.Skipf("this test needs root, and a kernel on which Slurm starts: %s", out)
	}
	if err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	r := recordsIn(t, file)[0]
	if got, want := machineText(r), "n1 [0] publisher, n2 [1] subscriber"; got != want || r.Nodes.Subscribers[0] != addr {
		t.Errorf("machines %s at %v, want %s at %s", got, r.Nodes, want, addr)
	}
	if !r.Valid || r.Counts.Delivered != 1000 {
		t.Errorf("valid %v, delivered %d: %v", r.Valid, r.Counts.Delivered, r.Reasons)
	}
}
