package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/systems/redis/resp"
)

var betweenKeys = strings.Fields("--system redis-streams --stream in --sub-stream out --allow-unchecked")

func redisClient(t *testing.T, s *servertest.Server) *resp.Client {
	client := &resp.Client{Dial: func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", s.Addr) }}
	t.Cleanup(client.Close)
	return client
}

func addEntry(t *testing.T, far *resp.Client, field string, value []byte) {
	far.Do(t.Context(), "XADD", "out", "*", field, string(value)) // the run misses what fails
}

// readEntries sends an XREAD or XREADGROUP for one stream.
func readEntries(t *testing.T, c *resp.Client, command string) []resp.Reply {
	return c.Do(t.Context(), strings.Fields(command)...).At(0).At(1).Items
}

func payloadOf(entry resp.Reply) []byte { return []byte(entry.At(1).Field("payload").Text) }

// relayByXRead passes the key "in" on to "out". It has no group, so the server does not know how far it has read.
func relayByXRead(t *testing.T, near, far *resp.Client, m middle) {
	go func() {
		for last := "0"; t.Context().Err() == nil; {
			for _, entry := range readEntries(t, near, "XREAD COUNT 20 BLOCK 1000 STREAMS in "+last) {
				for _, payload := range m.of(payloadOf(entry)) {
					addEntry(t, far, "payload", payload)
				}
				last = entry.At(0).Text
			}
		}
	}()
}

// The bench trimmed what a relay without a group had not read, and called it lost.
func TestPathTrimsOnlyWhatHasArrived(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	const total, behind = 6000, 1300 // more than the server has room for, and more than the bench keeps
	text := filepath.Join(t.TempDir(), "order")
	must(t, os.WriteFile(text, []byte("{stamp}"+strings.Repeat(" ", 3900)), 0o600))
	for name, flags := range map[string][]string{
		"one publisher":             {"--payload", "4000"},
		"several, with text stamps": {"--payload-file", text, "--publishers", "3"},
	} {
		t.Run(name, func(t *testing.T) {
			near := servertest.Start(t, "redis", servertest.Options{NoTLS: true, NoLogin: true, Config: "maxmemory 16mb"})
			far, client := servertest.Start(t, "redis", openServer), redisClient(t, near)
			const pauseAt = 200 // after the probes and the warm-up
			passed := 0
			pausing := func(_ int, payload []byte) [][]byte {
				if passed++; passed != pauseAt {
					return [][]byte{payload}
				}
				for range time.Tick(10 * time.Millisecond) {
					if info := client.Do(t.Context(), "XINFO", "STREAM", "in"); info.Err != nil || info.Count("entries-added") > pauseAt+behind {
						break
					}
				}
				return [][]byte{payload}
			}
			relayByXRead(t, client, redisClient(t, far), pausing)
			r := runOnPath(t, near.Flags(), betweenKeys, flags,
				[]string{"--sub-broker", far.URL, "--rate", "600", "--warmup", "10", "--total", fmt.Sprint(total)})
			wantPassage(t, r, passage{Delivered: total})
		})
	}
}

// A user who may write the near key and read the far one got NOPERM.
func TestPathWithTheLeastRightsOfRedis(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s, client, as := redisWithLeastRights(t)
	relayByXRead(t, client, client, passAll)
	start(t, append(as("least"), "--check")...).finish(t, 0) // while neither key exists
	r := runOnPath(t, as("least"), smallRun, []string{"--fanout", "2"})
	wantPassage(t, r, passage{Delivered: 400})
	if r.Has(finding.CodeCleanUp) {
		t.Errorf("the run could not clean up at %s: %q", s.Addr, r.Warnings)
	}
	for want, flags := range map[string][]string{
		"may not create a group of stream out": append(as("least"), "--group-size", "2"),
		"look up stream out: NOPERM":           as("blind"),
	} {
		if _, said := start(t, append(flags, "--check")...).finish(t, exit.Usage); !strings.Contains(said, want) {
			t.Errorf("stderr: %s\nwant %q", said, want)
		}
	}
}

// redisWithLeastRights returns a client with all rights, and a function that returns the flags of a user.
func redisWithLeastRights(t *testing.T) (*servertest.Server, *resp.Client, func(user string) []string) {
	s := servertest.Start(t, "redis", servertest.Options{NoTLS: true, NoLogin: true,
		Config: "user least on >secret %W~in %R~out +@stream +type\nuser blind on >secret %W~in %W~out +@stream +type"})
	return s, redisClient(t, s), func(user string) []string {
		return slices.Concat(betweenKeys, []string{"--broker", "redis://" + user + ":secret@" + s.Addr})
	}
}

func TestReaderWithoutAGroupOutlastsAFault(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	s, client, as := redisWithLeastRights(t)
	relayByXRead(t, client, client, passAll)
	cutOff := servertest.Path(t, "redis-cli", "apt install redis-tools") + " -u " + s.URL + " client kill user least"
	r := runOnPath(t, as("least"), []string{"--rate", "200", "--warmup", "10", "--fault", "at=1s,run=" + cutOff})
	wantPassage(t, r, passage{Delivered: r.Counts.Expected})
}

func TestPathTellsPendingEntriesFromLostOnes(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	s := servertest.Start(t, "redis", openServer)
	client := redisClient(t, s)
	for _, group := range []string{"relay", "abandoned"} {
		must(t, client.Do(t.Context(), "XGROUP", "CREATE", "in", group, "$", "MKSTREAM").Err)
	}
	go func() {
		for t.Context().Err() == nil {
			for _, entry := range readEntries(t, client, "XREADGROUP GROUP relay one BLOCK 1000 STREAMS in >") {
				if at(drop, 50, 51).of(payloadOf(entry)) != nil {
					client.Do(t.Context(), "XACK", "in", "relay", entry.At(0).Text)
				}
				for _, payload := range at(drop, 3, 50, 51).of(payloadOf(entry)) {
					addEntry(t, client, "payload", payload)
				}
			}
		}
	}()
	wantPassage(t, runOnPath(t, s.Flags(), betweenKeys, smallRun), oneLostTwoOwed)
}
