package nats_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

var jetStreamCase = workload.Case{System: workload.SystemJetStream, Payload: 256}

// A run wrote into the user's stream "latency", left its messages there, and said "stored" of a stream in memory.
func TestJetStreamUsesOwnStreams(t *testing.T) {
	racetest.Heavy(t)
	s := startNATS(t, "")
	s.addStream(jetstream.StreamConfig{Name: "latency", Storage: jetstream.MemoryStorage})
	const untouched = "latency: 0 messages, 0 consumers"

	c := jetStreamCase
	c.Streams = 2
	r := s.run(c, nil)
	systemtest.WantSettings(t, r, map[string]string{"storage": "file, server", "replicas": "1, server", "max_msgs": "none, server"})
	if r.Promise.Ack != runrecord.AckStored {
		t.Errorf("promise %v, want ack stored", r.Promise)
	}
	s.wantStreams(untouched)

	s.run(jetStreamCase, systemtest.WithStream("missing"))
	s.wantStreams(untouched)

	_, err := s.try(workload.Case{System: workload.SystemJetStream, Payload: 2 << 20}, nil) // fails after Prepare
	systemtest.WantUsageError(t, err, "max_payload", "--payload")
	s.wantStreams(untouched)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	r, err = trialtest.Try(ctx, jetStreamCase, func(spec *runplan.Spec) { s.aim(spec, whileMeasuring(interrupt)) })
	if err != nil || !r.Interrupted {
		t.Errorf("record %+v, %v; want an interrupted run", r, err)
	}
	s.wantStreams(untouched)
}

// whileMeasuring makes a trial last for a minute, and calls do once when it measures.
func whileMeasuring(do func()) func(*runplan.Spec) {
	once := sync.OnceFunc(do)
	return func(spec *runplan.Spec) {
		spec.Sizes.Total, spec.Sizes.Duration = 0, time.Minute
		spec.Progress = func(p runplan.Progress) {
			if p.Phase == runplan.PhaseMeasure {
				once()
			}
		}
	}
}

func TestJetStreamReadsNamedStream(t *testing.T) {
	racetest.Heavy(t)
	s := startNATS(t, "")
	js := s.jetStream()
	for _, tt := range []struct {
		name    string
		config  jetstream.StreamConfig
		promise string
		set     map[string]string
		refusal string
	}{
		{
			name: "memory", config: jetstream.StreamConfig{Storage: jetstream.MemoryStorage, Subjects: []string{"orders.*.>"}},
			promise: "ack received, slow readers: buffered", set: map[string]string{"storage": "memory, server"},
		},
		{
			name: "async", config: jetstream.StreamConfig{PersistMode: jetstream.AsyncPersistMode},
			promise: "ack received, slow readers: buffered", set: map[string]string{"persist_mode": "async, server"},
		},
		{
			name: "ring", config: jetstream.StreamConfig{MaxMsgs: 1000},
			promise: "ack stored, slow readers: dropped", set: map[string]string{"max_msgs": "1000, server"},
		},
		{
			name: "refusing", config: jetstream.StreamConfig{MaxBytes: 1 << 20, Discard: jetstream.DiscardNew},
			promise: "ack stored, slow readers: buffered", set: map[string]string{"discard": "new, server"},
		},
		{
			name: "aging", config: jetstream.StreamConfig{MaxAge: time.Hour, Discard: jetstream.DiscardNew},
			promise: "ack stored, slow readers: dropped", set: map[string]string{"max_age": "1h0m0s, server"},
		},
		{name: "queue", config: jetstream.StreamConfig{Retention: jetstream.WorkQueuePolicy}, refusal: "work queue"},
		{name: "silent", config: jetstream.StreamConfig{NoAck: true}, refusal: "no acks"},
		{name: "small", config: jetstream.StreamConfig{MaxMsgSize: 100}, refusal: "max_msg_size is 100"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := &usersNATS{t: t, addr: s.addr}
			tt.config.Name = tt.name
			s.addStream(tt.config)
			defer func() { _ = js.DeleteStream(t.Context(), tt.name) }() // the next row would show a stream that is left
			if tt.refusal != "" {
				_, err := s.try(jetStreamCase, systemtest.WithStream(tt.name))
				systemtest.WantUsageError(t, err, tt.refusal, "leave --stream out")
				s.wantStreams(tt.name + ": 0 messages, 0 consumers")
				return
			}
			r := s.run(jetStreamCase, systemtest.WithStream(tt.name))
			if got := r.Promise.String(); got != tt.promise+", no TLS" {
				t.Errorf("promise %q, want %q", got, tt.promise)
			}
			systemtest.WantSettings(t, r, tt.set)
			s.wantStreams(tt.name + ": 67 messages, 0 consumers") // with the check and the warm-up
		})
	}
}

