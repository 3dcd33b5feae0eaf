package nats_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestFewDrawnStreamsKeepTheirMessages(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	// The last batch of 41 takes over half of the room that is left. In 77 and 93, the preparation itself would do the harm.
	tryDrawnStreams(t, newestRelease, 0, 1, 2, 3, 41, 77, 93)
}

func TestDrawnStreamsKeepTheirMessages(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	seeds := make([]uint64, 200)
	for i := range seeds {
		seeds[i] = uint64(i)
	}
	t.Run("newest", func(t *testing.T) { tryDrawnStreams(t, newestRelease, seeds...) })
	t.Run(string(oldRelease), func(t *testing.T) { tryDrawnStreams(t, oldRelease, seeds...) })
}

// tryDrawnStreams draws a user's streams, the rights of the bench and a load for each seed. Its oracle is that every message of the user is still there,
// read or not, and that an offline push consumer has delivered none.
func tryDrawnStreams(t *testing.T, version release, seeds ...uint64) {
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			account := rand.New(rand.NewPCG(seed, 1))
			denied := deniedRights[account.IntN(len(deniedRights))]
			server := version.start(t, withRights(denied))
			d := &drawing{owner: server.owner, Rand: rand.New(rand.NewPCG(seed, 0)), server: server, release: version, front: server.usersNATS}
			c := d.inhabit(fmt.Sprint("s", seed))
			total, mustRun := d.loadSize()
			if c.Batch > 1 && total < 2*int64(c.Batch) {
				c.Batch = 1
			}
			total -= total % int64(c.Batch)
			c.NoSubscribers = account.IntN(3) == 0
			t.Logf("system %s; denied: %q; no subscribers: %t", c.System, denied, c.NoSubscribers)
			d.tryDeliverySubject(c, denied == "")
			load := loadOf(d.streams[0].name+".in", total)
			aim := checkedAsBench(load)
			if d.twist == unknownField && denied == "" { // its proxy hides the server's disk
				aim = load
			}
			r, err := d.front.try(c, aim)
			if finding.CodeOf(err) == finding.CodeNotRuledOut && denied == "" && c.System == workload.SystemNATS {
				systemtest.WantUsageError(t, err, "a slow subscriber of", "leave out --stream") // which no right settles
				r, err = d.front.try(c, load)
			}
			_, refused := errors.AsType[*cli.UsageError](err)
			switch mustRun = mustRun && denied == ""; {
			case err != nil && (mustRun || !refused || denied == "" && finding.CodeOf(err) != finding.CodeNoRoom):
				t.Errorf("%d messages: %v", total, err)
			case err != nil:
				t.Logf("refused %d messages: %v", total, err)
			case r.Has(finding.CodeHarmed):
				t.Errorf("reasons %q: want no harm", r.Reasons)
			case r.Findings.Reasons().Has(finding.CodeNoRoom) && !mustRun:
				t.Logf("stopped %d messages: %q", total, r.Reasons)
			default:
				t.Logf("ran %d messages, of which that was demanded: %t", total, mustRun)
				defer trialtest.MustBeComplete(t, r)
			}
			d.awaitQuiet()
			for _, stream := range d.streams {
				if diff := cmp.Diff([]uint64(nil), stream.missing(d.owner)); diff != "" {
					t.Errorf("messages are gone from stream %s (-want +got):\n%s", stream.name, diff)
				}
			}
		})
	}
}

// deniedRights are what the bench's account may not do.
var deniedRights = []string{
	"", "", "", "", "", "", `publish {deny: "$JS.API.>"}`, `subscribe {deny: ">"}`, `publish {deny: "$JS.API.INFO"}`,
	`publish {deny: "$JS.API.STREAM.LIST"}`, `publish {deny: "$JS.API.STREAM.INFO.*"}`, `publish {deny: "$JS.API.CONSUMER.LIST.*"}`,
	`publish {deny: ["$JS.API.STREAM.MSG.GET.*", "$JS.API.CONSUMER.CREATE.>"]}`,
}

