package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli/failures"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/trial/trialtest"
)

var shortRun = []string{"--total=50", "--warmup=5", "--idle-timeout=30s"}

func needPrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			racetest.Missing(t, name)
		}
	}
}

// The command of a target file runs in its directory, once for each server, and reaches the server with TLS.
func TestSetupPreparesEachServer(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	needPrograms(t, "redis-server", "redis-cli")
	dir := t.TempDir()
	file := writeTarget(t, dir, `
system: redis
setup: redis-cli --tls --cacert {cert} -h {host} -p {port} incr {stream} >>counts && test -d /proc/"$LATENCYDEMO_SERVER_PID"/fd
`)
	start(t, append([]string{"--target", file, "--trials=2"}, shortRun...)...).finish(t, exit.Valid)
	if got, err := os.ReadFile(filepath.Join(dir, "counts")); string(got) != "1\n1\n" {
		t.Errorf("the servers have counted %q, %v; want 1 each", got, err)
	}
}

// The record must have the limit that only the stream of the setup has.
func TestSetupCreatesTheStream(t *testing.T) {
	racetest.Heavy(t)
	needPrograms(t, "bash")
	server := servertest.Path(t, "nats-server", "scripts/tool nats-server")
	t.Setenv("PATH", filepath.Dir(server)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	script := filepath.Join(t.TempDir(), "create")
	const create = `exec 3<>"/dev/tcp/${LATENCYDEMO_SERVER_ADDR/://}"
body='{"name":"'$1'","subjects":["orders"],"max_bytes":12345678}'
printf 'CONNECT {"verbose":false}\r\nSUB reply 1\r\nPUB $JS.API.STREAM.CREATE.%s reply %d\r\n%s\r\n' "$1" ${#body} "$body" >&3
grep -q did_create <&3
`
	if err := os.WriteFile(script, []byte(create), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, started := range map[string][]string{
		"built in": {"--system-set", "tls=off"},
		"served":   {"--serve", "nats-server -a 127.0.0.1 -p {port} -js -sd {dir}", "--stream", "ORDERS"},
	} {
		t.Run(name, func(t *testing.T) {
			flags := []string{"--system", "jetstream", "--setup", "bash " + script + " {stream}", "--json", "-"}
			out, _ := start(t, slices.Concat(flags, started, shortRun)...).finish(t, exit.Valid)
			r, err := runrecord.Parse([]byte(out))
			if err != nil {
				t.Fatal(err)
			}
			if got := r.Config.System["max_bytes"]; got.Value != "12345678" || got.From != "server" {
				t.Errorf("max_bytes is %+v, want that of the setup", got)
			}
			if !strings.Contains(r.Case.Key, " setup=bash·") {
				t.Errorf("the key %q lacks the setup", r.Case.Key)
			}
		})
	}
}

// At a rate the bench gives itself a long timer slack, with which the user's server would oversleep.
func TestCommandsGetTheKernelsTimerSlack(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	needPrograms(t, "redis-server")
	for _, tt := range []struct{ slack, topology, wantNs string }{
		{"auto", "processes", "50000"},
		{"auto", "split", "50000"},
		{"300us", "processes", "300000"},
	} {
		t.Run(tt.slack+" "+tt.topology, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "slacks")
			tell := func(name string) string { return "echo " + name + " $(cat /proc/self/timerslack_ns) >>" + file }
			s := start(t, "--system", "redis", "--rate", "100", "--warmup", "5", "--timer-slack", tt.slack, "--topology", tt.topology,
				"--serve", tell("serve")+" && redis-server --bind {host} --port {port} --dir {dir}",
				"--setup", tell("setup"), "--fault", "at=100ms,run="+tell("fault"), "--json", "-")
			r, said := s.finishRecorded(t)
			trialtest.MustBeComplete(t, r)
			got, err := os.ReadFile(file)
			want := []string{"serve", tt.wantNs, "setup", tt.wantNs, "fault", tt.wantNs}
			if diff := cmp.Diff(want, strings.Fields(string(got))); diff != "" {
				t.Errorf("slacks in ns (-want +got):\n%s%v\n%s", diff, err, said)
			}
		})
	}
}

func TestSetupThatFails(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	needPrograms(t, "redis-server")
	for _, tt := range []struct {
		name, command, timeout, want string
		code                         finding.Code
	}{
		{"exit code", `echo "no such file, $DB_PASS"; exit 3`, "1m", "ended with exit code 3: no such file, ***", finding.CodeSetupCommand},
		{"hang", "sleep 600", "8s", "did not end within 8s", finding.CodeSetupCommand},
		{"crash", `kill -9 "$LATENCYDEMO_SERVER_PID"; exit 1`, "1m", "the server ended during --setup: SIGKILL", finding.Code{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if t.Parallel(); tt.name == "hang" {
				racetest.Heavy(t)
			}
			env := []string{"DB_PASS=" + servertest.Password, failures.FailureEnv + "=1"}
			_, said := startWith(t, env, "--system", "redis", "--setup", tt.command, "--ready-timeout", tt.timeout).finish(t, exit.Usage)
			if !strings.Contains(said, tt.want) || strings.Contains(said, servertest.Password) {
				t.Errorf("want %q, and no password:\n%s", tt.want, said)
			}
			if _, failure := failures.CutFailure([]byte(said)); failure.Code != tt.code {
				t.Errorf("code %v, want %v", failure.Code, tt.code)
			}
		})
	}
}
