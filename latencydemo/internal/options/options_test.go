package options

import (
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/session"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/internal/trial/runplan"
)

// given holds the parsed flags as the rest of the program gets them.
type given struct {
	Build     string
	Check     bool
	Remove    string
	Hold      bool
	Unchecked bool
	Report    bool
	Limits    string
	Case      workload.Case
	Sizes     runplan.Sizes
	External  *runplan.External
	Path      *runplan.Path
	Login     runplan.Login
	Cluster   *runplan.Cluster
	YAML      string
	JSONOut, OutDir, Session, Label,
	Admin string
	DryRun, Version, Verbose, SameProcess, NoWait, Diagnose bool
	Repeat, Pairs                                           int
	Against                                                 workload.Probe
	Pprof                                                   runplan.Profiles
	Serve                                                   runplan.Serve
}

func (o *Options) given() given {
	g := given{
		Case: o.Workload, Sizes: o.Sizes, YAML: string(o.Layers.YAML),
		JSONOut: o.JSONOut, OutDir: o.OutDir, Session: o.Session, DryRun: o.DryRun, Version: o.Version, Verbose: o.Verbose,
		Label:       string(o.Label),
		SameProcess: o.SameProcess, NoWait: o.NoWait, Diagnose: o.diagnose, Repeat: o.Repeat, Pairs: o.Pairs, Against: o.Against, Pprof: o.pprof,
		Serve: o.serve, Login: o.login, Path: o.path, Unchecked: o.Spec(nil, nil).AllowUnchecked,
	}
	if o.external != nil {
		x := *o.external
		if x.Admin != nil {
			g.Admin = x.Admin.String()
			x.Admin = nil
		}
		g.External = &x
	}
	if o.cluster != nil {
		x := *o.cluster
		g.Cluster = &x
	}
	g.Build, g.Check, g.Hold = o.Target.Build, o.Check, o.HoldServer
	g.Remove = o.Remove
	g.Report, g.Limits = o.Report, o.Limits.String()
	return g
}

// flagRow says what a flag must change if it gets this value.
type flagRow struct {
	name   string
	value  string
	with   []string // other flags that it needs
	change func(*given)
}

