package nats_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/systemtest"
)

// acknowledge takes the next messages of a consumer, which may be one that pushes, and acknowledges each.
func (o owner) acknowledge(stream string, c jetstream.ConsumerConfig, n int) {
	o.Helper()
	conn := o.js.Conn()
	inbox := c.DeliverSubject
	if inbox == "" {
		inbox = conn.NewInbox()
	}
	messages, err := conn.QueueSubscribeSync(inbox, c.DeliverGroup)
	o.must(messages, err)
	defer messages.Unsubscribe() //nolint:errcheck // fails only if the connection has ended
	for n > 0 {
		if c.DeliverSubject == "" {
			o.must(nil, conn.PublishRequest(fmt.Sprintf("$JS.API.CONSUMER.MSG.NEXT.%s.%s", stream, c.Durable), inbox, []byte(`{"batch":1,"expires":30000000000}`)))
		}
		m, err := messages.NextMsg(time.Minute)
		if o.must(m, err); c.AckPolicy != jetstream.AckNonePolicy {
			o.must(conn.Request(m.Reply, []byte("+ACK"), time.Minute))
		}
		n--
	}
}

// unreadRoom returns how many messages fit into a stream before one goes that may be unread, and why the server's word does not count.
func (s *usersNATS) unreadRoom(stream, subject string) (free int64, unseen string) {
	o := owner{T: s.t}
	d, trial := jetStreamTrial(s.t, jetStreamCase)
	survey, err := d.(driver.Surveyor).Survey(s.t.Context(), trial, &driver.Server{Addr: s.addr, Streams: []string{subject}, StreamsNamed: true})
	o.must(survey, err)
	defer survey.Close()
	look, err := survey.Look(s.t.Context())
	o.must(look, err)
	for _, room := range look.Rooms {
		if room.WhenFull == driver.DropsUnread && strings.HasPrefix(room.Name, "stream "+stream+" ") {
			return room.Free, room.Unseen
		}
	}
	s.t.Fatalf("stream %s has no room for unread messages: %+v", stream, look)
	return 0, ""
}

