package nats_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestMain(m *testing.M) { os.Exit(systemtest.Main(m, "../../..")) }

// usersNATS is a nats-server as a user runs it.
type usersNATS struct {
	t     *testing.T
	addr  string
	admin *url.URL
	pid   int
}

// startNATS starts a server with JetStream and a monitoring port. conf is added to its configuration.
func startNATS(t *testing.T, conf string) *usersNATS {
	t.Helper()
	admin := fmt.Sprintf("127.0.0.1:%d", drivertest.FreePort(t))
	s := drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		if !strings.Contains(conf, "jetstream") {
			conf += fmt.Sprintf("\njetstream { store_dir: %q }", at.Dir)
		}
		return driver.Command{
			Args:    []string{"nats-server", "--config", "nats.conf"},
			Files:   map[string]string{"nats.conf": fmt.Sprintf("listen: \"%s:%d\"\nhttp: %q\n%s\n", at.Host, at.Port, admin, conf)},
			Install: "scripts/tool nats-server",
		}
	})
	return &usersNATS{t: t, addr: s.Addr, pid: s.Pid, admin: &url.URL{Scheme: "http", Host: admin}}
}

// try runs a trial of 50 messages against the server. edit may be nil.
func (s *usersNATS) try(c workload.Case, edit func(*runplan.Spec)) (*runrecord.Record, error) {
	return trialtest.Try(s.t.Context(), c, func(spec *runplan.Spec) { s.aim(spec, edit) })
}

func (s *usersNATS) aim(spec *runplan.Spec, edit func(*runplan.Spec)) {
	spec.Case.Topology = workload.TopologyExternal
	if spec.Case.SystemSet == nil {
		spec.Case.SystemSet = map[string]string{}
	}
	spec.Case.SystemSet["tls"] = "off"
	spec.External = &runplan.External{Addr: s.addr, Tenant: "t1", Namespace: "default", Stream: "latency"}
	spec.Sizes.Total = 50
	if edit != nil {
		edit(spec)
	}
}

// run is like try for a trial that must deliver everything.
func (s *usersNATS) run(c workload.Case, edit func(*runplan.Spec)) *runrecord.Record {
	s.t.Helper()
	r, err := s.try(c, edit)
	if err != nil {
		s.t.Fatal(err)
	}
	trialtest.MustBeComplete(s.t, r)
	return r
}

func (s *usersNATS) withAdmin(spec *runplan.Spec) { spec.External.Admin = s.admin }

func (s *usersNATS) jetStream() jetstream.JetStream {
	s.t.Helper()
	conn, err := nats.Connect(s.addr)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	if err != nil {
		s.t.Fatal(err)
	}
	return js
}

func (s *usersNATS) addStream(config jetstream.StreamConfig) {
	s.t.Helper()
	if _, err := s.jetStream().CreateStream(s.t.Context(), config); err != nil {
		s.t.Fatal(err)
	}
}

// wantStreams checks all streams of the server. Each is written as "NAME: N messages, N consumers".
func (s *usersNATS) wantStreams(want ...string) {
	s.t.Helper()
	var got []string
	list := s.jetStream().ListStreams(s.t.Context())
	for info := range list.Info() {
		got = append(got, fmt.Sprintf("%s: %d messages, %d consumers", info.Config.Name, info.State.Msgs, info.State.Consumers))
	}
	if err := list.Err(); err != nil || !slices.Equal(got, want) {
		s.t.Errorf("streams %q, %v; want %q", got, err, want)
	}
}

var coreNATS = workload.Case{System: workload.SystemNATS, Payload: 256}