// --stream orders.new was refused as an invalid stream name.
func TestJetStreamSubjects(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	c := jetStreamCase
	c.Streams = 2
	s.run(c, systemtest.WithStream("orders.new"))
	s.run(c, systemtest.WithStream("eu/orders"))
	s.wantStreams()

	s.addStream(jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"returns", "orders.*"}, Storage: jetstream.MemoryStorage})
	systemtest.WantSettings(t, s.run(jetStreamCase, systemtest.WithStream("orders.new")), map[string]string{"storage": "memory, server"})
	s.run(jetStreamCase, systemtest.WithStream("returns"))
	s.wantStreams("ORDERS: 134 messages, 0 consumers")
	stream, err := s.jetStream().Stream(t.Context(), "ORDERS")
	if err == nil {
		_, err = stream.GetLastMsgForSubject(t.Context(), "orders.new")
	}
	if err != nil {
		t.Errorf("a message with the given subject: %v", err)
	}

	for _, subject := range []string{"orders.*", "orders.>", "orders..new", "new orders"} {
		for _, c := range []workload.Case{jetStreamCase, coreNATS} {
			_, err := s.try(c, systemtest.WithStream(subject))
			systemtest.WantUsageError(t, err, "nobody can publish", "orders.new")
		}
	}
}

func jetStreamWith(name, value string) workload.Case {
	c := jetStreamCase
	c.SystemSet = map[string]string{name: value}
	return c
}

func TestJetStreamSize(t *testing.T) {
	t.Parallel()
	s := startNATS(t, "accounts { A { jetstream { max_bytes_required: true }, users: [{user: a}] } }\nno_auth_user: a\n"+
		fmt.Sprintf("jetstream { store_dir: %q, max_file_store: 64MB }", t.TempDir()))
	r := s.run(jetStreamWith("max_bytes", "1MiB"), nil)
	systemtest.WantSettings(t, r, map[string]string{"max_bytes": "1MiB, server"})
	if r.Promise.SlowReader != runrecord.SlowDrops || strings.Contains(fmt.Sprint(r.Warnings), "max_bytes") {
		t.Errorf("promise %v, warnings %q: want that slow readers lose messages, and no contradiction", r.Promise, r.Warnings)
	}
	_, err := s.try(jetStreamCase, nil)
	systemtest.WantUsageError(t, err, "max bytes", "max_bytes=1GiB")
	_, err = s.try(jetStreamWith("max_bytes", "1GiB"), nil)
	systemtest.WantUsageError(t, err, "insufficient storage", "lower --system-set max_bytes")
}

