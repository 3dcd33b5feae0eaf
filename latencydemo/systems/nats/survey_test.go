package nats_test

import (
	"fmt"
	"slices"
	"strings"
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

type messages struct{ count, bytes int }

// writeAll adds messages to the stream "a" without waiting for each, and returns what the stream then is.
func (o owner) writeAll(stream jetstream.Stream, all []messages) *jetstream.StreamInfo {
	o.Helper()
	for _, m := range all {
		for range m.count {
			o.must(o.js.PublishAsync("a.job", []byte(strings.Repeat("u", m.bytes)), jetstream.WithStallWait(time.Minute)))
		}
	}
	<-o.js.PublishAsyncComplete()
	info, err := stream.Info(o.Context())
	o.must(info, err)
	return info
}

// wantUnreadKept fills a stream nearly to its max_bytes, with a replica on each node. Through each node, a load that fits must then
// run, and one that would push out an unread message must not.
func wantUnreadKept(t *testing.T, nodes []*usersNATS, read, unread []messages, login func(*runplan.Spec)) {
	const free, payload = 200_000, 10_000
	o := owner{t, nodes[0].jetStream()}
	stream, err := o.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "a", Subjects: []string{"a.>"}, Replicas: len(nodes)})
	o.must(stream, err)
	readPart, full := o.writeAll(stream, read).State, o.writeAll(stream, unread)
	firstUnread := readPart.LastSeq + 1
	full.Config.MaxBytes = int64(full.State.Bytes) + free
	o.must(o.js.UpdateStream(t.Context(), full.Config))
	o.must(stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{
		Durable: "billing", DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: firstUnread,
	}))
	c := coreNATS
	c.Payload = payload
	load := func(total int64) func(*runplan.Spec) {
		return func(spec *runplan.Spec) { loadOf("a.in", total)(spec); login(spec) }
	}
	for _, node := range nodes {
		node.run(c, load(5))
	}
	for _, node := range nodes {
		r, err := node.try(c, load(int64(readPart.Bytes+2*free)/payload))
		if wantNoRoom(t, r, err, "stream a (max_bytes)"); !o.has("a", firstUnread) {
			t.Error("an unread message is gone")
		}
	}
}

// The sizes of some messages were taken for typical, so that a load pushed out unread ones that were larger.
func TestLoadLeavesUnreadMessagesOfUnevenSize(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const mayNotScan = `publish {deny: "$JS.API.CONSUMER.CREATE.>"}`
	for name, tt := range map[string]struct {
		rights       string
		read, unread []messages
	}{
		"the last unread are large": {"", []messages{{21_000, 1}}, []messages{{20_000, 1}, {100, 100e3}}},
		"the first read are large":  {"", []messages{{10, 100e3}, {80_000, 1}}, []messages{{81_000, 100}}},
		"sizes may not be read":     {mayNotScan, []messages{{900, 1}}, []messages{{100, 100e3}}},
	} {
		t.Run(name, func(t *testing.T) {
			wantUnreadKept(t, []*usersNATS{startWithRights(t, tt.rights)}, tt.read, tt.unread, asBench)
		})
	}
}