// The limits of a user's server were recorded as its defaults, and its version was nowhere.
func TestNATSLimitsAreAskedOrAssumed(t *testing.T) {
	s := startNATS(t, "max_payload: 2KB\nmax_pending: 3MB\nwrite_deadline: \"120s\"")
	r := s.run(coreNATS, nil)
	systemtest.WantSettings(t, r, map[string]string{"max_payload": "2KB, server", "max_pending": "64MB, assumed: default"})
	if !r.Promise.SlowReaderAssumed {
		t.Errorf("promise %v: want the part about slow readers to be assumed", r.Promise)
	}
	if got, want := *r.Versions.Server, "nats-server "+s.jetStream().Conn().ConnectedServerVersion(); got != want {
		t.Errorf("server %q, want %q", got, want)
	}

	c := coreNATS
	c.SystemSet = map[string]string{"max_pending": "1GB", "write_deadline": "120s"}
	_, err := s.try(c, s.withAdmin)
	systemtest.WantUsageError(t, err, "max_pending=1GB: the server reports 3MB", "running server")
	c.SystemSet["max_pending"] = "3072kb"
	systemtest.WantSettings(t, s.run(c, s.withAdmin), map[string]string{"max_pending": "3072kb, server", "write_deadline": "120s, server"})
	decimal := startNATS(t, "max_pending: 3M")
	c.SystemSet = map[string]string{"max_pending": "3000K"}
	systemtest.WantSettings(t, decimal.run(c, decimal.withAdmin), map[string]string{"max_pending": "3000K, server"})

	_, err = s.try(coreNATS, startNATS(t, "").withAdmin)
	systemtest.WantUsageError(t, err, "belongs to another server", "http_port")
	_, err = s.try(workload.Case{System: workload.SystemNATS, Payload: 4096}, nil)
	systemtest.WantUsageError(t, err, "max_payload is 2048", "--payload")
}

// A user who may not publish got 10,000 acks, no delivery and no cause.
func TestNATSPermissionEndsTheRun(t *testing.T) {
	racetest.Heavy(t)
	s := startNATS(t, `authorization { users: [
		{user: mute, password: p, permissions: {publish: {deny: ">"}}}
		{user: deaf, password: p, permissions: {subscribe: {deny: ">"}}}
		{user: manager, password: p, permissions: {publish: {allow: "$JS.API.>"}}}
		{user: narrow, password: p, permissions: {publish: {allow: "latency"}, subscribe: {allow: "latency"}}}
		{user: root, password: p}
	]}`)
	as := func(user string) func(*runplan.Spec) {
		return func(spec *runplan.Spec) {
			spec.Login.Token = user + ":p"
			spec.Sizes.Total, spec.Sizes.Duration = 0, time.Minute // only the error ends this run early
		}
	}
	for _, tt := range []struct {
		name, user string
		c          workload.Case
		want       string
	}{
		{"closed loop", "mute", coreNATS, `Permissions Violation for Publish to "latency"`},
		{"flood", "mute", workload.Case{System: workload.SystemNATS, Batch: 64}, `Permissions Violation for Publish to "latency"`},
		{"subscriber", "deaf", coreNATS, `Permissions Violation for Subscription to "latency"`},
		{"JetStream API", "mute", jetStreamCase, `Permissions Violation for Publish to "$JS.API.STREAM.CREATE.latencydemo-`},
		{"JetStream subject", "manager", jetStreamCase, `Permissions Violation for Publish to "latencydemo-`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, err := s.try(tt.c, as(tt.user))
			said := fmt.Sprint(err)
			if err == nil {
				said = strings.Join(r.Reasons, "\n")
				if r.Valid || r.Counts.Published > 0 {
					t.Errorf("valid %v, %d published; want the run to end in its warm-up", r.Valid, r.Counts.Published)
				}
			}
			if first, _, _ := strings.Cut(said, "\n"); !strings.Contains(first, tt.want) {
				t.Errorf("the run said %q, want first %q", said, tt.want)
			}
		})
	}

	// The questions to the server must not need a permission that the load does not need.
	s.run(coreNATS, func(spec *runplan.Spec) { spec.Login.Token = "narrow:p" })
	s.addr = "root:p@" + s.addr
	s.wantStreams()
}

