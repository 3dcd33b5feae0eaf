package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"felix/broker/service"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/link"
	"felix/latencydemo/internal/series"
	"felix/latencydemo/internal/trial/child"
)

// asCommand is the environment variable that makes the test binary run as latencydemo. So the tests can send signals to a
// real process.
const asCommand = "LATENCYDEMO_TEST_AS_COMMAND"

// reportEvery is the variable that then replaces the half minute between two lines about a long run.
const reportEvery = "TEST_REPORT_EVERY"

// The test binary runs as latencydemo for the scripts, and as the processes that their trials start.
func TestMain(m *testing.M) {
	if code, isRole := child.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr); isRole {
		os.Exit(code)
	}
	if os.Getenv(asCommand) != "" {
		if every, err := time.ParseDuration(os.Getenv(reportEvery)); err == nil {
			series.ReportEvery = every
		}
		main()
	}
	racetest.EndAtOnce()
	testscript.Main(m, map[string]func(){"latencydemo": main})
}

// The scripts show how the command behaves. Each one can use two running brokers that trust the same token. The broker at
// $ADDR drops no messages, and its admin page is $ADMIN. The broker at $DROPPING_ADDR drops messages, and its admin page is
// $DROPPING_ADMIN.
//
// $PIN, cert.pem and token belong to these brokers. other.pem and other.token do not. $NOBODY is an address that never
// answers.
func TestScripts(t *testing.T) {
	t.Parallel()
	runScripts(t, "testdata/script")
}

// The brokers run in the test's process. So the programs of other tests would count as theirs, and hide what they use.
func TestScriptsAlone(t *testing.T) { runScripts(t, "testdata/script/alone") }

func runScripts(t *testing.T, dir string) {
	b := startBrokers(t)
	testscript.Run(t, testscript.Params{
		Dir: dir,
		Condition: func(name string) (bool, error) {
			if name == "all" {
				return os.Getenv(racetest.AllEnv) != "", nil
			}
			if name == "for-linux" { // unlike [linux], it is false under scripts/portable
				return runtime.GOOS == "linux", nil
			}
			if name != "tun" { // whether this process can make a link for TCP
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return link.CheckDevice() == nil, nil
		},
		Setup: func(e *testscript.Env) error {
			e.Vars = append(e.Vars, hermetic.ForScript(e.WorkDir)...)
			e.Setenv("ADDR", b.lossless.Addr)
			e.Setenv("ADMIN", b.lossless.AdminURL)
			e.Setenv("DROPPING_ADDR", b.dropping.Addr)
			e.Setenv("DROPPING_ADMIN", b.dropping.AdminURL)
			e.Setenv("NOBODY", b.nobody)
			e.Setenv("PIN", b.pin)
			// On a busy machine, the bench's own delays may begin the text of the first line, and a phase may say that it overruns.
			e.Setenv("OWN_DELAY", `([\d.]+ (us|ms) of (ack )?p50 may be from our clients;\s+|may be the bench's own delay;\s+)?`)
			e.Setenv("ONLY_OVERRUNS", `\A(latencydemo: [a-z-]+: (\d+ % done, about|waiting up to) .*\n)*\z`)
			if racetest.Enabled { // the first line must then say so: before its text, alone in brackets, or after other provisos
				e.Setenv("PERTURBED", `perturbed;\s+`)
				e.Setenv("ONLY_PERTURBED", ` \(perturbed\)`)
				e.Setenv("ALSO_PERTURBED", `[,;] perturbed`)
			}
			for name, text := range b.files {
				if err := os.WriteFile(filepath.Join(e.WorkDir, name), text, 0o600); err != nil {
					return err
				}
			}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"refuse": refuse, "invalid": invalid},
	})
}

// refuse LINE HINT ARGS… runs latencydemo, which must refuse ARGS: with exit code 2 within a minute, nothing on stdout, and
// on stderr one line that matches LINE and one hint that matches HINT. "! exec" would accept any exit code but 0.
func refuse(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: refuse LINE HINT ARGS…")
	}
	began := time.Now()
	err := ts.Exec("latencydemo", args[2:]...)
	var exited *exec.ExitError
	if !errors.As(err, &exited) || exited.ExitCode() != exit.Usage {
		ts.Fatalf("latencydemo %v: %v, want exit code %d\n%s%s", args[2:], err, exit.Usage, ts.ReadFile("stdout"), ts.ReadFile("stderr"))
	}
	if took := time.Since(began); took > time.Minute {
		ts.Fatalf("latencydemo %v: took %v", args[2:], took)
	}
	if out := ts.ReadFile("stdout"); out != "" {
		ts.Fatalf("stdout: %s", out)
	}
	lines := strings.Split(strings.TrimRight(ts.ReadFile("stderr"), "\n"), "\n")
	if len(lines) != 2 || !strings.HasPrefix(lines[0], "latencydemo: ") || !strings.HasPrefix(lines[1], "latencydemo: hint: ") {
		ts.Fatalf("latencydemo %v: stderr is not a line and a hint:\n%s", args[2:], strings.Join(lines, "\n"))
	}
	for i, want := range args[:2] {
		if !regexp.MustCompile(want).MatchString(lines[i]) {
			ts.Fatalf("latencydemo %v: %q does not match %q", args[2:], lines[i], want)
		}
	}
}

