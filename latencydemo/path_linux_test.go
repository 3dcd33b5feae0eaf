package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/measure/stamped"
)

var openServer = servertest.Options{NoTLS: true, NoLogin: true}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// smallRun publishes the messages 0 to 199.
var smallRun = []string{"--rate", "1000", "--total", "200", "--warmup", "10"}

// runOnPath returns the record of a run, which need not be valid.
func runOnPath(t *testing.T, args ...[]string) *runrecord.Record {
	t.Helper()
	s := start(t, append(slices.Concat(args...), "--json", "-")...)
	r, said := s.finishRecorded(t)
	if strings.Contains(s.out.String()+said, servertest.Password) {
		t.Errorf("the password is in the record or on stderr:\n%s%s", &s.out, said)
	}
	return r
}

// passage is what a record says of the measured messages on a path.
type passage struct {
	Delivered, Missing, Doubled, Reordered, Corrupt, Others, Owed int64
	NearHolds, FarHolds                                           *runrecord.Holding
	Faults                                                        []string // with their blame, and without those that a busy machine has caused
}

func exactly(n int64) *runrecord.Holding { return &runrecord.Holding{Deliveries: n, Exact: true} }

func passageOf(r *runrecord.Record) passage {
	c := &r.Counts
	p := passage{
		Delivered: c.Delivered, Missing: c.Missing(), Doubled: c.Duplicate, Reordered: c.Reordered, Corrupt: c.Corrupt,
		Others: r.Path.Others, Owed: r.Path.Owed, NearHolds: r.Path.Near.Holds, FarHolds: r.Path.Far.Holds,
	}
	for _, f := range r.Findings {
		if f.IsFault() && (f.Cause() != finding.CauseBehind || calm.Disturbance(r) == "") {
			p.Faults = append(p.Faults, fmt.Sprint(f.Blame, ": ", f.Code))
		}
	}
	return p
}

func wantPassage(t *testing.T, r *runrecord.Record, want passage) {
	t.Helper()
	if diff := cmp.Diff(want, passageOf(r)); diff != "" {
		t.Errorf("(-want +got)\n%s\nreasons: %q", diff, r.Reasons)
	}
}

func TestPathsThroughRealThings(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for name, serve := range map[string]func(*testing.T) (flags []string){
		// Each side has a login and an authority of its own, and may only do its part.
		"a bridge of Mosquitto that renames topics": func(t *testing.T) []string {
			acl := filepath.Join(t.TempDir(), "acl")
			must(t, os.WriteFile(acl, []byte("topic write hub/#\nuser "+servertest.User+"\ntopic read hub/#\n"), 0o600))
			forBridge := servertest.FreePort(t)
			hub := servertest.Start(t, "mqtt", servertest.Options{Config: fmt.Sprintf(
				"acl_file %s\nlistener %d 127.0.0.1\nallow_anonymous true", acl, forBridge)})
			edge := servertest.Start(t, "mqtt", servertest.Options{Config: fmt.Sprintf(
				"connection hub\naddress 127.0.0.1:%d\nnotifications false\ntopic # out 1 plant/ hub/", forBridge)})
			far := writeTarget(t, filepath.Dir(hub.CAFile), "broker: "+hub.URL+"\ntls_ca: ca.pem\ntoken: token\n")
			return append(edge.Flags(), "--stream", "plant/7", "--sub-broker", far, "--sub-stream", "hub/7", "--allow-unchecked")
		},
		"a subject mapping of NATS": func(t *testing.T) []string {
			s := servertest.Start(t, "nats", servertest.Options{Config: `mappings { "in.*": "out.{{wildcard(1)}}" }`})
			return append(s.Flags(), "--stream", "in", "--sub-stream", "out", "--subjects", "4", "--allow-unchecked")
		},
		"MQTT to NATS on nats-server": func(t *testing.T) []string {
			mqtt := fmt.Sprint("127.0.0.1:", servertest.FreePort(t))
			s := servertest.Start(t, "jetstream", servertest.Options{NoTLS: true, Config: fmt.Sprintf(
				"server_name: hub\nmqtt { listen: %q, authorization { user: edge, password: of-edge } }", mqtt)})
			servertest.WaitFor(t, mqtt)
			return []string{
				"--broker", "mqtt://edge:of-edge@" + mqtt, "--stream", "plant/7", "--sub-broker", s.URLWithLogin(), "--sub-stream", "plant.7", "--allow-unchecked",
			}
		},
		"a mirror of JetStream": func(t *testing.T) []string {
			s := servertest.Start(t, "jetstream", openServer)
			js := createStreams(t, s, jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}},
				jetstream.StreamConfig{Name: "copy", Mirror: &jetstream.StreamSource{Name: "orders"}})
			t.Cleanup(func() { wantStreams(t, js, "copy", "orders") })
			return append(s.Flags(), "--stream", "orders", "--sub-stream", "copy")
		},
		"a server of --serve, with the clients in processes of their own": func(t *testing.T) []string {
			server := servertest.Path(t, "nats-server", "scripts/tool nats-server")
			conf := filepath.Join(t.TempDir(), "conf")
			must(t, os.WriteFile(conf, []byte("mappings { a: b, a-1: b-1 }"), 0o600))
			const sleepsOnTime = "grep -qx 50000 /proc/self/timerslack_ns && "
			return []string{
				"--system", "nats", "--serve", sleepsOnTime + server + " -a 127.0.0.1 -p {port} -c " + conf, "--topology", "split",
				"--stream", "a", "--sub-stream", "b", "--streams", "2", "--group-size", "2",
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantPassage(t, runOnPath(t, serve(t), smallRun), passage{Delivered: 200})
		})
	}
}