func flagRows(t *testing.T) []flagRow {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	config, token, ca := file("s.yml", "log_capacity: 7\n"), file("token", "secret\n"), file("cert.pem", "PEM")
	pairs := []string{"--against", "raw", "--pairs", "2"}
	ranks := []string{"--topology", "cluster", "--coordinator", "n1:7420", "--size", "2", "--host", "h", "--token", file("long", "a token for ranks\n")}
	external := []string{"--topology", "external", "--broker", "127.0.0.1:1", "--token", token}
	serve := []string{"--system", "nats", "--serve", "server {port} {cert}"}
	const counts = "topics: 1\nproducersPerTopic: 1\nsubscriptionsPerTopic: 1\nconsumerPerSubscription: 1\n"
	lengths := []string{"--duration", "1s", "--warmup", "1s"}
	return []flagRow{
		{"system", "nats", nil, func(g *given) { g.Case.System = workload.SystemNATS }},
		{"transport", "tls", nil, func(g *given) { g.Case.Transport = workload.TransportTLS }},
		{"payload", "4096", nil, func(g *given) { g.Case.Payload = 4096 }},
		{"payload-file", "doc.go", nil, func(g *given) { _ = g.Case.PayloadFile.Set("doc.go") }},
		{"payload-random", "0.5", nil, func(g *given) { g.Case.PayloadRandom = "0.5" }},
		{"payload-pool", "9", nil, func(g *given) { g.Case.PayloadPool = 9 }},
		{"mix-per-message", "true", nil, func(g *given) { g.Case.MixPerMessage = true }},
		{"workload", file("w.yaml", counts+"messageSize: 64\nproducerRate: 100"), lengths, func(g *given) { g.Case.Payload, g.Case.Rate = 64, 100 }},
		{"scale", "0.5", append(lengths, "--workload", filepath.Join(dir, "w.yaml")), func(g *given) { g.Case.Rate = 50 }},
		{"batch", "64", nil, func(g *given) { g.Case.Batch = 64 }},
		{"fanout", "10", nil, func(g *given) { g.Case.Fanout = 10 }},
		{"group-size", "4", nil, func(g *given) { g.Case.GroupSize = 4 }},
		{"partitions", "100", nil, func(g *given) { g.Case.Partitions = 100 }},
		{"keys", "1000", nil, func(g *given) { g.Case.Keys = 1000 }},
		{"subjects", "10", nil, func(g *given) { g.Case.Subjects = 10 }},
		{"reply", "true", nil, func(g *given) { g.Case.Reply = true }},
		{"idle-conns", "10", nil, func(g *given) { g.Case.IdleConns = 10 }},
		{"connect-rate", "5", nil, func(g *given) { g.Case.ConnectRate = 5 }},
		{"churn", "2.5", nil, func(g *given) { g.Case.Churn = 2.5 }},
		{"backlog", "1GB", nil, func(g *given) { g.Case.Backlog = 1e9 }},
		{"fault", "at=2s,run=a, b", nil, func(g *given) { g.Case.Fault = workload.Fault{At: 2 * time.Second, Run: "sh ***537931e71433"} }},
		{"setup", "./load {port}", nil, func(g *given) { g.Case.Setup = "./load ***93f7f89abe30" }},
		{"load", "flood", nil, func(g *given) { g.Case.Load = workload.LoadFlood }},
		{"rate", "2500.5", nil, func(g *given) { g.Case.Rate = 2500.5 }},
		{"ramp", "500ms", nil, func(g *given) { g.Case.Ramp = workload.Ramp(500 * time.Millisecond) }},
		{"arrival", "poisson", nil, func(g *given) { g.Case.Arrival = workload.ArrivalPoisson }},
		{"acks", "per_batch", nil, func(g *given) { g.Case.Acks = workload.AcksPerBatch }},
		{"inflight", "8", nil, func(g *given) { g.Case.Inflight = 8 }},
		{"lead", "4MiB", nil, func(g *given) { g.Case.Lead = 4 << 20 }},
		{"publishers", "4", nil, func(g *given) { g.Case.Publishers = 4 }},
		{"streams", "3", nil, func(g *given) { g.Case.Streams = 3 }},
		{"pub-conns", "2", nil, func(g *given) { g.Case.PubConns = 2 }},
		{"pub-streams-per-conn", "5", nil, func(g *given) { g.Case.PubStreamsPerConn = 5 }},
		{"sharding", "rr", nil, func(g *given) { g.Case.Sharding = workload.ShardingRR }},
		{"sub-conns", "1", nil, func(g *given) { g.Case.SubConns = 1 }},
		{"encoding", "json", nil, func(g *given) { g.Case.Encoding = workload.EncodingJSON }},
		{"policy", "production", nil, func(g *given) { g.Case.Policy = workload.PolicyProduction }},
		{"topology", "split", nil, func(g *given) { g.Case.Topology = workload.TopologySplit }},
		{"link", "rtt=20ms,loss=1%", nil, func(g *given) { g.Case.Link = levels.Link{RTT: 20 * time.Millisecond, Loss: 1} }},
		{"procs", "2", nil, func(g *given) { g.Case.Procs = 2 }},
		{"awake", "off", nil, func(g *given) { g.Case.Awake = workload.AwakeOff }},
		{"cpus", "broker=0,sub=0-1", nil, func(g *given) { g.Case.CPUs = "broker=0,sub=0-1" }},
		{"timer-slack", "1ms", nil, func(g *given) { g.Case.TimerSlack = workload.TimerSlack(time.Millisecond) }},
		{"profile", "high_memory", nil, func(g *given) { g.Case.Profile = "high_memory" }},
		{"burst", "400", nil, func(g *given) { g.Case.Burst = 400 }},
		{"payload-mix", "100:95%,1MiB:5%", nil, func(g *given) {
			g.Case.PayloadMix = workload.PayloadMix{{Bytes: 100, Percent: 95}, {Bytes: 1 << 20, Percent: 5}}
		}},
		{"tenants", "a:20000,b:2000", nil, func(g *given) { g.Case.Tenants = workload.Tenants{{Name: "a", Rate: 20000}, {Name: "b", Rate: 2000}} }},
		{"stall", "0.3:1s:5s", nil, func(g *given) {
			g.Case.Stall = levels.Stalls{{Which: levels.SubscriberSet{Index: 3}, At: time.Second, For: 5 * time.Second}}
		}},
		{"slow", "*:20MB", nil, func(g *given) {
			g.Case.Slow = levels.Slows{{Which: levels.SubscriberSet{Stream: levels.All, Index: levels.All}, BytesPerSec: 20e6}}
		}},
		{"overload", "true", nil, func(g *given) { g.Case.Overload = true }},
		{"broker-set", "log_capacity=9", nil, func(g *given) { g.Case.BrokerSet = map[string]string{"log_capacity": "9"} }},
		{"client-set", "ack_timeout_ms=9", nil, func(g *given) { g.Case.ClientSet = map[string]string{"ack_timeout_ms": "9"} }},
		{"transport-set", "packet_size=1300", nil, func(g *given) { g.Case.TransportSet = map[string]string{"packet_size": "1300"} }},
		{"system-set", "a=9", nil, func(g *given) { g.Case.SystemSet = map[string]string{"a": "9"} }},

		{"total", "777", nil, func(g *given) { g.Sizes.Total = 777 }},
		{"duration", "1m30s", nil, func(g *given) { g.Sizes.Duration = 90 * time.Second }},
		{"warmup", "0", nil, func(g *given) { g.Sizes.Warmup = 0 }},
		{"send-window", "16MiB", nil, func(g *given) { g.Sizes.SendWindow = 16 << 20 }},
		{"max-deliveries", "5000", nil, func(g *given) { g.Sizes.MaxDeliveries = 5000 }},
		{"allow-undersized", "true", nil, func(g *given) { g.Sizes.AllowUndersized = true }},
		{"idle-timeout", "2s", nil, func(g *given) { g.Sizes.IdleTimeout = 2 * time.Second }},
		{"seed", "18446744073709551615", nil, func(g *given) { g.Sizes.Seed = 1<<64 - 1 }},
		{"conn-stats", "0s", nil, func(g *given) { g.Sizes.ConnStats = -1 }},
		{"trace-every", "0", nil, func(g *given) { g.Sizes.TraceEvery = -1 }},
		{"pprof", "heap,cpu", []string{"--out", "o"}, func(g *given) { g.Pprof = runplan.Profiles{runplan.ProfileCPU, runplan.ProfileHeap} }},
		{"diagnose", "true", nil, func(g *given) { g.Diagnose = true }},
		{"trace-writes", "true", nil, func(g *given) { g.Sizes.TraceWrites = true }},
		{"turn", "1/2", nil, func(g *given) { g.Sizes.Turn = runplan.Turn{Number: 1, Of: 2} }},
		{"abreast", "true", nil, func(g *given) { g.Sizes.Turn.Concurrent = true }},
		{"linger", "true", nil, func(g *given) { g.Sizes.Turn.Lingers = true }},
		{"slices", "true", nil, func(g *given) { g.Sizes.Turn.Sliced = true }},
		{"canary-delay", "30µs", nil, func(g *given) { g.Sizes.Canary.Delay = 30 * time.Microsecond }},
		{"canary-pause", "30µs", nil, func(g *given) { g.Sizes.Canary.Pause = 30 * time.Microsecond }},
		{"canary-rate", "1000.5", nil, func(g *given) { g.Sizes.Canary.Rate = 1000.5 }},
		{"config", config, nil, func(g *given) { g.YAML = "log_capacity: 7\n" }},
		{"json", "-", nil, func(g *given) { g.JSONOut = "-" }},
		{"out", "dir with space", nil, func(g *given) { g.OutDir = "dir with space" }},
		{"session", "s", nil, func(g *given) { g.Session = "s" }},
		{"label", "v1", []string{"--session=s"}, func(g *given) { g.Label = "v1" }},
		{"limit", "p99 < 5ms", nil, func(g *given) { g.Limits = "p99 < 5ms" }},
		{"report", "true", nil, func(g *given) { g.Report = true }},
		{"trials", "5", nil, func(g *given) { g.Repeat = 5 }},
		{"against", "relay", pairs, func(g *given) { g.Against = workload.ProbeRelay }},
		{"pairs", "3", pairs, func(g *given) { g.Pairs = 3 }},
		{"same-process", "true", []string{"--repeat", "2"}, func(g *given) { g.SameProcess = true }},
		{"no-wait", "true", nil, func(g *given) { g.NoWait = true }},
		{"dry-run", "true", nil, func(g *given) { g.DryRun = true }},
		{"version", "true", nil, func(g *given) { g.Version = true }},
		{"verbose", "true", nil, func(g *given) { g.Verbose = true }},

		{"serve", "nats-server -p {port} {cert}", serve[:2], func(g *given) { g.Serve.Command = "nats-server -p {port} {cert}" }},
		{"serve-dir", dir, serve, func(g *given) { g.Serve.Dir = dir }},
		{"build", "make", serve, func(g *given) { g.Build = "make" }},
		{"ready-timeout", "2min", nil, func(g *given) { g.Serve.ReadyTimeout = 2 * time.Minute }},
		{"hold-server", "true", nil, func(g *given) { g.Hold = true }},
		{"binary", "true", []string{"--encoding", "json"}, func(g *given) { g.Case.Encoding = workload.EncodingBinary }},
		{"log-capacity", "9", nil, func(g *given) { g.Case.BrokerSet = map[string]string{"log_capacity": "9"} }},
		{"pub-stream-count", "16", nil, func(g *given) { g.Case.Streams = 16 }},
		{"remove", "k3", []string{"--system", "nats", "--broker", "127.0.0.1:1"}, func(g *given) { g.Remove = "k3" }},
		{"check", "true", nil, func(g *given) { g.Check = true }},
		{"target", file("t.yml", "stream: s9\n"), external, func(g *given) { g.External.Stream, g.External.StreamNamed = "s9", true }},
		{"sub-broker", "127.0.0.1:9", external, func(g *given) {
			g.External.Nodes = &runplan.Nodes{Publishers: []string{"127.0.0.1:1"}, Subscribers: []string{"127.0.0.1:9"}}
		}},
		{"sub-stream", "out", []string{"--system", "nats", "--broker", "127.0.0.1:1", "--stream", "in"}, func(g *given) {
			g.Path = &runplan.Path{Stream: "out"}
		}},
		{"broker-token", token, serve, func(g *given) { g.Login.Token = "secret" }},
		{"token-env", "PW", serve, func(g *given) { g.Login.Token = "from the environment" }},
		{"user", "u", serve, func(g *given) { g.Login.Token = "u:" }},
		{"creds", ca, serve, func(g *given) { g.Login.Creds = []byte("PEM") }},
		{"nkey", ca, serve, func(g *given) { g.Login.Creds = []byte("PEM") }},
		{"tls-cert", ca, serve, func(g *given) { g.Login.CertPEM, g.Login.KeyPEM = []byte("PEM"), []byte("PEM") }},
		{"tls-key", token, append(serve, "--tls-cert", ca), func(g *given) { g.Login.KeyPEM = []byte("secret\n") }},
		{"broker", "127.0.0.1:9", external, func(g *given) { g.External.Addr = "127.0.0.1:9" }},
		{"allow-unchecked", "true", external, func(g *given) { g.Unchecked = true }},
		{"broker-pprof", "perf", external, func(g *given) { g.External.Pprof = "perf" }},
		{"tenant", "t9", external, func(g *given) { g.External.Tenant = "t9" }},
		{"namespace", "n9", external, func(g *given) { g.External.Namespace = "n9" }},
		{"stream", "s9", external, func(g *given) { g.External.Stream, g.External.StreamNamed = "s9", true }},
		{"token", ca, external, func(g *given) { g.Login.Token = "PEM" }},
		{"tls-ca", ca, external, func(g *given) { g.Login.CAPEM = []byte("PEM") }},
		{"tls-pin", "ab12", external, func(g *given) { g.Login.PinSHA256 = "ab12" }},
		{"server-name", "felix.test", external, func(g *given) { g.Login.ServerName = "felix.test" }},
		{"broker-admin", "http://127.0.0.1:80", external, func(g *given) { g.Admin = "http://127.0.0.1:80" }},

		{"coordinator", "n2:7421", ranks, func(g *given) { g.Cluster.Coordinator = "n2:7421" }},
		{"rank", "1", ranks, func(g *given) { g.Cluster.Rank = 1 }},
		{"size", "3", ranks, func(g *given) { g.Cluster.Layout = runplan.LayoutFor(3, false) }},
		{"roles", "broker+sub,pub", ranks, func(g *given) {
			g.Cluster.Layout = runplan.Layout{{workload.RoleBroker, workload.RoleSubscriber}, {workload.RolePublisher}}
		}},
		{"host", "n1", ranks, func(g *given) { g.Cluster.Host = "n1" }},
		{"join-timeout", "9s", ranks, func(g *given) { g.Cluster.JoinTimeout = 9 * time.Second }},
	}
}