// awaitPeers waits until the cluster has a leader that knows n servers, which shows in that it takes a stream with n replicas.
func (s *usersNATS) awaitPeers(n int) {
	s.t.Helper()
	js, hung := s.jetStream(), time.After(time.Minute)
	for {
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second) // without a leader there is no answer
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "ready", Replicas: n})
		cancel()
		if err == nil {
			return
		}
		select {
		case <-hung:
			s.t.Fatal(err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func TestJetStreamReplicas(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	three := jetStreamWith("replicas", "3")
	_, err := trialtest.Try(t.Context(), three, nil)
	systemtest.WantUsageError(t, err, "needs a cluster", "")
	_, err = startNATS(t, "").try(three, nil)
	systemtest.WantUsageError(t, err, "non-clustered", "name a server of a cluster")
	if testing.Short() {
		racetest.Elsewhere(t, "waits for a cluster to elect its leader")
	}

	systemtest.WantSettings(t, startNATSCluster(t)[2].run(three, nil), map[string]string{"replicas": "3, server"})
}

// startNATSCluster starts three nodes, and waits until they take a stream with three replicas.
func startNATSCluster(t *testing.T) (nodes []*usersNATS) {
	for _, conf := range clusterConfs(t) {
		nodes = append(nodes, startNATS(t, conf))
	}
	nodes[2].awaitPeers(len(nodes))
	return nodes
}

func clusterConfs(t *testing.T) (confs []string) {
	var routes []string
	for range 3 {
		routes = append(routes, fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t)))
	}
	for i, route := range routes {
		confs = append(confs, fmt.Sprintf("server_name: n%d\ncluster { name: c, listen: %q, routes: [nats://%s] }",
			i, route, strings.Join(routes, ", nats://")))
	}
	return confs
}

// Without its stream, every publish fails. The run must say so instead of going on.
func TestJetStreamDeletedStreamEndsTheRun(t *testing.T) {
	racetest.Heavy(t)
	s := startNATS(t, "")
	js := s.jetStream()
	r, err := s.try(jetStreamCase, func(spec *runplan.Spec) {
		systemtest.WithStream("brief")(spec)
		spec.Case.Rate = 500
		whileMeasuring(func() {
			if err := js.DeleteStream(t.Context(), "brief"); err != nil {
				t.Error(err)
			}
		})(spec)
	})
	if err != nil || r.Valid || !strings.Contains(fmt.Sprint(r.Reasons), "publish to brief: nats: no response from stream") {
		t.Fatalf("record %+v, %v; want a run that ends for the missing stream", r, err)
	}
	if r.Has(finding.CodeNotRecovered) {
		t.Errorf("the run has waited for the stream: %q", r.Reasons)
	}
}

func TestJetStreamDisabled(t *testing.T) {
	_, err := startNATS(t, "jetstream: disabled").try(jetStreamCase, nil)
	systemtest.WantUsageError(t, err, "create stream", "--jetstream")
}

// An ack is synced only on a disk, and only assumed to be so if the server's setting or its file system is unknown.
func TestJetStreamPromiseOfSync(t *testing.T) {
	for _, tt := range []struct {
		fileSystem  string
		unconfirmed []string
		want        string
	}{
		{"ext4", nil, "ack synced,"},
		{"ext4", []string{"sync_interval"}, "ack synced (assumed),"},
		{"", nil, "ack synced (assumed),"},
		{"tmpfs", nil, "ack stored,"},
		{"ramfs", []string{"sync_interval"}, "ack stored,"},
	} {
		set, err := driver.Configure(driver.Find(workload.SystemJetStream), workload.PolicyProduction, map[string]string{"sync_interval": "always"})
		if err != nil {
			t.Fatal(err)
		}
		set["file_system"] = tt.fileSystem
		p, err := driver.Find(workload.SystemJetStream).Promise(&driver.Trial{
			Case: workload.Case{Acks: workload.AcksPerBatch}, UsersServer: true, Unconfirmed: tt.unconfirmed,
			Set: set,
		})
		if err != nil || !strings.HasPrefix(p.String(), tt.want) {
			t.Errorf("on %q, with %q assumed: promise %v, %v; want %s", tt.fileSystem, tt.unconfirmed, &p, err, tt.want)
		}
	}
}