func connectTo(t *testing.T, s *servertest.Server) *nats.Conn {
	t.Helper()
	conn, err := nats.Connect(s.URL, nats.Timeout(time.Minute))
	must(t, err)
	t.Cleanup(conn.Close)
	return conn
}

func createStreams(t *testing.T, s *servertest.Server, streams ...jetstream.StreamConfig) jetstream.JetStream {
	t.Helper()
	js, err := jetstream.New(connectTo(t, s), jetstream.WithDefaultTimeout(time.Minute))
	must(t, err)
	for _, config := range streams {
		_, err := js.CreateStream(t.Context(), config)
		must(t, err)
	}
	return js
}

func wantStreams(t *testing.T, js jetstream.JetStream, want ...string) {
	t.Helper()
	var got []string
	for stream := range js.ListStreams(context.WithoutCancel(t.Context())).Info() {
		got = append(got, stream.Config.Name+strings.Repeat(" with a consumer", stream.State.Consumers))
	}
	if slices.Sort(got); !slices.Equal(want, got) {
		t.Errorf("the server has %q, want %q", got, want)
	}
}

// A middle returns what to pass on for a payload. seq is the number of a measured message, and otherwise -1.
type middle func(seq int, payload []byte) [][]byte

func passAll(_ int, payload []byte) [][]byte { return [][]byte{payload} }

func (m middle) of(payload []byte) [][]byte {
	stamp, err := stamped.ParseStamp(payload)
	if err != nil {
		stamp, err = stamped.FindText(payload)
	}
	if err == nil && stamp.Phase == stamped.PhaseMeasure {
		return m(int(stamp.Seq), payload)
	}
	return m(-1, payload)
}

// at returns a middle that does something else than passAll with the given messages.
func at(other func(payload []byte) [][]byte, seqs ...int) middle {
	return func(seq int, payload []byte) [][]byte {
		if slices.Contains(seqs, seq) {
			return other(payload)
		}
		return passAll(seq, payload)
	}
}

func drop([]byte) [][]byte { return nil }

func changing(change func([]byte) []byte) middle {
	return func(_ int, payload []byte) [][]byte { return [][]byte{change(payload)} }
}

// swapping lets the successor of each given message overtake it.
func swapping(seqs ...int) middle {
	var held [][]byte
	return func(seq int, payload []byte) (passed [][]byte) {
		if slices.Contains(seqs, seq) {
			held = [][]byte{payload}
			return nil
		}
		passed, held = append([][]byte{payload}, held...), nil
		return passed
	}
}

// relay passes the subject "in" on to "out", and returns the flags for that path.
func relay(t *testing.T, s *servertest.Server, m middle) (flags []string) {
	t.Helper()
	conn := connectTo(t, s)
	_, err := conn.Subscribe("in", func(msg *nats.Msg) {
		for _, payload := range m.of(msg.Data) {
			_ = conn.Publish("out", payload) // the run misses it
		}
	})
	must(t, err)
	must(t, conn.Flush())
	return append(s.Flags(), "--stream", "in", "--sub-stream", "out", "--allow-unchecked")
}

