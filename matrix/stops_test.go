//go:build unix

package main

import (
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

func TestFailingSetupStopsASession(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	servertest.Path(t, "redis-server", "apt-get install redis-server")
	for _, call := range []string{
		"matrix run --system redis --total 100",
		"matrix run --system redis --total 100 --keep-server 2",
		"matrix aa --system redis --rate 100",
		"matrix rank redis redis --rate 100",
		"latencydemo capacity --system redis",
	} {
		b, words := newBench(t), strings.Fields(call)
		code, printed := b.real(words[0], append(words[1:], "--setup", "echo no such stream; exit 3")...)
		if code != 2 || strings.Count(printed, "exit code 3: no such stream") != 1 || !strings.Contains(printed, "hint: it must end with exit code 0") {
			t.Errorf("%s: exit code %d, want 2, with one failure and its hint:\n%s", call, code, printed)
		}
	}
}

func TestUndersizedCaseStopsARankingWithItsHint(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	small := []string{"--total", "2000", "--warmup", "10", "--acks", "none"}
	const hint = `hint:? +try the run without --total`
	code, printed := b.real("matrix", append([]string{"rank", "felix", "felix", "--session", "s"}, small...)...)
	wantMatch(t, printed, `cannot be measured on felix-\d: .*\n.*`+hint)
	if records, _ := b.records(filepath.Join(b.dir, "s")); code != 2 || len(records) != 2 {
		t.Errorf("exit code %d after %d trials, want 2 after one round:\n%s", code, len(records), printed)
	}
	for _, call := range [][]string{{"latencydemo", "--load", "saturate"}, {"matrix", "run", "--load", "saturate", "--trials", "1"}} {
		_, printed = b.real(call[0], append(call[1:], small...)...)
		wantMatch(t, printed, hint)
	}
}

// admit forwards the first n connections to addr, and returns its own address. It then hangs up on all others, or stops listening.
func admit(t *testing.T, addr string, n int, hangsUp bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	forward := func(to, from net.Conn) {
		running.Go(func() { io.Copy(to, from); to.Close() })
	}
	running.Go(func() {
		defer l.Close()
		for i := 0; i < n || hangsUp; i++ {
			client, err := l.Accept()
			if err != nil {
				return
			}
			if server, err := net.Dial("tcp", addr); err == nil {
				forward(server, client)
				forward(client, server)
			}
			if i >= n {
				client.Close()
			}
		}
	})
	return l.Addr().String()
}

// Whichever connection of a trial is the first that a running server refuses, the bench has not seen why.
func TestRankDoesNotBlameAServerThatRefusesAConnection(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	redis := servertest.Start(t, "redis", servertest.Options{NoTLS: true, NoLogin: true})
	for _, hangsUp := range []bool{false, true} {
		b := newBench(t)
		args := strings.Fields("rank --rate 2000 --total 50 --warmup 1 --awake off --cooldown 0 --session s")
		const fewest, servers = 5, 12 // from within the check before the ranking to beyond the first trial
		for n := fewest; n < fewest+servers; n++ {
			args = append(args, "after"+strconv.Itoa(n)+"=redis://"+admit(t, redis.Addr, n, hangsUp))
		}
		code, printed := b.real("matrix", args...)
		if code != 1 {
			t.Fatalf("exit code %d, want 1:\n%s", code, printed)
		}
		records, _ := b.records(filepath.Join(b.dir, "s"))
		begun := 0
		for _, r := range records {
			if r.Error == nil {
				begun++
			} else if f := r.MainFinding(); f.Code != finding.CodeNotReached {
				t.Errorf("%s has %v, want %v: %v", *r.Arm, f.Code, finding.CodeNotReached, f)
			}
		}
		if begun == 0 || begun == len(records) {
			t.Errorf("%d of %d trials have begun, want some:\n%s", begun, len(records), printed)
		}
	}
}