func parsed(t *testing.T, args []string) *Options {
	t.Helper()
	o, err := Parse(args, []string{"PW=from the environment"})
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return o
}

// Every flag must change its own value and nothing else. If the parsed flags are written down and parsed again, the result
// must be the same.
func TestEveryFlagRoundTrips(t *testing.T) {
	rows := flagRows(t)
	newFlags(&Options{}).VisitAll(func(f *pflag.Flag) {
		if !slices.ContainsFunc(rows, func(r flagRow) bool { return r.name == f.Name }) {
			t.Errorf("--%s has no row", f.Name)
		}
		if f.Shorthand != "" && f.NoOptDefVal == "" {
			t.Errorf("-%s: only flags without a value have short forms; runners rely on it", f.Shorthand)
		}
	})
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			want := parsed(t, r.with).given()
			args := append(slices.Clone(r.with), "--"+r.name+"="+r.value)
			before := want
			if want.External != nil {
				x := *want.External
				want.External = &x
			}
			if want.Cluster != nil {
				x := *want.Cluster
				want.Cluster = &x
			}
			r.change(&want)
			if reflect.DeepEqual(before, want) {
				t.Fatal("the row changes nothing: choose a value that is not the default")
			}
			o := parsed(t, args)
			if d := cmp.Diff(want, o.given()); d != "" {
				t.Errorf("%q (-want +got):\n%s", args, d)
			}
			if d := cmp.Diff(want, parsed(t, written(o.Flags)).given()); d != "" {
				t.Errorf("written down as %q (-want +got):\n%s", written(o.Flags), d)
			}
		})
	}
}

