package nats_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// owner is the independent client of a user with data.
type owner struct {
	*testing.T
	js jetstream.JetStream
}

func (o owner) must(_ any, err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o owner) stream(name string, c jetstream.StreamConfig) {
	o.Helper()
	if c.Name = name; c.Mirror == nil && c.Sources == nil {
		c.Subjects = []string{name + ".>"}
	}
	o.must(o.js.CreateStream(o.Context(), c))
}

func (o owner) write(subject string, n, bytes int) {
	o.Helper()
	publishAll(o.T, o.js, subject, slices.Repeat([]string{strings.Repeat("u", bytes)}, n)...)
}

// reader adds a consumer that has read so many messages.
func (o owner) reader(stream, filter string, read int) {
	o.Helper()
	c, err := o.js.CreateConsumer(o.Context(), stream, jetstream.ConsumerConfig{Durable: "billing", FilterSubject: filter})
	o.must(c, err)
	for range read {
		m, err := c.Next()
		o.must(m, err)
		o.must(m, m.DoubleAck(o.Context()))
	}
}

// has reports whether the message with a sequence is there.
func (o owner) has(name string, seq uint64) bool {
	stream, err := o.js.Stream(o.Context(), name)
	if err == nil {
		_, err = stream.GetMsg(o.Context(), seq)
	}
	return err == nil
}

// awaitCopy waits until a stream has copied so many messages.
func (o owner) awaitCopy(name string, messages uint64) {
	for began := time.Now(); !o.has(name, messages); role.Sleep(o.Context(), role.PollEvery) {
		if time.Since(began) > time.Minute {
			o.Fatalf("stream %s has not got %d messages", name, messages)
		}
	}
}

func loadOf(stream string, total int64) func(*runplan.Spec) {
	return func(spec *runplan.Spec) {
		if spec.Sizes.Warmup, spec.Sizes.Total = 0, total; stream != "" {
			systemtest.WithStream(stream)(spec)
		}
	}
}

// wantNoRoom checks that a load was refused or stopped in time, because of the room with that name.
func wantNoRoom(t *testing.T, r *runrecord.Record, err error, room string) {
	t.Helper()
	said := fmt.Sprint(err)
	if r != nil {
		if said = fmt.Sprint(err, r.Reasons); r.Has(finding.CodeHarmed) {
			t.Errorf("reasons %q: want no harm", r.Reasons)
		}
	}
	if !strings.Contains(said, room) {
		t.Errorf("outcome %s: want no room in %s", said, room)
	}
}

// A load pushed the user's unread messages out of a stream with a limit, and was valid.
func TestLoadLeavesUnreadMessages(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	type config = jetstream.StreamConfig
	unread := func(c config, subject string) func(owner) {
		return func(o owner) {
			o.stream("a", c)
			o.reader("a", "", 0)
			o.write(subject, 100, 100)
		}
	}
	copied := func(a, b config) func(owner) {
		return func(o owner) {
			b.MaxMsgs = 500
			o.stream("a", a)
			o.stream("b", b)
			o.reader("b", "", 0)
			o.write("a.job", 100, 100)
			o.awaitCopy("b", 100)
		}
	}
	origin := &jetstream.StreamSource{Name: "a"}
	for name, tt := range map[string]struct {
		inhabit       func(owner)
		load          workload.Case
		stream, limit string
		firstUnread   uint64
	}{
		"messages":    {unread(config{MaxMsgs: 500}, "a.job"), jetStreamCase, "a", "max_msgs", 1},
		"bytes":       {unread(config{MaxBytes: 150e3, Storage: jetstream.MemoryStorage}, "a.job"), jetStreamCase, "a", "max_bytes", 1},
		"subject":     {unread(config{MaxMsgsPerSubject: 500}, "a.in"), jetStreamCase, "a", "max_msgs_per_subject", 1},
		"interest":    {unread(config{MaxMsgs: 500, Retention: jetstream.InterestPolicy}, "a.job"), jetStreamCase, "a", "max_msgs", 1},
		"discard new": {unread(config{MaxMsgs: 500, Discard: jetstream.DiscardNew}, "a.job"), jetStreamCase, "a", "max_msgs", 1},
		"core NATS":   {unread(config{MaxMsgs: 500, Retention: jetstream.WorkQueuePolicy}, "a.job"), coreNATS, "a", "max_msgs", 1},
		"mirror":      {copied(config{}, config{Mirror: origin}), jetStreamCase, "b", "max_msgs", 1},
		"source":      {copied(config{}, config{Sources: []*jetstream.StreamSource{origin}}), jetStreamCase, "b", "max_msgs", 1},
		"republished": {copied(config{RePublish: &jetstream.RePublish{Source: "a.>", Destination: "b.>"}}, config{}), coreNATS, "b", "max_msgs", 1},
		"the unread are the large ones": {func(o owner) {
			o.stream("a", config{MaxBytes: 1.1e6})
			o.write("a.job", 90, 10)
			o.write("a.job", 10, 100e3)
			o.reader("a", "a.job", 90)
		}, jetStreamCase, "a", "max_bytes", 91},
	} {
		t.Run(name, func(t *testing.T) {
			s := startNATS(t, "")
			o := owner{t, s.jetStream()}
			tt.inhabit(o)
			s.run(tt.load, loadOf("a.in", 20))
			r, err := s.try(tt.load, loadOf("a.in", 2000))
			wantNoRoom(t, r, err, fmt.Sprintf("stream %s (%s", tt.stream, tt.limit))
			if o.write("a.job", 1, 100); !o.has(tt.stream, tt.firstUnread) {
				t.Error("an unread message is gone")
			}
		})
	}
}

