package systems_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/host"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// A server that is started by a command must get SIGTERM, so that it can end in its own way. Redis then exits with code 0.
func TestServerIsAskedToEnd(t *testing.T) {
	file := filepath.Join(t.TempDir(), "exit code")
	r := runServed(t, fmt.Sprintf("redis-server --bind {host} --port {port} --dir {dir}\necho $? >'%s'", file), runplan.Sizes{Total: 50}, nil)
	if !r.Valid {
		t.Errorf("not valid: %q", r.Reasons)
	}
	if code, err := os.ReadFile(file); strings.TrimSpace(string(code)) != "0" {
		t.Errorf("the server ended with exit code %q, %v; want 0", code, err)
	}
}

// A command with {cert} is driven over TLS. If its server fails, the record must have more than the last line of the output.
func TestServerThatFails(t *testing.T) {
	file, lastWords := filepath.Join(t.TempDir(), "fail now"), filepath.Join(t.TempDir(), "last words")
	if err := os.WriteFile(lastWords, []byte("the cause\ngoodbye\n"), 0o644); err != nil { // in the command, they could be secrets
		t.Fatal(err)
	}
	command := fmt.Sprintf(`cd {dir} || exit
redis-server --bind {host} --port 0 --tls-port {port} --tls-cert-file {cert} --tls-key-file {key} \
  --tls-auth-clients no >/dev/null 2>&1 &
until [ -e '%s' ]; do sleep 0.02; done
cat '%s'; exit 3`, file, lastWords)
	r := runServed(t, command, runplan.Sizes{Duration: 30 * time.Second}, func(p runplan.Progress) {
		if p.Phase == runplan.PhaseMeasure {
			if err := os.WriteFile(file, nil, 0o644); err != nil {
				t.Error(err)
			}
		}
	})
	said := fmt.Sprint(r.Reasons, r.Warnings)
	if r.Valid || !r.Promise.TLS || !strings.Contains(said, "exit code 3: goodbye") || !strings.Contains(said, "the cause") {
		t.Errorf("valid: %v, promise: %v, reasons and warnings: %s", r.Valid, r.Promise, said)
	}
}

// runServed runs a trial whose server is started by a command.
func runServed(t *testing.T, command string, sizes runplan.Sizes, progress func(runplan.Progress)) *runrecord.Record {
	t.Helper()
	if _, err := exec.LookPath("redis-server"); err != nil {
		racetest.Missing(t, "redis-server: apt-get install redis-server")
	}
	return trialtest.Run(t, workload.Case{System: workload.SystemRedis, Payload: 64}, func(s *runplan.Spec) {
		sizes.Warmup, sizes.IdleTimeout = 10, 20*time.Second
		s.Sizes, s.Serve, s.Progress = sizes, runplan.Serve{Command: command}, progress
	})
}

// timeout puts the server into a process group of its own, and a helper that does not listen holds 50 MB.
func TestServerIsAllItsProcesses(t *testing.T) {
	racetest.Heavy(t)
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the processes of a server")
	}
	const command = `cd {dir}; mkfifo full
(setsid sh -c 'dd if=/dev/zero bs=50M count=1 | { head -c 1 >full; sleep 60; }' &)
cat full >/dev/null
timeout 60 redis-server --bind {host} --port {port}`
	r := runServed(t, command, runplan.Sizes{Total: 50}, nil)
	server := r.Server()
	if !r.Valid || server.MaxRSSBytes == nil || *server.MaxRSSBytes < 50<<20 {
		t.Fatalf("reasons %q, warnings %q, a peak of %v bytes, want over 50 MiB", r.Reasons, r.Warnings, optional.OrNaN(server.MaxRSSBytes))
	}
	if left := host.FamilyOf(*server.Pid).PIDs(); left != nil {
		t.Errorf("still running: %v", left)
	}
}

// The subscriber is the only one to notice the crash at once: the publisher has nothing to send, and the command ends late.
// That was recorded as a cut-off, with a hint about slow readers.
func TestCrashThatASubscriberSeesFirst(t *testing.T) {
	racetest.Heavy(t)
	servertest.Path(t, "redis-server", "apt-get install redis-server")
	crash := filepath.Join(t.TempDir(), "crash")
	r := trialtest.Run(t, workload.Case{System: workload.SystemRedis, Payload: 64, Rate: 0.1}, func(s *runplan.Spec) {
		s.Sizes.Total, s.Sizes.Warmup = 3, 0
		s.Serve.Command = fmt.Sprintf("redis-server --bind {host} --port {port} & "+
			"until test -e '%s'; do sleep 0.02; done; kill -9 $!; sleep 1; exit 3", crash)
		s.Progress = func(p runplan.Progress) {
			if p.Phase == runplan.PhaseMeasure && p.Published > 0 {
				if err := os.WriteFile(crash, nil, 0o600); err != nil {
					t.Error(err)
				}
			}
		}
	})
	if cause, _ := r.Why(); cause != finding.CauseCrash {
		t.Errorf("cause %q, reasons %q, want a crash", cause, r.Reasons)
	}
}

// The trial has all its messages by then, and was valid.
func TestServerThatCrashesWhileStopping(t *testing.T) {
	racetest.Heavy(t)
	for end, crashed := range map[string]bool{"exit 143": false, "exit 1": false, "ulimit -c 0; kill -SEGV $$": true, "echo panic: late; exit 2": true} {
		r := runServed(t, "redis-server --bind {host} --port {port} --dir {dir}; "+end, runplan.Sizes{Total: 50}, nil)
		if cause, _ := r.Why(); r.Valid == crashed || crashed && cause != finding.CauseCrash {
			t.Errorf("%s: cause %q, reasons %q, want a crash: %v", end, cause, r.Reasons, crashed)
		}
	}
}

func TestSyncPeriodReachesTheRecord(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	if _, err := exec.LookPath("redis-server"); err != nil {
		racetest.Missing(t, "redis-server: apt-get install redis-server")
	}
	c := workload.Case{Payload: 64}
	must(t, c.System.UnmarshalText([]byte("redis-streams")))
	for policy, want := range map[string]time.Duration{"everysec": time.Second, "no": 0} {
		r := trialtest.Run(t, c, func(s *runplan.Spec) {
			s.Sizes = runplan.Sizes{Total: 20, Warmup: 10, IdleTimeout: 20 * time.Second}
			s.Serve = runplan.Serve{Command: "redis-server --bind {host} --port {port} --dir {dir} --appendonly yes --appendfsync " + policy}
		})
		if got := time.Duration(r.Config.SyncPeriodNs); got != want {
			t.Errorf("appendfsync %s: a period of %v, want %v", policy, got, want)
		}
	}
}