// written returns the given flags as a user could type them.
func written(f *pflag.FlagSet) []string {
	var args []string
	f.Visit(func(fl *pflag.Flag) {
		if strings.HasSuffix(fl.Value.Type(), "func") { // it has set another flag
			return
		}
		if kv, ok := fl.Value.(*workload.Settings); ok {
			for k, v := range *kv {
				args = append(args, "--"+fl.Name, k+"="+v)
			}
			return
		}
		if file, ok := fl.Value.(*workload.PayloadFile); ok {
			args = append(args, "--"+fl.Name, file.Arg())
			return
		}
		args = append(args, "--"+fl.Name+"="+fl.Value.String())
	})
	return args
}

// Without flags, latencydemo runs this case.
func TestDefaultCase(t *testing.T) {
	c, err := parsed(t, nil).Workload.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	want := workload.Case{
		Payload: 256, Batch: 1, Fanout: 1, Load: workload.LoadClosed, Acks: workload.AcksPerMessage, Inflight: 1, Publishers: 1, Streams: 1,
		PubConns: 1, PubStreamsPerConn: 1, SubConns: 1, Profile: "balanced", Lone: true,
	}
	if runtime.GOOS == "linux" {
		want.Awake = workload.AwakeOn
	}
	if d := cmp.Diff(want, c); d != "" {
		t.Errorf("default case (-want +got):\n%s", d)
	}
}