// Each of these loads was valid, and destroyed messages that no consumer was waiting for.
func TestLoadLeavesMessagesWhoeverHasReadThem(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	type config = jetstream.StreamConfig
	s := startNATS(t, "")
	for name, tt := range map[string]struct {
		config  config
		written int
		reader  func(o owner, name string)
		twin    string
	}{
		"filtered": {config{MaxMsgs: 1000}, 500, func(o owner, name string) { o.reader(name, name+".mail", 0) }, "max_msgs=1000 --system-set storage=file"},
		"alone":    {config{MaxMsgs: 1000, Storage: jetstream.MemoryStorage}, 600, nil, "max_msgs=1000 --system-set storage=memory"},
		"read":     {config{MaxBytes: 100e3}, 100, func(o owner, name string) { o.reader(name, "", 100) }, "max_bytes=100000 --system-set storage=file"},
		"value":    {config{MaxMsgsPerSubject: 1}, 1, nil, "max_msgs_per_subject=1 --system-set storage=file"},
	} {
		t.Run(name, func(t *testing.T) {
			o := owner{t, s.jetStream()}
			o.stream(name, tt.config)
			if o.write(name+".in", tt.written, 100); tt.reader != nil {
				tt.reader(o, name)
			}
			hint := "leave out --stream, and measure its twin with --system-set " + tt.twin + " --system-set replicas=1"
			_, err := s.try(jetStreamCase, loadOf(name+".in", 2000))
			systemtest.WantUsageError(t, err, "push out messages of others", hint)
			_, err = s.try(coreNATS, loadOf(name+".in", 2000))
			if systemtest.WantUsageError(t, err, "push out messages of others", "leave out --stream"); !o.has(name, 1) {
				t.Error("a message is gone")
			}
			twin := jetStreamCase
			twin.SystemSet, twin.NoSubscribers = map[string]string{}, true
			for setting := range strings.SplitSeq(tt.twin, " --system-set ") {
				name, value, _ := strings.Cut(setting, "=")
				twin.SystemSet[name] = value
			}
			s.run(twin, loadOf("", 2000))
		})
	}
}

func TestLoadThatFitsRunsBesideAnyFeature(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 1000, AllowMsgTTL: true, AllowRollup: true})
	o.write("a.job", 100, 10)
	o.giveUp("a", 10, 2)
	r, err := s.try(jetStreamCase, loadOf("a.in", 700))
	if systemtest.WantOutcome(t, r, err, systemtest.Complete); !o.has("a", 1) {
		t.Error("a message is gone")
	}
}

