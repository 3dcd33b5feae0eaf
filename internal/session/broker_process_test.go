//go:build unix

package session

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/testkit/racetest"
)

// fakeBroker writes a script that claims to be a listening broker, and returns its path. On SIGTERM the script runs the
// shell command trap.
func fakeBroker(t *testing.T, trap string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), builds.BrokerFile)
	text := "#!/bin/sh\ntrap '" + trap + "' TERM\necho 'brokerd: listening on 127.0.0.1:1, admin http://127.0.0.1:3' >&2\nwhile :; do sleep 0.02; done\n"
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return file
}

// A broker that does not end after SIGTERM is killed, and stop says so.
func TestBrokerThatWillNotEnd(t *testing.T) {
	for _, tt := range []struct{ trap, want string }{
		{"", "did not end within 100ms of SIGTERM: killed"},
		{"exit 3", "failed while stopping (exit code 3)"},
		{`echo "brokerd: accept: broken" >&2; exit 1`, "failed while stopping (exit code 1)"},
		{`echo "brokerd: stopped before the drain was complete: 3 deliveries discarded on close" >&2; exit 1`, ""},
		{"exit 0", ""},
	} {
		dir := filepath.Join(t.TempDir(), "broker")
		b, err := startBroker(t.Context(), fakeBroker(t, tt.trap), dir, []byte("a: 1\n"), []string{"t/n/s"}, os.Environ())
		if err != nil {
			t.Fatal(err)
		}
		if b.addr != "127.0.0.1:1" || b.admin != "http://127.0.0.1:3" {
			t.Errorf("listens on %s, admin %s", b.addr, b.admin)
		}
		if tt.trap == "" {
			b.stopTimeout = 100 * time.Millisecond
		}
		wrong := b.stop(nil).Text
		if (wrong == "") != (tt.want == "") || !strings.Contains(wrong, tt.want) {
			t.Errorf("trap %q: %q, want %q", tt.trap, wrong, tt.want)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("trap %q: its files are left", tt.trap)
		}
	}
}

func TestTokenOutlastsTheTrial(t *testing.T) {
	racetest.Heavy(t)
	b, err := startBroker(t.Context(), racetest.Command(t, "brokerd"), t.TempDir(), nil, []string{benchTenant + "/n/s"}, os.Environ())
	if err != nil {
		t.Fatal(err)
	}
	defer b.cleanUp()
	for _, timeout := range []time.Duration{time.Hour, 24 * time.Hour, 1000 * time.Hour} {
		if err := b.extendToken(t.Context(), timeout); err != nil {
			t.Fatal(err)
		}
		token, err := os.ReadFile(b.tokenFile())
		if err != nil {
			t.Fatal(err)
		}
		var claims struct {
			Exp int64 `json:"exp"`
		}
		text, err := base64.RawURLEncoding.DecodeString(strings.Split(string(token), ".")[1])
		if err := errors.Join(err, json.Unmarshal(text, &claims)); err != nil {
			t.Fatal(err)
		}
		if left := time.Until(time.Unix(claims.Exp, 0)); left < timeout {
			t.Errorf("a trial of up to %v has a token for %v", timeout, left)
		}
	}
}

// This broker never listens, so only the stop can end the wait before its timeout does.
func TestBrokerStoppedBeforeItListens(t *testing.T) {
	silent := filepath.Join(t.TempDir(), builds.BrokerFile)
	if err := os.WriteFile(silent, []byte("#!/bin/sh\nexec sleep 600\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	dir := filepath.Join(t.TempDir(), "broker")
	_, err := startBroker(ctx, silent, dir, nil, nil, os.Environ())
	const want = "its broker was stopped before it listened"
	if failed, ok := errors.AsType[*startError](err); !ok || failed.reason != want {
		t.Errorf("error %v, want %q", err, want)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("its files are left")
	}
}

// The kernel kills a broker when the thread that started it ends. So that thread must stay, even if the Go runtime
// ends all idle threads meanwhile.
func TestTriedBrokerKeepsItsThread(t *testing.T) {
	binary := fakeBroker(t, "sleep 0.1; exit 0")
	s := &Session{Config: &Config{Stored: &store.Session{Dir: t.TempDir()}, Stop: cli.Stops{Soft: t.Context(), Hard: t.Context()}}}
	const tries = 40 // because the thread is not always idle
	tried := make(chan error, tries)
	for i := range tries {
		go func() {
			_, err := s.tryBroker(t.Context(), &Arm{Name: strconv.Itoa(i), Broker: &Broker{Binary: binary}}, brokerCase{}, nil)
			tried <- err
		}()
	}
	for len(tried) < tries {
		endIdleThreads()
	}
	for range tries {
		if err := <-tried; err != nil {
			t.Error(err)
		}
	}
}

// endIdleThreads occupies many threads at once and then ends them.
func endIdleThreads() {
	var begun, ended sync.WaitGroup
	begun.Add(30)
	for range 30 {
		ended.Go(func() {
			runtime.LockOSThread() // and never unlock it: the thread ends with this goroutine
			begun.Done()
			begun.Wait()
		})
	}
	ended.Wait()
}