// Each stream is full, and its consumer has acknowledged the first 40 of its messages.
func TestOnlyListedShapesCountAsRead(t *testing.T) {
	t.Parallel()
	const size, read = 100, 40
	type stream = jetstream.StreamConfig
	type consumer = jetstream.ConsumerConfig
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	past, tags := time.Now().Add(-time.Hour), map[string]string{"team": "a"}
	for name, tt := range map[string]struct {
		stream   stream
		consumer consumer
		offList  string
	}{
		"plain":   {},
		"guarded": {stream: stream{Description: "a", Metadata: tags, DenyDelete: true, DenyPurge: true, AllowDirect: true, Duplicates: time.Second}},
		"bounded": {stream: stream{
			MaxAge: 24 * time.Hour, MaxMsgSize: 1000, MaxConsumers: 9, FirstSeq: 500, Compression: jetstream.S2Compression,
			Placement: &jetstream.Placement{Tags: []string{"a"}}, ConsumerLimits: jetstream.StreamConsumerLimits{InactiveThreshold: time.Hour, MaxAckPending: 9},
		}},
		"ack-all":  {consumer: consumer{AckPolicy: jetstream.AckAllPolicy, Description: "a", Metadata: tags, SampleFrequency: "50", Replicas: 1}},
		"new":      {consumer: consumer{DeliverPolicy: jetstream.DeliverNewPolicy, MemoryStorage: true, InactiveThreshold: time.Hour}},
		"by-time":  {consumer: consumer{DeliverPolicy: jetstream.DeliverByStartTimePolicy, OptStartTime: &past, PauseUntil: &past}},
		"backoff":  {consumer: consumer{BackOff: []time.Duration{time.Hour}, ReplayPolicy: jetstream.ReplayOriginalPolicy}},
		"modest":   {consumer: consumer{MaxWaiting: 9, MaxRequestBatch: 9, MaxRequestExpires: time.Minute, MaxRequestMaxBytes: 1e6}},
		"filtered": {consumer: consumer{FilterSubject: "filtered.job"}},
		"pushed":   {consumer: consumer{DeliverSubject: "to.a", DeliverGroup: "a", RateLimit: 1e9}},
		"paced":    {consumer: consumer{DeliverSubject: "to.b", FlowControl: true, IdleHeartbeat: time.Hour}},

		"schedules": {stream: stream{AllowMsgSchedules: true}, offList: "stream schedules has allow_msg_schedules"},
		"rollups":   {stream: stream{AllowRollup: true}, offList: "stream rollups has allow_rollup_hdrs"},
		"lifetimes": {stream: stream{AllowMsgTTL: true}, offList: "stream lifetimes has allow_msg_ttl"},
		"no-acks":   {consumer: consumer{AckPolicy: jetstream.AckNonePolicy}, offList: "consumer billing has ack_policy: none"},
		"gives-up":  {consumer: consumer{MaxDeliver: 5}, offList: "consumer billing has max_deliver: 5"},
		"headers":   {consumer: consumer{HeadersOnly: true}, offList: "consumer billing has headers_only"},
		"latest": {
			consumer: consumer{DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, FilterSubject: "latest.>"},
			offList:  "consumer billing has deliver_policy: last_per_subject",
		},
	} {
		tt.stream.MaxMsgs, tt.consumer.Durable = size, "billing"
		o.stream(name, tt.stream)
		if tt.consumer.DeliverSubject == "" {
			o.must(o.js.CreateConsumer(t.Context(), name, tt.consumer))
		} else {
			o.must(o.js.CreatePushConsumer(t.Context(), name, tt.consumer))
		}
		o.write(name+".job", size, 10)
		o.acknowledge(name, tt.consumer, read)
		want := fmt.Sprint(read, " free")
		if tt.offList != "" {
			want = "0 free" + tt.offList + ", which the bench does not know to be safe"
		}
		free, unseen := s.unreadRoom(name, name+".in")
		if diff := cmp.Diff(want, fmt.Sprint(free, " free", unseen)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestOtherReadersOffTheList(t *testing.T) {
	t.Parallel()
	const size = 100
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	full := func(name string) {
		o.stream(name, jetstream.StreamConfig{MaxMsgs: size})
		o.write(name+".job", size, 10)
	}
	for name, tt := range map[string]struct {
		inhabit       func(name string)
		subject, want string
	}{
		"KV_a": {func(string) {
			bucket, err := o.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "a"})
			o.must(bucket, err)
			o.must(bucket.PutString(t.Context(), "in", "a value"))
		}, "$KV.a.in", "stream KV_a has allow_rollup_hdrs"},
		"copied": {func(name string) {
			full(name)
			o.stream("copy", jetstream.StreamConfig{Mirror: &jetstream.StreamSource{Name: name}, AllowMsgTTL: true})
			o.awaitCopy("copy", size)
		}, "copied.in", "stream copy has allow_msg_ttl"},
		"relented": {func(name string) {
			full(name)
			o.giveUp(name, size, 2)
			o.must(o.js.UpdateConsumer(t.Context(), name, jetstream.ConsumerConfig{Durable: "billing", MaxDeliver: -1}))
		}, "relented.in", "consumer billing has num_redelivered above num_ack_pending"},
	} {
		tt.inhabit(name)
		if free, unseen := s.unreadRoom(name, tt.subject); free != 0 || !strings.HasPrefix(unseen, tt.want) {
			t.Errorf("%s: %d free, because %q; want none, because %q", name, free, unseen, tt.want)
		}
	}
}

func TestRefusalNamesAnUnknownField(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 200})
	o.write("a.job", 200, 10)
	o.reader("a", "", 200)
	for answerType, who := range map[string]string{aboutStream: "stream a", aboutConsumers: "consumer billing"} {
		for _, c := range []workload.Case{coreNATS, jetStreamCase} {
			_, err := s.addingField(answerType, `"next_year":true`).try(c, loadOf("a.in", 20))
			if systemtest.WantUsageError(t, err, who+" has next_year", "leave --stream out"); !o.has("a", 1) {
				t.Error("a message is gone")
			}
		}
	}
	r := s.addingField(aboutStream, `"next_year":false`).run(jetStreamCase, loadOf("a.in", 20))
	if want := "old messages acknowledged by every consumer that the server lists went"; !strings.Contains(fmt.Sprint(r.Warnings), want) {
		t.Errorf("warnings %q: want %q", r.Warnings, want)
	}
}