// The consumer is idle, so that the messages of the bench wait for it, also those of the run before.
func TestStreamOfTheBenchStaysUsable(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	for name, c := range map[string]jetstream.StreamConfig{
		"messages": {MaxMsgs: 1000}, "bytes": {MaxBytes: 300e3, MaxMsgs: 5000}, "subject": {MaxMsgsPerSubject: 1000},
	} {
		t.Run(name, func(t *testing.T) {
			o := owner{t, s.jetStream()}
			o.stream(name, c)
			o.reader(name, "", 0)
			o.stream(name+"-mirror", jetstream.StreamConfig{MaxMsgs: 1000, Mirror: &jetstream.StreamSource{Name: name}})
			flood := workload.Case{System: workload.SystemJetStream, Load: workload.LoadFlood, Batch: 16, NoSubscribers: true}
			s.run(jetStreamCase, loadOf(name+".in", 1500))
			s.run(workload.Case{System: workload.SystemJetStream, Rate: 200, Churn: 20}, loadOf(name+".in", 100))
			s.run(flood, loadOf(name+".in", 16_000))
			s.run(jetStreamCase, loadOf(name+".in", 1500))
			o.write(name+".in", 1, 100)
			_, err := s.try(jetStreamCase, loadOf(name+".in", 1500))
			systemtest.WantUsageError(t, err, "push out messages of others", "leave out --stream")
		})
	}
}

// The subscribers of the run do not get that message.
func TestLateMessageOnAnotherSubjectStopsTheLoad(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o, c := owner{t, s.jetStream()}, jetStreamCase
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 1000})
	c.Rate = 1000
	written := sync.OnceValue(func() uint64 {
		ack, err := o.js.Publish(t.Context(), "a.job", []byte("rice"))
		o.must(ack, err)
		return ack.Sequence
	})
	r, err := s.try(c, func(spec *runplan.Spec) {
		loadOf("a.in", 10_000)(spec)
		spec.Progress = func(runplan.Progress) {
			if o.has("a", 1500) {
				written()
			}
		}
	})
	if systemtest.WantOutcome(t, r, err, systemtest.Stopped); !o.has("a", written()) {
		t.Error("the message is gone")
	}
}

// Even --check drained an offline push consumer without acks.
func TestNothingSubscribesToTheSubjectOfAConsumer(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{})
	o.write("a.job", 200, 10)
	var consumers []jetstream.PushConsumer
	for _, subject := range []string{"mail", "latency"} {
		c, err := o.js.CreatePushConsumer(t.Context(), "a", jetstream.ConsumerConfig{Durable: subject, DeliverSubject: subject, AckPolicy: jetstream.AckNonePolicy})
		o.must(c, err)
		consumers = append(consumers, c)
	}
	farEnd := func(spec *runplan.Spec) { loadOf("in", 20)(spec); spec.Path = &runplan.Path{Stream: "mail"} }
	for _, c := range []workload.Case{coreNATS, jetStreamCase} {
		for _, aim := range []func(*runplan.Spec){loadOf("mail", 20), farEnd} {
			_, err := s.try(c, aim)
			for _, err := range []error{err, systemtest.Check(t, s.addr, "", c, aim)} {
				systemtest.WantUsageError(t, err, "its consumer mail delivers to mail", "leave out --stream")
			}
		}
		s.run(c, loadOf("", 20))
	}
	for _, c := range consumers {
		info, err := c.Info(t.Context())
		if o.must(info, err); info.NumPending != 200 {
			t.Errorf("%d messages wait for the consumer %s, want 200", info.NumPending, info.Name)
		}
	}
}

// A path from another subject of a work queue cost its waiting jobs.
func TestPathLeavesWaitingJobs(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	o.stream("work", jetstream.StreamConfig{MaxMsgs: 500, Retention: jetstream.WorkQueuePolicy})
	o.write("work.job", 100, 100)
	relay, err := o.js.CreateConsumer(t.Context(), "work", jetstream.ConsumerConfig{Durable: "relay", FilterSubject: "work.in"})
	o.must(relay, err)
	relaying, err := relay.Consume(func(m jetstream.Msg) {
		role.Sleep(t.Context(), 2*time.Millisecond) // its work
		if o.js.Conn().Publish("out", m.Data()) == nil {
			_ = m.Ack() // fails when the test ends
		}
	})
	o.must(relaying, err)
	defer relaying.Stop()
	c := jetStreamCase
	c.Rate = 10_000
	r, err := s.try(c, func(spec *runplan.Spec) {
		loadOf("work.in", 10_000)(spec)
		spec.Path = &runplan.Path{Stream: "out"}
	})
	wantNoRoom(t, r, err, "stream work (max_msgs)")
	if !o.has("work", 1) || !o.has("out", 1) {
		t.Errorf("the first job is there: %v, the far end: %v; want both", o.has("work", 1), o.has("out", 1))
	}
}