// The user's command starts this server, so the facts travel from the process that watches it to the record.
func TestJetStreamOfUsersCommand(t *testing.T) {
	if _, err := exec.LookPath("nats-server"); err != nil {
		racetest.Missing(t, "nats-server: scripts/tool nats-server")
	}
	store := t.TempDir()
	r := trialtest.Run(t, jetStreamCase, func(s *runplan.Spec) {
		s.Sizes.Total = 50
		s.Serve.Command = fmt.Sprintf("exec nats-server --addr {host} --port {port} --jetstream --store_dir '%s'", store)
	})
	trialtest.MustBeComplete(t, r)
	systemtest.WantSettings(t, r, map[string]string{"storage": "file, server", "sync_interval": "2m, assumed: default"})
	if r.Versions == nil || r.Versions.Server == nil {
		t.Errorf("versions %+v: want that of the server", r.Versions)
	}
	if left, _ := filepath.Glob(filepath.Join(store, "jetstream", "*", "streams", "latencydemo-*")); len(left) > 0 {
		t.Errorf("the run has left %q", left)
	}
}

func TestJetStreamBacklog(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	c := workload.Case{System: workload.SystemJetStream, Payload: 1000, Rate: 2000, Fanout: 2, Backlog: 2e6}
	leadIn := func(spec *runplan.Spec) { spec.Sizes.Total, spec.Sizes.Duration = 0, 300*time.Millisecond }
	for _, members := range []int{1, 2} {
		c.GroupSize = members
		r := trialtest.Run(t, c, func(spec *runplan.Spec) {
			leadIn(spec)
			if members > 1 { // on a running server
				s.aim(spec, leadIn)
			}
		})
		trialtest.MustBeComplete(t, r)
		b := r.Backlog
		if b.StoredBytes < 2e6 || b.CatchUpNs == nil || !(*b.DrainBytesPerSec > 0) || b.PublishFill == nil || r.Counts.Duplicate > 0 {
			t.Fatalf("backlog %+v, counts %+v", b, r.Counts)
		}
		const waited = 2 * 1000 // at least half of the backlog's 2,000 messages, for each subscriber
		// A busy machine may deliver nothing before the pause, and the record then has no latency.
		if timed := optional.OrZero(r.Latency.EndToEnd).N; timed > r.Counts.Delivered-waited {
			t.Errorf("%d of %d deliveries have a latency, although the backlog has none", timed, r.Counts.Delivered)
		}
	}

	c.SystemSet = map[string]string{"max_bytes": "1MB"}
	_, err := trialtest.Try(t.Context(), c, leadIn)
	systemtest.WantUsageError(t, err, "max_bytes", "")
	c.System, c.SystemSet = workload.SystemNATS, nil
	_, err = trialtest.Try(t.Context(), c, leadIn)
	systemtest.WantUsageError(t, err, "nats does not store", "")
}

// The durable consumers of groups leave the user's stream with the run, and the user's own stays. The run has more messages
// than may wait for their acks, so it ends only if the members send them.
func TestJetStreamGroupsLeaveNothing(t *testing.T) {
	s := startNATS(t, "")
	s.addStream(jetstream.StreamConfig{Name: "orders", Storage: jetstream.MemoryStorage})
	js := s.jetStream()
	if _, err := js.CreateConsumer(t.Context(), "orders", jetstream.ConsumerConfig{Durable: "billing"}); err != nil {
		t.Fatal(err)
	}
	c := workload.Case{System: workload.SystemJetStream, Payload: 64, Batch: 50, Fanout: 2, GroupSize: 2}
	s.run(c, func(spec *runplan.Spec) {
		systemtest.WithStream("orders")(spec)
		spec.Sizes.Total = 3000
	})
	stream, err := js.Stream(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	var left []string
	for name := range stream.ConsumerNames(t.Context()).Name() {
		left = append(left, name)
	}
	if len(left) != 1 || left[0] != "billing" {
		t.Errorf("consumers %q, want only billing", left)
	}
}