func checkedAsBench(edit func(*runplan.Spec)) func(*runplan.Spec) {
	return func(spec *runplan.Spec) {
		asBench(spec)
		trialtest.Checked(spec)
		edit(spec)
	}
}

// drawing is one case.
type drawing struct {
	owner
	*rand.Rand
	server   *restartable
	release  release
	front    *usersNATS // the server, or a proxy before it
	twist    twist
	restarts bool

	streams []*drawnStream // the first one stores the load
	limited *drawnStream
	pushing []jetstream.PushConsumer // without a subscriber
}

// twist is a feature that must neither cost a message nor keep a load that fits from running.
type twist string

const (
	noTwist        twist = "none"
	schedules      twist = "messages that are not yet due"
	lastPerSubject twist = "a consumer with last_per_subject"
	givenUp        twist = "messages that have used up max_deliver"
	unknownField   twist = "an unknown field"
	lifetimes      twist = "allow_msg_ttl"
)

// drawnStream is what the oracle knows of a stream.
type drawnStream struct {
	jetstream.Stream
	name     string
	messages map[uint64]*jetstream.RawStreamMsg
	cost     int64 // the bytes that it has counted for a message as large as the largest of the load; 0 = it gets none
	free     int64 // how many messages of the load fit below its limit
}

func oneOf[T any](d *drawing, all ...T) T { return all[d.IntN(len(all))] }

// inhabit sets the streams up, and returns the load.
func (d *drawing) inhabit(name string) workload.Case {
	c := workload.Case{
		System:  oneOf(d, workload.SystemJetStream, workload.SystemJetStream, workload.SystemNATS),
		Payload: oneOf(d, 32, 32, 200, 1500), Batch: oneOf(d, 1, 16, 64), Awake: workload.AwakeOff,
	}
	if d.IntN(6) == 0 {
		c.Payload, c.PayloadMix = 0, workload.PayloadMix{{Bytes: 32, Percent: 90}, {Bytes: 1500, Percent: 10}}
	}
	origin := jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}}
	if d.IntN(8) == 0 {
		origin.Retention, c.System = jetstream.WorkQueuePolicy, workload.SystemNATS
	}
	d.twist = oneOf(d, noTwist, noTwist, noTwist, noTwist, schedules, lastPerSubject, givenUp, unknownField, lifetimes)
	if d.twist == schedules && d.release == oldRelease {
		d.twist = givenUp
	}
	d.restarts = d.IntN(3) == 0 || d.twist == givenUp
	d.Logf("twist: %s; restart: %t", d.twist, d.restarts)
	var copied *jetstream.StreamConfig
	if d.twist == schedules || d.twist == lastPerSubject || d.twist == givenUp {
		origin.Retention, origin.AllowMsgSchedules = jetstream.LimitsPolicy, d.twist == schedules
	} else {
		copied = d.drawCopy(&origin)
	}
	origin.AllowMsgTTL = d.twist == lifetimes
	d.create(origin)
	finishTwist := d.beginTwist(d.streams[0])
	if copied != nil && origin.RePublish != nil {
		d.create(*copied)
	}
	d.writeUneven(name)
	if copied != nil && origin.RePublish == nil {
		d.create(*copied)
	}
	d.awaitQuiet()
	for _, s := range d.streams {
		s.cost = -int64(s.CachedInfo().State.Bytes)
	}
	d.write(name+".in", 1, c.LargestMessage())
	d.awaitQuiet()
	for _, s := range d.streams {
		s.cost += int64(s.CachedInfo().State.Bytes)
		s.readBack(d.owner)
	}
	caughtUp := d.IntN(5) == 0 || d.twist != noTwist && d.IntN(4) > 0
	for _, s := range d.streams {
		d.addReaders(s, caughtUp)
	}
	finishTwist()
	isQueue := copied != nil && copied.Retention == jetstream.WorkQueuePolicy
	if limited := oneOf(d, d.streams...); isQueue {
		d.limit(d.streams[0])
	} else {
		d.limit(limited)
	}
	return c
}

