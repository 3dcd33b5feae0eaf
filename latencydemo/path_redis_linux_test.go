package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

var betweenKeys = strings.Fields("--system redis-streams --stream in --sub-stream out --allow-unchecked")

func redisClient(t *testing.T, s *servertest.Server) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: s.Addr, ContextTimeoutEnabled: true})
	t.Cleanup(func() { client.Close() })
	return client
}

func addEntry(t *testing.T, far *redis.Client, field string, value []byte) {
	far.XAdd(t.Context(), &redis.XAddArgs{Stream: "out", Values: []string{field, string(value)}}) // the run misses what fails
}

func payloadOf(entry redis.XMessage) []byte { return fmt.Append(nil, entry.Values["payload"]) }

// relayByXRead passes the key "in" on to "out". It has no group, so the server does not know how far it has read.
func relayByXRead(t *testing.T, near, far *redis.Client, m middle) {
	go func() {
		for last := "0"; t.Context().Err() == nil; {
			for _, stream := range near.XRead(t.Context(), &redis.XReadArgs{Streams: []string{"in", last}, Count: 20, Block: time.Second}).Val() {
				for _, entry := range stream.Messages {
					for _, payload := range m.of(payloadOf(entry)) {
						addEntry(t, far, "payload", payload)
					}
					last = entry.ID
				}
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
					if info, err := client.XInfoStream(t.Context(), "in").Result(); err != nil || info.EntriesAdded > pauseAt+behind {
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
func redisWithLeastRights(t *testing.T) (*servertest.Server, *redis.Client, func(user string) []string) {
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
	must(t, client.XGroupCreateMkStream(t.Context(), "in", "relay", "$").Err())
	must(t, client.XGroupCreate(t.Context(), "in", "abandoned", "$").Err())
	go func() {
		read := &redis.XReadGroupArgs{Group: "relay", Consumer: "one", Streams: []string{"in", ">"}, Block: time.Second}
		for t.Context().Err() == nil {
			for _, stream := range client.XReadGroup(t.Context(), read).Val() {
				for _, entry := range stream.Messages {
					if at(drop, 50, 51).of(payloadOf(entry)) != nil {
						client.XAck(t.Context(), "in", "relay", entry.ID)
					}
					for _, payload := range at(drop, 3, 50, 51).of(payloadOf(entry)) {
						addEntry(t, client, "payload", payload)
					}
				}
			}
		}
	}()
	wantPassage(t, runOnPath(t, s.Flags(), betweenKeys, smallRun), oneLostTwoOwed)
}
