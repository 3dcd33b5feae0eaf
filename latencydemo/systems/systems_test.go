package systems_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
	_ "felix/latencydemo/systems"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestMain(m *testing.M) { os.Exit(systemtest.Main(m, "../..")) }

var redisStreams, _ = workload.ParseSystem("redis-streams") // the name is valid

func needServer(t *testing.T, program string) {
	if _, err := exec.LookPath(program); program != "" && err != nil {
		racetest.Missing(t, program)
	}
}

func TestContract(t *testing.T) {
	racetest.Heavy(t)
	for _, tt := range []struct {
		system          workload.System
		server, install string
	}{
		{workload.SystemNATS, "nats-server", "scripts/tool nats-server"},
		{workload.SystemJetStream, "nats-server", "scripts/tool nats-server"},
		{workload.SystemMQTT, "mosquitto", "apt-get install mosquitto"},
		{workload.SystemRedis, "redis-server", "apt-get install redis-server"},
		{redisStreams, "redis-server", "apt-get install redis-server"},
	} {
		t.Run(tt.system.String(), func(t *testing.T) {
			if _, err := exec.LookPath(tt.server); err != nil {
				racetest.Missing(t, tt.server+": "+tt.install)
			}
			drivertest.Contract(t, tt.system.String())
		})
	}
}

// If the server cuts a subscriber off, the first reason must say so.
func TestCutOffIsNamed(t *testing.T) {
	racetest.Heavy(t)
	for server, c := range map[string]workload.Case{
		"redis-server": {System: workload.SystemRedis, SystemSet: map[string]string{"output_buffer": "1mb"}},
		"nats-server":  {System: workload.SystemNATS, SystemSet: map[string]string{"max_pending": "1MB"}},
	} {
		t.Run(server, func(t *testing.T) {
			if _, err := exec.LookPath(server); err != nil {
				racetest.Missing(t, server)
			}
			c.Payload = 1 << 20 // with its header, one message exceeds the limit, however fast the subscriber is
			r := trialtest.Run(t, c, func(s *runplan.Spec) { s.Sizes.Total, s.Sizes.Warmup = 4, 0 })
			if r.Valid || !strings.Contains(r.Reasons[0], "the server cut the subscriber off") {
				t.Errorf("valid %v, reasons %q: want first that a subscriber was cut off", r.Valid, r.Reasons)
			}
		})
	}
}

// The record must not name a flag that the user has not given.
func TestTLSOfUsersServer(t *testing.T) {
	for command, want := range map[string]string{
		"my-server {port}": "off, flag --serve", "my-server {port} {cert} {key}": "on, default",
	} {
		p, err := target.Resolve(runplan.Spec{Case: workload.Case{System: workload.SystemNATS}, Serve: runplan.Serve{Command: command}})
		if err != nil {
			t.Fatal(err)
		}
		if tls := p.Describe().Config.System["tls"]; fmt.Sprintf("%v, %s", tls.Value, tls.From) != want {
			t.Errorf("--serve %q: tls is %+v, want %s", command, tls, want)
		}
	}
}

func TestSettingsThatAreNoNumbers(t *testing.T) {
	for _, tt := range []struct {
		system      workload.System
		name, value string
	}{
		{workload.SystemMQTT, "max_queued_messages", "-1"},
		{workload.SystemMQTT, "max_inflight_messages", "65536"},
		{workload.SystemMQTT, "keep_alive", "1500ms"},
		{workload.SystemMQTT, "ping_timeout", "0"},
		{workload.SystemMQTT, "client_id_prefix", ""},
		{workload.SystemRedis, "ping_timeout", "soon"},
		{workload.SystemRedis, "output_buffer", "32mb 8mb"},
		{workload.SystemRedis, "output_buffer", "lots"},
		{workload.SystemJetStream, "replicas", "6"},
		{workload.SystemJetStream, "max_bytes", "lots"},
		{workload.SystemJetStream, "max_bytes", "0"},
		{workload.SystemJetStream, "max_msgs", "0"},
		{workload.SystemJetStream, "max_msgs_per_subject", "few"},
	} {
		_, err := target.Resolve(runplan.Spec{Case: workload.Case{System: tt.system, SystemSet: map[string]string{tt.name: tt.value}}})
		if want := tt.name + "=" + tt.value + ": want "; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// The configuration names the server's directory, certificate and key, all of which lie in TMPDIR.
func TestServersInOddDirectory(t *testing.T) {
	racetest.Heavy(t)
	dir := filepath.Join(t.TempDir(), `my "tmp" \n it's ä`)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for server, name := range map[string]workload.System{"redis-server": workload.SystemRedis, "mosquitto": workload.SystemMQTT} {
		t.Run(server, func(t *testing.T) {
			if _, err := exec.LookPath(server); err != nil {
				racetest.Missing(t, server)
			}
			t.Setenv("TMPDIR", dir)
			trialtest.MustBeComplete(t, trialtest.Run(t, workload.Case{System: name}, func(s *runplan.Spec) { s.Sizes.Total = 50 }))
		})
	}
}