func TestPathCountsWhatTheMiddleDoes(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	missing := []string{"path: path-missing"}
	soon := slices.Concat(smallRun, []string{"--idle-timeout", "2s"})
	for _, tt := range []struct {
		name, system string
		middle       middle
		flags        []string
		want         passage
	}{
		{"drops", "nats", at(drop, 3, 50, 51, 199), soon, passage{Delivered: 196, Missing: 4, Faults: missing}},
		{"drops under a policy that allows drops", "nats", at(drop, 3), slices.Concat(soon, []string{"--policy", "production", "--overload"}),
			passage{Delivered: 199, Missing: 1, Faults: missing}},
		{"drops between two stores", "jetstream", at(drop, 3, 50, 51), soon,
			passage{Delivered: 197, Missing: 3, NearHolds: exactly(3), FarHolds: exactly(0), Faults: missing}},
		{"drops in a closed loop", "nats", at(drop, 3, 50), soon[2:], passage{Delivered: 198, Missing: 2, Faults: missing}},
		{"doubles", "nats", at(func(p []byte) [][]byte { return [][]byte{p, p} }, 0, 7, 100), smallRun, passage{Delivered: 200, Doubled: 3}},
		{"swaps", "nats", swapping(10, 20), smallRun, passage{Delivered: 200, Reordered: 2}},
		{"is not alone", "nats", at(func(p []byte) [][]byte { return [][]byte{{}, []byte("{}"), p, bytes.Repeat([]byte{2}, 256)} }, 5, 6), smallRun,
			passage{Delivered: 200, Others: 6}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := servertest.Start(t, tt.system, openServer)
			if tt.system == "jetstream" { // one is the user's, and the run creates the other, which stays
				js := createStreams(t, s, jetstream.StreamConfig{Name: "in"})
				defer wantStreams(t, js, "in", "out")
			}
			wantPassage(t, runOnPath(t, relay(t, s, tt.middle), tt.flags), tt.want)
		})
	}
}