// giveUp adds a consumer that refuses the first messages as often as it may.
func (o owner) giveUp(stream string, n, maxDeliver int) {
	o.Helper()
	c, err := o.js.CreateConsumer(o.Context(), stream, jetstream.ConsumerConfig{Durable: "billing", MaxDeliver: maxDeliver, MaxAckPending: n})
	o.must(c, err)
	for range n * maxDeliver {
		m, err := c.Next()
		o.must(m, err)
		o.must(o.js.Conn().Request(m.Reply(), []byte("-NAK"), time.Minute))
	}
	batch, err := c.FetchNoWait(1) // the server gives up on them when it is asked for more
	o.must(batch, err)
	<-batch.Messages()
}

// fullQueue adds a work queue that takes the subject "job" of a stream, and has room for so many of its messages.
func (o owner) fullQueue(origin string, room uint64) {
	o.Helper()
	o.stream(origin+"-queue", jetstream.StreamConfig{
		Retention: jetstream.WorkQueuePolicy, Discard: jetstream.DiscardNew, MaxMsgs: int64(room),
		Sources: []*jetstream.StreamSource{{Name: origin, FilterSubject: origin + ".job"}},
	})
	o.awaitCopy(origin+"-queue", room)
}

// Each of these loads has destroyed messages that only seemed to be read, or whose copies were larger than they.
func TestLoadLeavesWhatSeemsToBeRead(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	type config = jetstream.StreamConfig
	s := startNATS(t, "")
	for name, tt := range map[string]struct {
		inhabit       func(o owner, name string)
		total         int64
		stream, limit string
		firstUnread   uint64
	}{
		"lagging": {func(o owner, name string) {
			o.stream(name, config{MaxMsgs: 3000})
			o.write(name+".job", 600, 10)
			o.write(name+".mail", 2000, 10)
			o.fullQueue(name, 100)
		}, 1792, "lagging", "max_msgs", 101},
		"republished": {func(o owner, name string) {
			o.stream(name, config{RePublish: &jetstream.RePublish{Source: name + ".>", Destination: "copy.>"}})
			o.stream("copy", config{MaxBytes: 1 << 20})
			o.reader("copy", "", 0)
			o.write("copy.job", 700, 1000)
		}, 1792, "copy", "max_bytes", 1},
		"given-up": {func(o owner, name string) {
			o.stream(name, config{MaxMsgs: 2000})
			o.write(name+".job", 100, 10)
			o.giveUp(name, 100, 2)
		}, 2560, "given-up", "max_msgs", 1},
		"given-up-at-once": {func(o owner, name string) {
			o.stream(name, config{MaxMsgs: 2000})
			o.write(name+".job", 100, 10)
			o.giveUp(name, 100, 1)
		}, 2560, "given-up-at-once", "max_msgs", 1},
	} {
		t.Run(name, func(t *testing.T) {
			o := owner{t, s.jetStream()}
			tt.inhabit(o, name)
			r, err := s.try(workload.Case{System: workload.SystemJetStream, Payload: 32, Batch: 64}, loadOf(name+".in", tt.total))
			if wantNoRoom(t, r, err, fmt.Sprintf("stream %s (%s", tt.stream, tt.limit)); !o.has(tt.stream, tt.firstUnread) {
				t.Error("an unread message is gone")
			}
		})
	}
}