func TestClusterKeepsUnreadMessagesOfUnevenSize(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	for name, tt := range map[string]struct{ read, unread []messages }{
		"the last unread are large": {[]messages{{21_000, 1}}, []messages{{20_000, 1}, {100, 100e3}}},
		"the first read are large":  {[]messages{{10, 100e3}, {20_000, 1}}, []messages{{21_000, 100}}},
	} {
		t.Run(name, func(t *testing.T) {
			wantUnreadKept(t, startNATSCluster(t), tt.read, tt.unread, func(*runplan.Spec) {})
		})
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

// The consumer is idle, so that the messages of the bench wait for it, also those of the run before.
func TestReadMessagesGoByRetention(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	for name, c := range map[string]jetstream.StreamConfig{
		"messages": {MaxMsgs: 1000}, "bytes": {MaxBytes: 300e3, MaxMsgs: 5000}, "subject": {MaxMsgsPerSubject: 1000},
	} {
		o.stream(name, c)
		o.write(name+".in", 70, 100)
		o.reader(name, "", 70)
		if r := s.run(jetStreamCase, loadOf(name+".in", 1500)); !strings.Contains(fmt.Sprint(r.Warnings), "70 old messages") {
			t.Errorf("%s: warnings %q, want 70 old messages", name, r.Warnings)
		}
		s.run(jetStreamCase, loadOf(name+".in", 50))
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

// Each of these loads has destroyed unread messages, because the position of a reader or the size of a copy was computed.
func TestLoadLeavesWhatIsNotProvedToBeRead(t *testing.T) {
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

// A stream in use nearly always has a few unread messages at its end. Only their size is no room.
func TestLoadReplacesReadMessagesOfAFullStream(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxBytes: 1e6})
	o.write("a.job", 110, 10e3)
	o.stream("mirror", jetstream.StreamConfig{Mirror: &jetstream.StreamSource{Name: "a"}})
	o.stream("source", jetstream.StreamConfig{Sources: []*jetstream.StreamSource{{Name: "a"}}})
	o.awaitCopy("mirror", 110)
	o.awaitCopy("source", 99)
	o.reader("a", "", 96)
	if s.run(jetStreamCase, loadOf("a.in", 1000)); o.has("a", 12) || !o.has("a", 108) {
		t.Errorf("the first read message is there: %v, the first unread one: %v; want only that", o.has("a", 12), o.has("a", 108))
	}
}

func TestSurveyCountsDroppedMessages(t *testing.T) {
	t.Parallel()
	type config = jetstream.StreamConfig
	type counts struct{ Read, Unread, Unproved, Refused int64 }
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	reads := func(n int) func(string) { return func(name string) { o.reader(name, "", n) } }
	takes := func(name string, n int, ack bool) {
		c, err := o.js.Consumer(t.Context(), name, "billing")
		o.must(c, err)
		for range n {
			m, err := c.Next()
			if o.must(m, err); ack {
				o.must(m, m.DoubleAck(t.Context()))
			}
		}
	}
	for name, tt := range map[string]struct {
		config         config
		before, during func(name string)
		want           counts
	}{
		"limits":  {config: config{MaxMsgs: 50}, before: reads(10), want: counts{Read: 10, Unread: 15}},
		"bytes":   {config: config{MaxBytes: 50 * int64(30+len("bytes.job")+10)}, before: reads(10), want: counts{Read: 10, Unread: 15}},
		"subject": {config: config{MaxMsgsPerSubject: 50}, before: reads(10), want: counts{Read: 10, Unread: 15}},
		"work":    {config: config{MaxMsgs: 50, Retention: jetstream.WorkQueuePolicy}, want: counts{Unread: 25}},
		"roomy":   {config: config{MaxMsgs: 80}, before: reads(10)},
		"new":     {config: config{MaxMsgs: 75, Discard: jetstream.DiscardNew}, want: counts{Refused: 1}},
		"slow":    {config{MaxMsgs: 50}, reads(10), func(name string) { takes(name, 5, true) }, counts{Read: 10, Unread: 10}},
		"fast":    {config{MaxMsgs: 50}, reads(10), func(name string) { takes(name, 20, true) }, counts{Read: 10}},
		"held":    {config: config{MaxMsgs: 50}, before: func(name string) { reads(10)(name); takes(name, 30, false) }, want: counts{Read: 10, Unproved: 15}},
		"refused": {config: config{MaxMsgs: 50}, before: func(name string) { o.giveUp(name, 40, 2) }, want: counts{Unproved: 25}},
		"copied":  {config: config{MaxMsgs: 64}, before: func(name string) { o.fullQueue(name, 10) }, want: counts{Read: 10, Unread: 1}},
		"purged": {config{MaxMsgs: 80, MaxBytes: 10e3}, reads(10), func(name string) {
			o.must(o.js.Conn().Request("$JS.API.STREAM.PURGE."+name, nil, time.Minute))
		}, counts{}},
	} {
		o.stream(name, tt.config)
		if o.write(name+".job", 40, 10); tt.before != nil {
			tt.before(name)
		}
		d, trial := jetStreamTrial(t, jetStreamCase)
		survey, err := d.(driver.Surveyor).Survey(t.Context(), trial, &driver.Server{Addr: s.addr, Streams: []string{name + ".job"}, StreamsNamed: true})
		o.must(survey, err)
		defer survey.Close()
		if o.must(survey.Look(t.Context())); tt.during != nil {
			tt.during(name)
		}
		o.write(name+".job", 35, 10)
		look, err := survey.Look(t.Context())
		o.must(look, err)
		var got counts
		for _, room := range look.Rooms {
			switch {
			case !strings.HasPrefix(room.Name, "stream "+name+" "):
			case room.WhenFull == driver.RefusesWrites:
				got.Refused += room.Overflowed
			case room.WhenFull == driver.DropsRead:
				got.Read += room.Overflowed
			case room.Unseen != "":
				got.Unproved += room.Overflowed
			default:
				got.Unread += room.Overflowed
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
	for _, want := range []string{"may not list its consumers", "may not list the streams", "may not publish to $JS.API.INFO"} {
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
		} else if asked++; asked <= total { // one for each of the bench
			_ = conn.PublishRequest("service", answers.Subject, []byte(request)) // it would be missed below
		}
	}))
	o.must(conn, conn.Flush())
	s.run(workload.Case{System: workload.SystemNATS, Reply: true, GroupSize: 2}, loadOf("service", total))
	for i := range total {
		select {
		case <-served:
		case <-time.After(time.Minute):
			t.Fatalf("the user's group has got %d of %d requests", i, total)
		}
	}
	if n, _, err := answers.Pending(); n > 0 || err != nil {
		t.Errorf("%d answers, %v; want none", n, err)
	}
}