// A grid passes a resolved case to latencydemo as flags. Parsing these flags must give the same case.
func TestCaseFlagsMeanTheCase(t *testing.T) {
	for _, args := range [][]string{
		nil,
		{"--payload", "0"},
		{"--payload", "4096", "--batch", "64", "--fanout", "10", "--publishers", "8", "--streams", "8", "--pub-conns", "4", "--pub-streams-per-conn", "2", "--sharding", "rr"},
		{"--batch", "64", "--acks", "per_batch", "--inflight", "4"},
		{"--acks", "none"},
		{"--load", "flood", "--acks", "per_message"},
		{"--rate", "12345.678", "--arrival", "poisson", "--batch", "4"},
		{"--encoding", "json", "--policy", "production", "--topology", "split", "--profile", "high_memory", "--sub-conns", "1", "--fanout", "3"},
		{"--broker-set", "log_capacity=9", "--broker-set", "event_batch_max_events=3", "--client-set", "ack_timeout_ms=5", "--transport-set", "packet_size=1300"},
	} {
		want, err := parsed(t, args).Workload.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		got, err := parsed(t, want.Args()).Workload.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%q became %q (-want +got):\n%s", args, want.Args(), d)
		}
	}
}

// The last value of a key wins, as with every other flag.
func TestRepeatedSettings(t *testing.T) {
	o := parsed(t, []string{"--broker-set", "log_capacity=1", "--broker-set=event_batch_max_events=3", "--broker-set", "log_capacity=2"})
	want := map[string]string{"log_capacity": "2", "event_batch_max_events": "3"}
	if d := cmp.Diff(want, o.Workload.BrokerSet); d != "" {
		t.Error(d)
	}
}