func TestSurveyTellsOfAStreamThatHasBecomeFull(t *testing.T) {
	t.Parallel()
	type config = jetstream.StreamConfig
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	for name, tt := range map[string]struct {
		config config
		want   []driver.Overflow
	}{
		"limits":  {config{MaxMsgs: 50}, []driver.Overflow{driver.DropsOld}},
		"bytes":   {config{MaxBytes: 50 * int64(30+len("bytes.job")+10)}, []driver.Overflow{driver.DropsOld}},
		"subject": {config{MaxMsgsPerSubject: 50}, []driver.Overflow{driver.DropsOld}},
		"work":    {config{MaxMsgs: 50, Retention: jetstream.WorkQueuePolicy}, []driver.Overflow{driver.DropsOld}},
		"new":     {config{MaxMsgs: 75, Discard: jetstream.DiscardNew}, []driver.Overflow{driver.RefusesWrites}},
		"roomy":   {config{MaxMsgs: 80}, nil},
	} {
		o.stream(name, tt.config)
		o.write(name+".job", 40, 10)
		d, trial := jetStreamTrial(t, jetStreamCase)
		survey, err := d.(driver.Surveyor).Survey(t.Context(), trial, &driver.Server{Addr: s.addr, Streams: []string{name + ".job"}, StreamsNamed: true})
		o.must(survey, err)
		defer survey.Close()
		o.must(survey.Look(t.Context()))
		o.write(name+".job", 35, 10)
		look, err := survey.Look(t.Context())
		o.must(look, err)
		var got []driver.Overflow
		for _, room := range look.Rooms {
			if room.Overflowed > 0 {
				got = append(got, room.WhenFull)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: overflows (-want +got):\n%s", name, diff)
		}
	}
}

const smallAccount = "accounts { A { jetstream { max_file: 4MB, max_mem: 4MB }, users [{user: a}] } }\nno_auth_user: a\n"

func TestLoadLeavesRoomInTheStore(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		server, account, storage string
		reserved                 int64
		admin                    bool
		room                     string
	}{
		"file":            {server: "max_file_store: 4MB", storage: "file", room: "max_file_store"},
		"reserved":        {server: "max_file_store: 4MB", storage: "file", reserved: 3.5e6, room: "max_file_store"},
		"memory":          {server: "max_memory_store: 4MB", storage: "memory", room: "max_memory_store"},
		"monitoring page": {server: "max_file_store: 4MB", storage: "file", admin: true, room: "max_file_store"},
		"account":         {account: smallAccount, storage: "memory", room: "the account's memory store"},
	} {
		t.Run(name, func(t *testing.T) {
			s := startNATS(t, fmt.Sprintf("jetstream { store_dir: %q\n%s }\n%s", t.TempDir(), tt.server, tt.account))
			o, config := owner{t, s.jetStream()}, jetstream.StreamConfig{MaxBytes: tt.reserved}
			if tt.storage == "memory" {
				config.Storage = jetstream.MemoryStorage
			}
			o.stream("a", config)
			o.write("a.job", 30, 100e3)
			c := jetStreamWith("storage", tt.storage)
			c.Payload = 10_000
			load := func(total int64) func(*runplan.Spec) {
				return func(spec *runplan.Spec) {
					if loadOf("", total)(spec); tt.admin {
						s.withAdmin(spec)
					}
				}
			}
			if r := s.run(c, load(80)); r.Has(finding.CodeNotRuledOut) {
				t.Errorf("warnings %q: want no doubt", r.Warnings)
			}
			_, err := s.try(c, load(130))
			systemtest.WantUsageError(t, err, tt.room, "--system-set max_bytes=")
			c.SystemSet["max_bytes"] = "600kB"
			c.NoSubscribers = true
			s.run(c, load(130))
			s.wantStreams("a: 30 messages, 0 consumers")
		})
	}
}

func TestClusterKeepsItsData(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	nodes := startNATSCluster(t)
	o := owner{t, nodes[0].jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 500, Replicas: 3})
	o.write("a.job", 100, 100)
	o.reader("a", "", 0)
	for _, node := range nodes {
		node.run(jetStreamCase, loadOf("a.in", 20))
		node.run(jetStreamWith("replicas", "3"), loadOf("missing", 20))
	}
	r, err := nodes[1].try(jetStreamCase, loadOf("a.in", 2000))
	wantNoRoom(t, r, err, "stream a (max_msgs)")
	if !o.has("a", 1) || o.has("missing", 1) {
		t.Errorf("the unread are there: %v, the run's stream: %v; want only the first", o.has("a", 1), o.has("missing", 1))
	}
}

func TestSurveyNeedsNoMoreRights(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, `authorization { users [{user: owner, password: p}, {user: bench, permissions { publish { deny: [
		"$JS.API.INFO", "$JS.API.STREAM.LIST", "$JS.API.CONSUMER.LIST.*", "$JS.API.STREAM.MSG.GET.*"] } } }] }`+"\nno_auth_user: bench")
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 500})
	o.reader("a", "", 0)
	warnings := fmt.Sprint(s.run(jetStreamCase, loadOf("a.in", 20)).Warnings)
	for _, want := range []string{"may not list the streams", "may not publish to $JS.API.INFO"} {
		if !strings.Contains(warnings, want) {
			t.Errorf("warnings %s: want %q", warnings, want)
		}
	}
	if s.run(jetStreamCase, loadOf("missing", 20)).Has(finding.CodeSpared) {
		t.Error("the run has left its stream")
	}
}