// A stream of the user stores whatever core NATS publishes to its subject.
func TestNATSKeepsOutOfUsersStream(t *testing.T) {
	s := startNATS(t, "")
	s.addStream(jetstream.StreamConfig{Name: "mine", Subjects: []string{"latency"}})
	s.run(coreNATS, nil)
	s.wantStreams("mine: 0 messages, 0 consumers")
	if r := s.run(coreNATS, systemtest.WithStream("latency")); !strings.Contains(fmt.Sprint(r.Warnings), "stream mine stores") {
		t.Errorf("warnings %q: want one about the stream", r.Warnings)
	}
	asking := coreNATS
	asking.Reply = true
	_, refusal := s.try(asking, systemtest.WithStream("latency"))
	systemtest.WantUsageError(t, refusal, `stream "mine" stores the requests`, "--stream")
	s.run(asking, nil)

	s = startNATS(t, "")
	s.addStream(jetstream.StreamConfig{Name: "all", Subjects: []string{"*"}})
	_, err := s.try(coreNATS, nil)
	systemtest.WantUsageError(t, err, "stream all stores", "--stream")
	s.wantStreams("all: 0 messages, 0 consumers")
}

// The client library queued 1.2 GB for a slow subscriber, so the server never noticed it. The contract proves that a
// subscriber that reads nothing is cut off. Here the server itself counts that it has slowed the publisher before.
func TestNATSSlowsPublishersAndThenCutsOff(t *testing.T) {
	s := startNATS(t, "max_pending: 1MB")
	c, err := workload.Case{System: workload.SystemNATS, Payload: 64 << 10}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	ctx, core := t.Context(), driver.Find(c.System)
	load, server := &driver.Trial{Case: c}, &driver.Server{Addr: s.addr, Streams: []string{"latency"}}
	subs, err := core.Subscribers(ctx, load, server)
	if err != nil {
		t.Fatal(err)
	}
	defer subs.Close(ctx)
	sub, err := subs.Subscribe(ctx, 0, 0) // reads nothing until Run
	if err != nil {
		t.Fatal(err)
	}
	pubs, err := core.Publishers(ctx, load, server)
	if err != nil {
		t.Fatal(err)
	}
	defer pubs.Close(ctx)

	var pauses, cuts int
	oneMiB := slices.Repeat([]int{64 << 10}, 16)
	for sent := 0; cuts == 0 && sent < 128; sent++ {
		if _, err := pubs.Publisher(0).PublishFunc(ctx, 0, oneMiB, func([][]byte) {}, workload.AcksNone); err != nil {
			t.Fatal(err)
		}
		pauses, cuts = s.slowCounts()
		if err := pubs.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if pauses == 0 || cuts != 1 {
		t.Fatalf("the server has slowed a publisher %d times and cut off %d subscribers, want both", pauses, cuts)
	}
	if err := sub.Run(ctx, func([][]byte) {}); !strings.Contains(err.Error(), "the server cut the subscriber off") {
		t.Errorf("the subscription ended with %q", err)
	}
}

// max_pending=1GB made the server slow publishers only at 768 MB, not at 48 MB.
func TestNATSKeepsMaxPending(t *testing.T) {
	p, err := target.Resolve(runplan.Spec{Case: coreNATS})
	if err != nil {
		t.Fatal(err)
	}
	systemtest.WantSettings(t, &runrecord.Record{Config: p.Describe().Config}, map[string]string{"max_pending": "64MB, default"})
}

func TestCheckTriesWhatTheRunNeeds(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	s := startNATS(t, `authorization { users = [
		{user: root, password: p}, {user: narrow, password: p, permissions: {publish: "latency"}}
	] }`)
	if err := systemtest.Check(t, s.addr, "narrow:p", coreNATS); err != nil {
		t.Fatal(err)
	}
	for _, c := range []workload.Case{{Reply: true}, {Streams: 2}, {Churn: 10}, {Streams: 2, NoSubscribers: true}} {
		c.System = workload.SystemNATS
		if err := systemtest.Check(t, s.addr, "root:p", c); err != nil {
			t.Errorf("%s: %v", c.Key(), err)
		}
		systemtest.WantUsageError(t, systemtest.Check(t, s.addr, "narrow:p", c), "Permissions Violation", "")
	}
}

// slowCounts returns how often the server has paused a publisher, and how many subscribers it has cut off.
func (s *usersNATS) slowCounts() (pauses, cuts int) {
	var page struct {
		Stalls int `json:"stalled_clients"`
		CutOff int `json:"slow_consumers"`
	}
	resp, err := http.Get(s.admin.JoinPath("varz").String())
	if err == nil {
		err = errors.Join(json.NewDecoder(resp.Body).Decode(&page), resp.Body.Close())
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return page.Stalls, page.CutOff
}