// beginTwist takes the first stream while it is empty. Call its result when the streams have their messages and their other readers.
// That also restarts the server.
func (d *drawing) beginTwist(s *drawnStream) (finish func()) {
	restart := func() {
		if d.restarts {
			d.server.restart()
			d.awaitQuiet()
		}
	}
	switch d.twist {
	case schedules:
		for i := range uint64(50) {
			m := nats.NewMsg(fmt.Sprint(s.name, ".timer.", i))
			m.Header.Set("Nats-Schedule", "@at "+time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
			m.Header.Set("Nats-Schedule-Target", s.name+".job")
			d.must(d.js.PublishMsg(d.Context(), m))
		}
	case lastPerSubject:
		config := jetstream.ConsumerConfig{Durable: "latest", DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, FilterSubject: s.name + ".>"}
		consumer, err := s.CreateConsumer(d.Context(), config)
		d.must(consumer, err)
		return func() {
			if restart(); !d.restarts {
				config.FilterSubject = s.name + ".*"
				d.must(s.UpdateConsumer(d.Context(), config))
			}
			told, err := consumer.Info(d.Context()) // the reader stops when it has got as many as were said to be pending
			d.must(told, err)
			d.consume(consumer, int(told.NumPending), "acks", -1)
		}
	case givenUp:
		return func() {
			consumer, err := s.CreateConsumer(d.Context(), jetstream.ConsumerConfig{Durable: "impatient", MaxDeliver: 2, AckWait: time.Hour})
			d.must(consumer, err)
			const refused = 5
			before := d.IntN(len(s.messages) / 2)
			d.consume(consumer, before, "acks", 2)
			for range 2 * refused {
				m, err := consumer.Next()
				d.must(m, err)
				d.must(d.js.Conn().Request(m.Reply(), []byte("-NAK"), time.Minute))
			}
			d.consume(consumer, len(s.messages)-before-refused, "acks", 2) // these move the ack floor past them
			restart()
		}
	case unknownField:
		d.front = d.server.addingField(oneOf(d, aboutStream, aboutConsumers), `"next_year":`+oneOf(d, "true", "-1", `"on"`, `{"readers":["a"]}`))
	case noTwist, lifetimes:
	}
	return restart
}

// drawCopy returns a stream that gets messages from origin, or nil.
func (d *drawing) drawCopy(origin *jetstream.StreamConfig) *jetstream.StreamConfig {
	name, source := origin.Name+"-copy", &jetstream.StreamSource{Name: origin.Name}
	c := &jetstream.StreamConfig{Name: name}
	kind := oneOf(d, "", "", "", "mirror", "source", "renaming source", "queue", "republish", "republish")
	switch {
	case kind == "republish":
		origin.RePublish = &jetstream.RePublish{Source: origin.Name + ".>", Destination: name + ".>", HeadersOnly: d.IntN(4) == 0}
		c.Subjects = []string{name + ".>"}
	case kind == "" || origin.Retention == jetstream.WorkQueuePolicy:
		return nil
	case kind == "mirror":
		c.Mirror = source
	case kind == "queue":
		source.FilterSubject = origin.Name + ".job"
		c.Retention, c.Discard, c.MaxMsgs = jetstream.WorkQueuePolicy, jetstream.DiscardNew, oneOf[int64](d, 5, 30, 1000)
		c.Sources = []*jetstream.StreamSource{source}
	case kind == "renaming source":
		source.SubjectTransforms = []jetstream.SubjectTransformConfig{{Source: origin.Name + ".*", Destination: name + ".{{wildcard(1)}}"}}
		fallthrough
	default:
		c.Sources = []*jetstream.StreamSource{source}
	}
	return c
}

func (d *drawing) create(c jetstream.StreamConfig) {
	if c.Storage = oneOf(d, jetstream.FileStorage, jetstream.MemoryStorage); c.Storage == jetstream.FileStorage || d.restarts {
		c.Storage, c.Compression = jetstream.FileStorage, oneOf(d, jetstream.NoCompression, jetstream.S2Compression)
	}
	stream, err := d.js.CreateStream(d.Context(), c)
	d.must(stream, err)
	d.streams = append(d.streams, &drawnStream{Stream: stream, name: c.Name})
}

// writeUneven writes runs of messages, each with its own size and headers.
func (d *drawing) writeUneven(name string) {
	written := 0
	for range 2 + d.IntN(4) {
		bytes, header, subjects := oneOf(d, 0, 20, 200, 3000), oneOf(d, 0, 0, 10, 900), oneOf(d, []string{"job"}, []string{"job", "mail", "in"})
		for range 20 + d.IntN(60) {
			written++
			m := nats.NewMsg(name + "." + oneOf(d, subjects...))
			if m.Data = fmt.Append(nil, written, strings.Repeat("u", bytes)); header > 0 {
				m.Header.Set("Trace", strings.Repeat("h", header))
			}
			d.must(d.js.PublishMsgAsync(m))
		}
	}
	<-d.js.PublishAsyncComplete()
}

// awaitQuiet waits until the last stream has all that it is going to get, and renews CachedInfo of all.
func (d *drawing) awaitQuiet() {
	for began := time.Now(); time.Since(began) < time.Minute; role.Sleep(d.Context(), role.PollEvery) {
		origin, err := d.streams[0].Info(d.Context(), jetstream.WithSubjectFilter(d.streams[0].name+".job"))
		d.must(origin, err)
		last, err := d.streams[len(d.streams)-1].Info(d.Context())
		d.must(last, err)
		want := origin.State.LastSeq
		if last.Config.Discard == jetstream.DiscardNew {
			want = min(uint64(last.Config.MaxMsgs), origin.State.Subjects[d.streams[0].name+".job"])
		}
		if overtaken := origin.State.FirstSeq > 1 && origin.Config.RePublish == nil; last.State.LastSeq >= want || overtaken {
			return
		}
	}
	d.Fatal("the copy has not caught up")
}

func (s *drawnStream) readBack(o owner) {
	s.messages = map[uint64]*jetstream.RawStreamMsg{}
	for seq := range s.CachedInfo().State.LastSeq {
		m, err := s.GetMsg(o.Context(), seq+1)
		o.must(m, err)
		s.messages[seq+1] = m
	}
}

// missing returns the messages that are no longer there.
func (s *drawnStream) missing(o owner) (gone []uint64) {
	for _, seq := range slices.Sorted(maps.Keys(s.messages)) {
		if m, err := s.GetMsg(o.Context(), seq); err != nil || !slices.Equal(m.Data, s.messages[seq].Data) {
			gone = append(gone, seq)
		}
	}
	return gone
}

func (d *drawing) addReaders(s *drawnStream, caughtUp bool) {
	if s.CachedInfo().Config.Retention == jetstream.WorkQueuePolicy {
		return
	}
	if d.IntN(2) == 0 {
		pushing, err := s.CreatePushConsumer(d.Context(), jetstream.ConsumerConfig{
			Durable: "pushing", DeliverSubject: "to." + s.name, AckPolicy: oneOf(d, jetstream.AckNonePolicy, jetstream.AckExplicitPolicy),
		})
		d.must(pushing, err)
		d.pushing = append(d.pushing, pushing)
	}
	for i := range oneOf(d, 0, 1, 1, 2, 3) {
		prefix, _, _ := strings.Cut(s.messages[1].Subject, ".")
		config := jetstream.ConsumerConfig{
			Durable: fmt.Sprint("reader", i), AckWait: time.Hour, MaxDeliver: oneOf(d, -1, -1, 1, 2), MemoryStorage: !d.restarts,
			FilterSubjects: oneOf(d, nil, nil, []string{prefix + ".job"}, []string{prefix + ".mail", prefix + ".in"}),
		}
		var wanted []uint64
		for _, seq := range slices.Sorted(maps.Keys(s.messages)) {
			if config.FilterSubjects == nil || slices.Contains(config.FilterSubjects, s.messages[seq].Subject) {
				wanted = append(wanted, seq)
			}
		}
		habit, taken := oneOf(d, "acks", "acks", "holds some", "refuses some", "has not begun"), oneOf(d, len(wanted), d.IntN(len(wanted)+1))
		if caughtUp {
			habit, taken, config.MaxDeliver = "acks", len(wanted), -1
		}
		if habit == "has not begun" && taken < len(wanted) {
			config.DeliverPolicy, config.OptStartSeq = jetstream.DeliverByStartSequencePolicy, wanted[taken]
			taken = 0
		}
		consumer, err := s.CreateConsumer(d.Context(), config)
		d.must(consumer, err)
		d.consume(consumer, taken, habit, config.MaxDeliver)
	}
}

// consume takes so many messages.
func (d *drawing) consume(consumer jetstream.Consumer, n int, habit string, maxDeliver int) {
	fetch := func(n int) (all []jetstream.Msg) {
		for len(all) < n {
			batch, err := consumer.Fetch(n - len(all))
			d.must(batch, err)
			for m := range batch.Messages() {
				all = append(all, m)
			}
		}
		return all
	}
	answer := func(m jetstream.Msg, word string) {
		d.must(d.js.Conn().Request(m.Reply(), []byte(word), time.Minute))
	}
	refused := 0
	for _, m := range fetch(n) {
		switch some := d.IntN(30) == 0; {
		case some && habit == "holds some":
		case some && habit == "refuses some":
			answer(m, "-NAK")
			refused++
		default:
			answer(m, "+ACK")
		}
	}
	if maxDeliver == 2 {
		for _, m := range fetch(refused) {
			answer(m, "-NAK")
		}
	}
	if refused > 0 && maxDeliver > 0 { // the server gives up on them when it is asked for more
		batch, err := consumer.FetchNoWait(1)
		d.must(batch, err)
		for range batch.Messages() {
		}
	}
}

// tryDeliverySubject aims a load at the subject of each push consumer.
func (d *drawing) tryDeliverySubject(c workload.Case, fullRights bool) {
	for _, consumer := range d.pushing {
		_, err := d.front.try(c, checkedAsBench(loadOf(consumer.CachedInfo().Config.DeliverSubject, int64(c.Batch))))
		if systemtest.WantUsageError(d.T, err, "", ""); fullRights {
			systemtest.WantUsageError(d.T, err, "its consumer pushing delivers to", "leave out --stream")
		}
		info, err := consumer.Info(d.Context())
		if d.must(info, err); info.Delivered.Consumer > 0 {
			d.Errorf("%d messages of stream %s were consumed", info.Delivered.Consumer, info.Stream)
		}
	}
}

// limit gives a stream a limit that it has reached, or is near.
func (d *drawing) limit(s *drawnStream) {
	info := s.CachedInfo()
	s.free = oneOf[int64](d, 0, 30, 100, 400)
	switch oneOf(d, "messages", "messages", "bytes", "bytes", "bytes", "subject") {
	case "messages":
		info.Config.MaxMsgs = int64(info.State.Msgs) + s.free
	case "bytes":
		info.Config.MaxBytes = int64(info.State.Bytes) + s.free*s.cost
	default:
		info.Config.MaxMsgsPerSubject = int64(info.State.Msgs) + s.free // the other subjects must keep theirs
		for _, m := range s.messages {
			if !strings.HasSuffix(m.Subject, ".in") {
				s.free++
			}
		}
	}
	d.must(d.js.UpdateStream(d.Context(), info.Config))
	d.limited = s
}

// loadSize returns a number of messages, most often near to what would push out the first one, and whether the load must run.
func (d *drawing) loadSize() (total int64, mustRun bool) {
	const least = 10
	if free := d.limited.free; free >= 2*least && d.IntN(3) == 0 {
		return free / 2, true
	}
	return max(least, int64(float64(d.limited.free)*oneOf(d, 0.8, 0.95, 1.05, 1.3, 2, 4))), false
}