// A stream that the run had created under the user's name was deleted with all that others had put there.
func TestStreamInUseStays(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	const fullBatches, smallOwnBytes = 4100, 2 // pulls that end by their number of messages, not by their bytes
	for name, tt := range map[string]struct {
		use func(name string)
		why string
	}{
		"unused":  {func(string) {}, ""},
		"written": {func(name string) { o.write(name, 1, 1) }, "it has messages of others"},
		"long":    {func(name string) { o.write(name, fullBatches, smallOwnBytes) }, ""},
		"written-last": {func(name string) {
			o.write(name, fullBatches, smallOwnBytes)
			o.write(name, 1, 1)
		}, "it has messages of others"},
		"read":     {func(name string) { o.reader(name, "", 0) }, "it has the consumer billing"},
		"mirrored": {func(name string) { o.stream("b", jetstream.StreamConfig{Mirror: &jetstream.StreamSource{Name: name}}) }, "it has a copy in the stream b"},
		"replaced": {func(name string) {
			o.must(name, o.js.DeleteStream(t.Context(), name))
			o.stream(name, jetstream.StreamConfig{})
		}, "it is not the one that the run has created"},
	} {
		const ownBytes = 100e3 // so that they take several pulls
		d, trial := jetStreamTrial(t, jetStreamCase)
		server := &driver.Server{
			Addr: s.addr, Streams: []string{name}, StreamsNamed: true, TrialID: "t",
			IsOwnPayload: func(p []byte) bool { return len(p) == ownBytes || len(p) == smallOwnBytes },
		}
		_, remove, err := d.(driver.Preparer).Prepare(t.Context(), trial, server)
		o.must(remove, err)
		o.must(o.js.CreateConsumer(t.Context(), name, jetstream.ConsumerConfig{Durable: "latencydemo-t-0"}))
		o.write(name, 50, ownBytes)
		tt.use(name)
		o.must(name, remove(t.Context()))
		why := ""
		for _, spared := range server.Own().Spared() {
			why += spared.Why
		}
		_, noStream := o.js.Stream(t.Context(), name)
		_, noConsumer := o.js.Consumer(t.Context(), name, "latencydemo-t-0")
		if why != tt.why || (noStream == nil) != (tt.why != "") || noConsumer == nil {
			t.Errorf("%s: spared because %q, stream %v, own consumer %v; want %q, and no consumer", name, why, noStream, noConsumer, tt.why)
		}
	}
}

// The request that looked for another responder pushed a job out of a full work queue.
func TestRequestsLeaveAFullStreamAlone(t *testing.T) {
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 1, Retention: jetstream.WorkQueuePolicy})
	o.write("a.job", 1, 10)
	_, err := s.try(workload.Case{System: workload.SystemNATS, Reply: true}, loadOf("a.in", 20))
	if systemtest.WantUsageError(t, err, "stores the requests", "--stream"); !o.has("a", 1) {
		t.Error("the job is gone")
	}
}

func TestRespondersLeaveTheRequestsOfOthers(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const total, request = 100, "a request of the user's, which is longer than a stamp"
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	conn := o.js.Conn()
	answers, err := conn.SubscribeSync("answers")
	o.must(answers, err)
	served, asked := make(chan struct{}, total), 0
	o.must(conn.QueueSubscribe("service", "workers", func(m *nats.Msg) {
		if string(m.Data) == request {
			served <- struct{}{}
		} else if asked++; asked == total/2 { // when the responders of the run are there
			_ = conn.PublishRequest("service", answers.Subject, []byte(request)) // it would be missed below
		}
	}))
	o.must(conn, conn.Flush())
	r, err := s.try(workload.Case{System: workload.SystemNATS, Reply: true, GroupSize: 2}, loadOf("service", total))
	if o.must(r, err); !r.Has(finding.CodeOthersPublish) {
		t.Errorf("reasons %q: want a stop at the user's request", r.Reasons)
	}
	select {
	case <-served:
	case <-time.After(time.Minute):
		t.Fatal("the user's group has not got its request")
	}
	if n, _, err := answers.Pending(); n > 0 || err != nil {
		t.Errorf("%d answers, %v; want none", n, err)
	}
}
