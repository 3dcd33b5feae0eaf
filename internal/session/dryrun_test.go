package session

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

func FuzzOldPlan(f *testing.F) {
	f.Add("case       payload=1\nlossless   yes\nbroker     log_capacity = 9  (flag --broker-set)\nbroker     auth_jwks = map[]  (default)\n")
	f.Fuzz(func(t *testing.T, text string) {
		k := oldPlan(text, &workload.Cell{})
		settings := len(k.Config.Broker) + len(k.Config.Client) + len(k.Config.Transport)
		if lines := strings.Count(text, "\n") + 1; settings > lines {
			t.Errorf("%d settings in %d lines", settings, lines)
		}
	})
}

func TestOldPlan(t *testing.T) {
	k := oldPlan("case       x\nlossless   almost\nbroker     log_capacity = 9  (flag --broker-set)\nbroker     streams = []  (default)\ntransport  conn_recv_window = 5  (default)\n", &workload.Cell{})
	if k.Lossless != "almost" || k.Config.Broker["log_capacity"].Value != "9" || k.Config.Broker["log_capacity"].From != "flag --broker-set" || k.Config.Transport["conn_recv_window"].Value != "5" {
		t.Errorf("%+v", k)
	}
	if v, ok := k.Config.Broker["streams"].Value.([]any); !ok || len(v) != 0 {
		t.Errorf("streams = %v", k.Config.Broker["streams"].Value)
	}
}

// An old latencydemo refuses --json together with --dry-run. It prints its version as text, even with --json.
func TestOldCommit(t *testing.T) {
	file := filepath.Join(t.TempDir(), BenchFile)
	d := strings.Repeat("ab", 20)
	text := `#!/bin/sh
case "$*" in
--version*) echo "latencydemo  commit ` + d + `  tree ` + d + `  bench ` + d + `  binary ` + d + `  (ldflags; go1.26, quic-go v0)" ;;
*--json*) echo "latencydemo: --dry-run with --json -" >&2; exit 2 ;;
*) echo "broker     log_capacity = 9  (flag --broker-set)" ;;
esac
`
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	b := identityOf(t.Context(), BenchFile, file, "sum", func(text string) { t.Error(text) })
	if b.Commit == nil || *b.Commit != d || b.BenchDigest == nil {
		t.Errorf("build %+v", b)
	}
	a := testArm("", 1)
	a.Binary = file
	if err := a.DryRun(t.Context()); err != nil || a.Plans[0].Config.Broker["log_capacity"].Value != "9" {
		t.Errorf("%v, plans %+v", err, a.Plans)
	}
}

// A comparison refuses a binary whose own identity shows a build that distorts its results.
func TestUnfitBuild(t *testing.T) {
	for _, tt := range []struct{ identity, want string }{
		{`{"optimized":true}`, ""},
		{`{"optimized":true,"race":true}`, "-race"},
		{`{"optimized":true,"coverage":true}`, "coverage"},
		{`{"optimized":false}`, "-N"},
	} {
		file := filepath.Join(t.TempDir(), BenchFile)
		if err := os.WriteFile(file, []byte("#!/bin/sh\necho '"+tt.identity+"'\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		_, err := Source{File: file}.Provide(t.Context(), "head", t.TempDir(), func(text string) { t.Error(text) }, BenchFile)
		if refused := err != nil; refused != (tt.want != "") || refused && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: error %v, want %q", tt.identity, err, tt.want)
		}
	}
}

// A broker gets the same settings, whether latencydemo prints its plan as JSON or, like older commits, as text.
func TestBrokerSettings(t *testing.T) {
	const want = "# The settings that latencydemo gives to a broker that it starts.\nconn_recv_window: 1099511627776\ngso: false\nlog_capacity: 9\nsubscriber_queue_policy: block\n"
	var p runrecord.Plan
	err := json.Unmarshal([]byte(`{"config":{"broker":{
		"log_capacity":{"value":9,"from":"flag --broker-set"}, "subscriber_queue_policy":{"value":"block","from":"policy lossless"},
		"streams":{"value":["t/n/s"],"from":"trial"}, "quic_bind":{"value":"127.0.0.1:0","from":"trial"}, "max_conns":{"value":5,"from":"default"}
	},"transport":{"gso":{"value":false,"from":"env FELIX_GSO"}, "conn_recv_window":{"value":1099511627776,"from":"profile x"}}}}`), &p)
	if err != nil {
		t.Fatal(err)
	}
	old := oldPlan(`broker     log_capacity = 9  (flag --broker-set)
broker     subscriber_queue_policy = block  (policy lossless)
broker     streams = [t/n/s]  (trial)
broker     quic_bind = 127.0.0.1:0  (trial)
broker     max_conns = 5  (default)
transport  gso = false  (env FELIX_GSO)
transport  conn_recv_window = 1099511627776  (profile x)
`, &workload.Cell{})
	for from, plan := range map[string]*runrecord.Plan{"JSON": &p, "text": &old} {
		c := brokerCellOf(plan, &workload.Cell{})
		if got := string(c.yaml(nil)); got != want || c.window != "1099511627776" {
			t.Errorf("%s: window %s, settings\n%s\nwant\n%s", from, c.window, got, want)
		}
	}
}