func TestWithout(t *testing.T) {
	for _, tt := range []struct {
		name string
		args string
		want string
	}{
		{"nothing to leave out", "--payload 64 --batch=2", "--payload 64 --batch=2"},
		{"values after a space and after =", "--repeat 5 --payload 64 --json=- --session s", "--payload 64"},
		{"switches have no value", "--same-process --repeat=2 --allow-undersized --no-wait --batch 2", "--allow-undersized --batch 2"},
		{"a switch with one", "--same-process=true --repeat 2 --batch 2", "--batch 2"},
		{"words after --", "--repeat 5 -- probe relay", "probe relay"},
		{"a value that looks like a flag", "--out --json --batch 2", "--batch 2"},
		{"the end of flags", "--repeat 2 --batch 2 --", "--batch 2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			args := strings.Fields(tt.args)
			o := parsed(t, args)
			if got := strings.Join(WithoutFlags(o.Flags, args, ParentFlags...), " "); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// A gate adds up the profiles of many trials, which would take minutes if each went on for its own samples.
func TestSharedProfileKeepsTheLength(t *testing.T) {
	for want, environ := range map[bool][]string{true: nil, false: {session.SharedProfileEnv + "=1"}} {
		o, err := Parse([]string{"--pprof", "cpu", "--out", "profiles"}, environ)
		if err != nil {
			t.Fatal(err)
		}
		p, err := runplan.New(o.Spec(nil, nil))
		if err != nil || p.FillsProfile() != want {
			t.Errorf("with %q: error %v, want FillsProfile() = %v", environ, err, want)
		}
	}
}
