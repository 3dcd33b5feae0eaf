package main

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

// anOrder matches the messages of orderFile.
var anOrder = regexp.MustCompile(`^\{"id": "[a-z0-9]{64}", "total": 12\.5\}\n$`)

func orderFile(t *testing.T) (flags []string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "order.json")
	must(t, os.WriteFile(path, []byte(`{"id": "{stamp}", "total": 12.5}`+"\n"), 0o600))
	return []string{"--payload-file", path}
}

// invoicing turns each order into a line of CSV that has its id twice, and leaves the rest to next.
func invoicing(t *testing.T, next middle) middle {
	return func(seq int, payload []byte) [][]byte {
		var order struct{ ID string }
		if err := json.Unmarshal(payload, &order); err != nil || !anOrder.Match(payload) {
			t.Errorf("the middle got %q: %v", payload, err)
		}
		return next(seq, fmt.Appendf(nil, "invoice,%s,INV-%s\n", order.ID, strings.ToUpper(order.ID)))
	}
}

// joining makes one output of what m passes on for every ten measured messages.
func joining(m middle) middle {
	var held [][]byte
	return func(seq int, payload []byte) (joined [][]byte) {
		if held = append(held, m(seq, payload)...); seq < 0 || seq%10 == 9 {
			joined, held = [][]byte{bytes.Join(held, nil)}, nil
		}
		return joined
	}
}

func TestTextStampCountsWhatTheMiddleDoes(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	missing := []string{"path: path-missing"}
	soon := slices.Concat(smallRun, []string{"--idle-timeout", "2s"})
	damage := func(p []byte) [][]byte {
		p[len("invoice,")+30] ^= 1 // the last digit of the sequence number
		return [][]byte{p[:bytes.LastIndexByte(p, ',')]}
	}
	for _, tt := range []struct {
		name, system string
		middle       middle
		flags        []string
		want         passage
	}{
		{"changes, in a closed loop", "nats", passAll, smallRun[2:], passage{Delivered: 200}},
		{"doubles", "nats", at(func(p []byte) [][]byte { return [][]byte{p, p} }, 0, 7, 100), smallRun, passage{Delivered: 200, Doubled: 3}},
		{"joins", "nats", joining(passAll), smallRun, passage{Delivered: 200}},
		{"damages", "nats", at(damage, 4, 9), soon, passage{Delivered: 198, Missing: 2, Others: 2, Faults: missing}},
		{"drops and joins between two stores", "jetstream", joining(at(drop, 3, 50, 199)), soon, passage{
			Delivered: 197, Missing: 3, Faults: missing,
			NearHolds: &runrecord.Holding{Deliveries: 3, Exact: true}, FarHolds: &runrecord.Holding{Exact: true},
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			flags := relay(t, servertest.Start(t, tt.system, openServer), invoicing(t, tt.middle))
			wantPassage(t, runOnPath(t, flags, orderFile(t), tt.flags), tt.want)
		})
	}
}

func TestTextStampInSeveralProcesses(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	r := runOnPath(t, orderFile(t), smallRun[2:], []string{"--topology", "split", "--reply"})
	if c := r.Counts; c.Delivered != 200 || c.Corrupt+c.Foreign > 0 {
		t.Errorf("counts %+v, want 200 intact deliveries; reasons: %q", c, r.Reasons)
	}
}

func TestTextStampThatIsEncoded(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	flags := relay(t, servertest.Start(t, "nats", openServer), changing(func(p []byte) []byte { return base64.StdEncoding.AppendEncode(nil, p) }))
	if _, said := start(t, slices.Concat(flags, orderFile(t), smallRun)...).finish(t, exit.Usage); !strings.Contains(said, "as plain text") {
		t.Errorf("stderr: %s\nwant a hint to pass the stamp on as plain text", said)
	}
}

func TestTextStampIsInEveryMessage(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	mqtt := fmt.Sprint("127.0.0.1:", servertest.FreePort(t))
	options := openServer
	options.Config = fmt.Sprintf("server_name: hub\nmqtt { listen: %q }", mqtt)
	s := servertest.Start(t, "jetstream", options)
	servertest.WaitFor(t, mqtt)
	conn := connectTo(t, s)
	seen, err := conn.SubscribeSync("orders.>")
	must(t, err)
	must(t, conn.Flush())
	for _, flags := range []string{
		"--broker mqtt://" + mqtt + " --stream orders/a --check --allow-unchecked",
		"--broker " + s.URL + " --system nats --stream orders.b --reply --check --allow-unchecked",
		"--broker " + s.URL + " --system nats --stream orders.c --subjects 4 --total 40 --warmup 10 --allow-unchecked",
		"--broker " + s.URL + " --system jetstream --stream orders.d --fanout 0 --load closed --total 40 --warmup 10 --allow-unchecked",
	} {
		start(t, append(strings.Fields(flags), orderFile(t)...)...).finish(t, 0)
		must(t, conn.Flush())
		n, _, err := seen.Pending()
		if err != nil || n == 0 {
			t.Errorf("%s has sent nothing: %v", flags, err)
		}
		for range n {
			m, err := seen.NextMsgWithContext(t.Context())
			if must(t, err); !anOrder.Match(m.Data) {
				t.Errorf("%s has sent %q to %s", flags, m.Data, m.Subject)
			}
		}
	}
	if name, err := createStreams(t, s).StreamNameBySubject(t.Context(), "orders.d"); err != jetstream.ErrStreamNotFound {
		t.Errorf("the stream %q of the run is left: %v", name, err)
	}
}

// The flow parses each order, and writes an invoice in XML.
func TestTextStampPassesNodeRED(t *testing.T) {
	racetest.Only(t, racetest.Guides)
	program := servertest.Path(t, cmp.Or(os.Getenv("NODE_RED"), "node-red"), "export NODE_RED=$(scripts/node-red)")
	s, dir := servertest.Start(t, "mqtt", openServer), t.TempDir()
	flows, err := filepath.Abs("testdata/node-red-flows.json")
	must(t, err)
	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, "--userDir", dir, "-D", "httpAdminRoot=false", "-D", "httpNodeRoot=false", flows)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "BROKER=mqtt://"+s.Addr), &log, &log
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed it
		if complaint := regexp.MustCompile(`\[error\]|\[(json|change|xml):`); t.Failed() || complaint.Match(log.Bytes()) {
			t.Errorf("the log of Node-RED:\n%s", &log)
		}
	})

	flags := slices.Concat(s.Flags(), orderFile(t), strings.Fields("--stream orders --sub-stream invoices --idle-timeout 60s --allow-unchecked"))
	start(t, append(flags, "--check")...).finish(t, 0)
	r := runOnPath(t, flags, strings.Fields("--rate 100 --total 500 --warmup 100"))
	t.Logf("valid: %t %q", r.Valid, r.Reasons)
	wantPassage(t, r, passage{Delivered: 500})
}