// invalid ARGS… runs latencydemo, which must end with exit code 1.
func invalid(ts *testscript.TestScript, neg bool, args []string) {
	err := ts.Exec("latencydemo", args...)
	var exited *exec.ExitError
	if neg || !errors.As(err, &exited) || exited.ExitCode() != exit.Invalid {
		ts.Fatalf("latencydemo %v: %v, want exit code %d", args, err, exit.Invalid)
	}
}

type externalBrokers struct {
	lossless, dropping service.Ready

	files  map[string][]byte
	nobody string // an address that never answers
	pin    string
}

func startBrokers(t *testing.T) *externalBrokers {
	t.Helper()
	scope := wire.Scope{Tenant: "t1", Namespace: "default", Stream: "latency"}
	creds, err := service.NewDevCredentials(time.Now(), time.Hour, scope)
	if err != nil {
		t.Fatal(err)
	}
	stranger, err := service.NewDevCredentials(time.Now(), time.Hour, scope)
	if err != nil {
		t.Fatal(err)
	}
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	otherPEM, _, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	start := func(sets ...string) service.Ready {
		var s settings.Broker
		resolved, err := settings.LoadAll(settings.Layers{Sets: append(sets, "streams="+scope.String(), "quic_bind=127.0.0.1:0", "metrics_bind=127.0.0.1:0")}, &s)
		if err != nil {
			t.Fatal(err)
		}
		svc, err := service.New(service.Options{Broker: &s, JWKS: creds.JWKS, CertPEM: certPEM, KeyPEM: keyPEM, Config: resolved.Sections})
		if err != nil {
			t.Fatal(err)
		}
		ready, err := svc.Start(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if _, err := svc.Stop(ctx); err != nil {
				t.Errorf("stop the broker: %v", err)
			}
		})
		return ready
	}
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = silent.Close() })
	pin, err := transport.PinSHA256(certPEM)
	if err != nil {
		t.Fatal(err)
	}
	return &externalBrokers{
		lossless: start("subscriber_queue_policy=block", "subscriber_lane_queue_policy=block", "pub_ingress_wait=true"),
		dropping: start("subscriber_queue_policy=block"), // drops at checkpoint 6, the writer
		pin:      pin,
		nobody:   silent.LocalAddr().String(),
		files: map[string][]byte{
			"cert.pem": certPEM, "token": []byte(creds.Tokens["t1"] + "\n"),
			"other.pem": otherPEM, "other.token": []byte(stranger.Tokens["t1"]),
		},
	}
}