// The relay also writes an entry of its own, which has other fields.
func TestPathBetweenRedisStreams(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := servertest.Start(t, "redis", openServer)
	client := redisClient(t, s)
	relayByXRead(t, client, client, at(func([]byte) [][]byte { addEntry(t, client, "note", []byte("skipped")); return nil }, 3))
	r := runOnPath(t, s.Flags(), smallRun, strings.Fields("--system redis-streams --stream in --sub-stream out --idle-timeout 2s --allow-unchecked"))
	wantPassage(t, r, passage{
		Delivered: 199, Missing: 1, Others: 1, Faults: []string{"path: path-missing"},
		NearHolds: &runrecord.Holding{Deliveries: 1, Exact: true}, FarHolds: &runrecord.Holding{Exact: true},
	})
	end := func(stream string, holds *runrecord.Holding) runrecord.PathEnd {
		return runrecord.PathEnd{System: "redis-streams", Stream: stream, Server: r.Versions.Server, Nodes: []string{s.Addr}, Holds: holds}
	}
	want := &runrecord.Path{Near: end("in", r.Path.Near.Holds), Far: end("out", r.Path.Far.Holds), Others: 1, WaitedNs: int64(2 * time.Second)}
	if diff := cmp.Diff(want, r.Path) + cmp.Diff(want.Far.System, r.Promise.PathTo); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestPathEndsAtTheFirstChangedMessage(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := servertest.Start(t, "nats", openServer)
	fromTheTenth := func(seq int, payload []byte) [][]byte {
		if seq >= 10 {
			payload[len(payload)-1]++
		}
		return [][]byte{payload}
	}
	r := runOnPath(t, relay(t, s, fromTheTenth), []string{"--rate", "1000", "--total", "60000", "--warmup", "10"})
	got := passageOf(r)
	got.Missing = 0 // as many as were on their way
	if diff := cmp.Diff(passage{Delivered: 10, Corrupt: 1, Faults: []string{"path: path-changed", "path: corrupt"}}, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestPathThatCannotBeMeasured(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	inJSON := func(p []byte) []byte { return fmt.Appendf(nil, `{"d":"%s"}`, base64.StdEncoding.EncodeToString(p)) }
	nothing := func(int, []byte) [][]byte { return nil }
	for _, tt := range []struct {
		name, system string
		middle       middle
		want         string
	}{
		{"wraps", "nats", changing(inJSON), "the first message came through wrapped or encoded: 256 bytes were published, and 352 have arrived"},
		{"passes only text", "nats", changing(func(p []byte) []byte { return bytes.ToValidUTF8(p, []byte("?")) }), "came through changed"},
		{"encrypts", "nats", changing(func(p []byte) []byte { return make([]byte, len(p)) }), "without an ack; the far end delivered"},
		{"is dead", "jetstream", nothing, "it was last seen at the near end, which stores it"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			flags := relay(t, servertest.Start(t, tt.system, openServer), tt.middle)
			_, said := start(t, slices.Concat(flags, smallRun)...).finish(t, exit.Usage)
			ends := strings.Count(said, "stays on the server: it is an end of the path\n")
			if !strings.Contains(said, tt.want) || !strings.Contains(said, "{stamp}") || strings.Count(said, "\n")-ends != 2 {
				t.Errorf("stderr: %s\nwant one line with %q, and a hint", said, tt.want)
			}
		})
	}
}

// The far server wants the very login of the near one, and must not get it.
func TestPathKeepsLoginsApart(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	near := servertest.Start(t, "nats", servertest.Options{NoTLS: true})
	far := servertest.Start(t, "nats", servertest.Options{NoTLS: true})
	farFile := writeTarget(t, t.TempDir(), "broker: "+far.URL)
	for _, tt := range []struct {
		flags     []string
		refusedBy *servertest.Server
	}{
		{append(near.Flags(), "--sub-broker", far.URL), far},
		{append(near.Flags(), "--sub-broker", farFile), far},
		{[]string{"--broker", near.URLWithLogin(), "--sub-broker", far.Addr}, far},
		{[]string{"--broker", near.URL, "--sub-broker", far.URLWithLogin()}, near},
	} {
		_, said := start(t, append(tt.flags, "--stream", "in", "--sub-stream", "out", "--check")...).finish(t, exit.Usage)
		if !strings.Contains(said, "connect to nats at "+tt.refusedBy.Addr) || !strings.Contains(said, "give credentials") {
			t.Errorf("%q: %s\nwant that %s gets no credentials", tt.flags, said, tt.refusedBy.Addr)
		}
	}
}

// The relay loses 5 messages and repeats 2 when the command of the fault has run.
func TestPathTellsWhatARestartCosts(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	lossy := passage{Missing: 6, Doubled: 2, Faults: []string{"path: path-missing"}}
	for name, tt := range map[string]struct {
		dropsBefore []int
		at, members string
		want        passage
	}{
		"sound":                    {nil, "1s", "1", passage{Missing: 5, Doubled: 2}},
		"always lossy":             {[]int{3}, "1s", "1", lossy},
		"always lossy, to a group": {[]int{3}, "6s", "2", lossy},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restarted, since := filepath.Join(t.TempDir(), "restarted"), 0
			restarting := func(seq int, payload []byte) [][]byte {
				if syscall.Access(restarted, syscall.F_OK) == nil {
					since++
				}
				switch {
				case 0 < since && since <= 5:
					return nil
				case 5 < since && since <= 7:
					return [][]byte{payload, payload}
				}
				return at(drop, tt.dropsBefore...)(seq, payload)
			}
			flags := relay(t, servertest.Start(t, "nats", openServer), restarting)
			r := runOnPath(t, flags, []string{"--rate", "200", "--warmup", "10", "--idle-timeout", "2s", "--group-size", tt.members},
				[]string{"--fault", "at=" + tt.at + ",run=touch " + restarted})
			tt.want.Delivered = r.Counts.Published - tt.want.Missing
			wantPassage(t, r, tt.want)
		})
	}
}

func TestPathReadsADelay(t *testing.T) {
	racetest.Only(t, racetest.Clock)
	const delay = 5 * time.Millisecond
	delaying := func(_ int, payload []byte) [][]byte {
		for began := time.Now(); time.Since(began) < delay; { // a sleep would take up to a millisecond longer
			runtime.Gosched()
		}
		return [][]byte{payload}
	}
	plain := relay(t, servertest.Start(t, "nats", openServer), passAll)
	slow := relay(t, servertest.Start(t, "nats", openServer), delaying)
	for _, load := range [][]string{{"--rate", "100"}, {"--load", "closed"}} {
		load = append(load, "--total", "100", "--warmup", "10")
		calm.Check(t, func() ([]*runrecord.Record, error) {
			records := []*runrecord.Record{runOnPath(t, plain, load), runOnPath(t, slow, load)}
			median := func(i int) time.Duration { return time.Duration(optional.OrZero(records[i].Latency.EndToEnd.P50Ns)) }
			t.Logf("%q: p50 %v, and %v with the delay", load, median(0), median(1))
			if added := median(1) - median(0); (added - delay).Abs() > delay/10 {
				return records, fmt.Errorf("%q: the relay adds %v, and the bench reads %v", load, delay, added)
			}
			return records, nil
		})
	}
}
