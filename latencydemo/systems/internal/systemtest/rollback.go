package systemtest

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// OutlastsRollback runs c on a server without TLS, kills that, and starts it again with a copy of its directory that is some seconds
// old. The subscribers must skip nothing, and the record must tell of the loss. counts says that the driver can count the messages.
func OutlastsRollback(t *testing.T, server servertest.Program, addr string, c workload.Case, counts bool) {
	t.Helper()
	const rate, beforeCopy, lost, afterwards = 100, 300, 400, 100 // messages
	pid, older := server.Start(t, addr), filepath.Join(t.TempDir(), "older")
	c.Rate, c.Topology, c.SystemSet = rate, workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet)
	ctx, interrupt := context.WithTimeout(t.Context(), 3*time.Minute)
	defer interrupt()
	var copiedAt, killedAt int64 // messages
	r, err := trialtest.Try(ctx, c, func(s *runplan.Spec) {
		s.External = &runplan.External{Addr: addr, Stream: runplan.OwnStream}
		s.Sizes.Total, s.Sizes.Duration, s.Sizes.IdleTimeout = 0, 5*time.Minute, 0
		s.Progress = func(p runplan.Progress) {
			var err error
			switch arrived := p.Delivered; {
			case p.Phase != runplan.PhaseMeasure:
			case copiedAt == 0 && arrived >= beforeCopy:
				copiedAt, err = arrived, whileStopped(pid, func() error { return os.CopyFS(older, os.DirFS(server.Dir)) })
			case copiedAt > 0 && killedAt == 0 && arrived >= copiedAt+lost:
				killedAt, err = arrived, replaceStore(pid, addr, server.Dir, older)
				pid = server.Start(t, addr)
			case killedAt > 0 && arrived >= killedAt+lost+afterwards:
				interrupt()
			}
			if err != nil {
				t.Error(err)
				interrupt()
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	type result struct {
		Missing    int64
		Told, Near bool
	}
	got := result{Missing: r.Counts.Missing(), Near: !counts}
	for _, f := range r.Findings {
		if f.Code == finding.CodeNotStored {
			t.Logf("of about %d: %s", killedAt-copiedAt, f.Text)
			got.Told, got.Near = true, !counts || max(f.Counts.N-(killedAt-copiedAt), killedAt-copiedAt-f.Counts.N) <= rate
		}
	}
	if diff := cmp.Diff(result{Told: true, Near: true}, got); diff != "" {
		t.Errorf("reasons %q, warnings %q (-want +got):\n%s", r.Reasons, r.Warnings, diff)
	}
}

func whileStopped(pid int, do func() error) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return err
	}
	defer func() { _ = syscall.Kill(pid, syscall.SIGCONT) }() // it was there a moment ago
	return do()
}

// replaceStore kills a server, and puts older in the place of its directory.
func replaceStore(pid int, addr, dir, older string) error {
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		return err
	}
	for conn, err := net.Dial("tcp", addr); err == nil; conn, err = net.Dial("tcp", addr) {
		_ = conn.Close() // nothing was written
		time.Sleep(10 * time.Millisecond)
	}
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove the store: %w", err)
	}
	return os.Rename(older, dir)
}
