// Package survey finds out what others keep in JetStream, and how much headroom is left before a load harms that. Core NATS needs
// it too, because a stream may store its subjects.
package survey

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// survey implements driver.Survey for the streams that store the load, and for the stores that hold those.
type survey struct {
	trial    *driver.Trial
	server   *driver.Server
	core     bool // the subscribers read no stream
	anyNode  clients.AnyNode
	inquiry  *inquiry // nil after an error
	streams  []*loadedStream
	stores   stores
	always   driver.Look    // the doubts that hold for the whole run, and the streams whose limits the server does not tell
	unlisted error          // why there may be further copies, or nil
	filled   clients.Filled // of the stores

	// subscribed reports whether somebody else subscribes now. It is nil unless nobody did at first, and the server can be asked again.
	subscribed func(context.Context) (bool, error)
}

// OfJetStream surveys the streams of a load on JetStream.
func OfJetStream(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	v := newSurvey(t, s)
	if err := v.asking(ctx, v.findStreams); err != nil {
		return v, err
	}
	if s.StreamsNamed && slices.ContainsFunc(v.streams, func(l *loadedStream) bool { return l.own }) {
		if err := v.checkDeliveries(ctx, s.Streams); err != nil { // for its doubt, as in OfCore
			return v, err
		}
	}
	if err := v.asking(ctx, v.findOwners); err != nil {
		return v, err
	}
	v.findSubscribers(ctx)
	return v, nil
}

// OfCore surveys a load on core NATS. If Prepare could ask, only a subject which the user has named leads into a stream.
func OfCore(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	v := newSurvey(t, s)
	v.core = true
	find, patience := v.findStreams, clients.ConnectTimeout // a cluster without a leader never answers
	if !s.StreamsNamed {
		find, patience = v.tryAsking, patience/2
	}
	briefly, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := v.asking(briefly, func(ctx context.Context) error {
		if err := v.checkAnswers(ctx); err != nil {
			return err
		}
		if err := find(ctx); err != nil || !s.StreamsNamed {
			return err
		}
		return v.checkDeliveries(ctx, s.Streams) // for its doubt: Prepare has refused what it finds
	})
	if err != nil && !lacksJetStream(err) { // to ask for subscribers takes a message, which such a stream would store
		v.streams = nil
		v.always.DoubtUnless("a stream stores "+s.Streams[0]+" and overflows, a consumer delivers to it, or a slow subscriber is cut off",
			phrase.Either(denied(err), "the user may not ask JetStream", "JetStream does not answer"), remedyFor(err))
	} else {
		v.findSubscribers(briefly)
	}
	if len(v.streams) == 0 {
		v.Close()
		return v, nil
	}
	return v, v.asking(ctx, v.findOwners)
}

func lacksJetStream(err error) bool {
	return errors.Is(err, nats.ErrNoResponders) || errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount) ||
		errors.Is(err, jetstream.ErrJetStreamNotEnabled)
}

// checkAnswers is natsserver.CheckJetStreamAnswers for a user who may lack the right.
func (v *survey) checkAnswers(ctx context.Context) error {
	return v.inquiry.with(ctx, natsserver.ListStreamNames, func(ctx context.Context, _ string) error {
		return natsserver.CheckJetStreamAnswers(ctx, v.inquiry.conn)
	})
}

// tryAsking repeats the question of Prepare, which goes on without an answer.
func (v *survey) tryAsking(ctx context.Context) error {
	_, err := askList[string](ctx, v.inquiry, natsserver.ListStreamNames, question{Subject: natsserver.FilterOf(v.trial, v.server.Streams[0])})
	return err
}

func newSurvey(t *driver.Trial, s *driver.Server) *survey {
	return &survey{trial: t, server: s, stores: stores{probed: map[jetstream.StorageType]driver.Told[int64]{}}}
}

// refuse notes a stream into which no load can be shown to fit.
func (v *survey) refuse(name, because, right string) {
	hint := clients.WayOut(v.trial) + "; or let the user publish to " + jetstream.DefaultAPIPrefix + right
	v.always.Rooms = append(v.always.Rooms, driver.Room{Name: name, WhenFull: driver.DropsOld, Unknown: because, Hint: hint})
}

// remedyFor returns what settles a doubt after a question to JetStream has failed.
func remedyFor(err error) string {
	return phrase.Either(denied(err), askingRights, "try again when JetStream answers")
}

const askingRights = "let the user subscribe to _INBOX.>, and publish to INFO, STREAM.NAMES, STREAM.LIST, STREAM.INFO.*, " +
	"STREAM.MSG.GET.* and CONSUMER.LIST.* below $JS.API"

// asking calls do with v.inquiry connected.
func (v *survey) asking(ctx context.Context, do func(context.Context) error) (err error) {
	if v.inquiry == nil {
		err = v.anyNode.Dial(ctx, v.server, func(node *driver.Server) (err error) {
			v.inquiry, err = dialInquiry(ctx, v.trial, node)
			return err
		})
		if err != nil {
			return err
		}
	}
	if err = do(ctx); err != nil {
		v.Close()
	}
	return err
}

func (v *survey) Close() {
	if v.inquiry != nil {
		v.inquiry.conn.Close()
		v.inquiry = nil
	}
}

// addedOnAPath is left for the subject and the headers of a message at a far end that is read whole. They are up to the middle of the path.
const addedOnAPath = 200

// findStreams finds the streams that store the subjects of the trial, and all that get the messages from those.
func (v *survey) findStreams(ctx context.Context) error {
	c, subjects := &v.trial.Case, v.server.Streams
	storing, undescribed := make([][]*jetstream.StreamInfo, len(subjects)), make([][]string, len(subjects))
	err := clients.ForEach(ctx, len(subjects), clients.ChecksAtOnce, func(ctx context.Context, i int) (err error) {
		storing[i], undescribed[i], err = v.streamsStoring(ctx, subjects[i])
		return err
	})
	if err != nil {
		return err
	}
	for _, name := range phrase.Distinct(slices.Concat(undescribed...)) {
		v.refuse("stream "+name, "the user may not ask for its limits", "STREAM.INFO."+name)
	}
	var all []wiring
	if v.server.StreamsNamed && len(slices.Concat(storing...)) > 0 {
		if all, v.unlisted = v.inquiry.wirings(ctx); v.unlisted != nil && !isUnlisted(v.unlisted) {
			return v.unlisted
		}
	}
	for i, subject := range subjects {
		r := route{index: i, share: 1 / float64(c.AllStreams()), filter: natsserver.FilterOf(v.trial, subject)}
		r.subjectBytes = len(r.filter) + len(strconv.Itoa(c.Subjects)) - len(natsserver.AnyToken)
		if isInbox := i >= c.AllStreams(); isInbox {
			r.share = float64(c.Fanout) / float64(len(subjects)-c.AllStreams())
		}
		if _, r.vague = natsserver.WholeStream(subject); r.vague {
			r.headerBytes = addedOnAPath
		}
		for _, info := range storing[i] {
			if err := v.follow(ctx, info, r, all, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// findOwners follows findStreams. It may take long.
func (v *survey) findOwners(ctx context.Context) error {
	for _, l := range v.streams {
		if err := l.begin(ctx, v.inquiry); err != nil {
			return err
		}
		if l.own || v.unlisted == nil {
			continue
		}
		copied, why := owners{filter: natsserver.AnyTokens}, whyUnlisted("the streams", v.unlisted)
		if err := copied.begin(ctx, v.inquiry, l); err != nil {
			return err
		} else if copied.others {
			v.refuse("a copy of stream "+l.first.Config.Name, why, "STREAM.LIST")
		}
		v.always.DoubtUnless("the load overflows a stream that copies it", why, remedyFor(v.unlisted))
	}
	return nil
}

// streamsStoring returns the streams that store a subject from Prepare. Those of core NATS can have none, or several.
func (v *survey) streamsStoring(ctx context.Context, subject string) (infos []*jetstream.StreamInfo, undescribed []string, err error) {
	name, whole := natsserver.WholeStream(subject)
	names := []string{name}
	if v.server.StreamsNamed && !whole {
		if names, err = askList[string](ctx, v.inquiry, natsserver.ListStreamNames, question{Subject: natsserver.FilterOf(v.trial, subject)}); err != nil {
			return nil, nil, err
		}
	}
	for _, name := range names {
		switch info, err := v.inquiry.streamInfo(ctx, name, ""); {
		case denied(err):
			undescribed = append(undescribed, name)
		case err != nil:
			return nil, nil, err
		default:
			infos = append(infos, info)
		}
	}
	return infos, undescribed, nil
}

// follow notes that a route goes into a stream, and from there into others. passed names those that it has come through.
func (v *survey) follow(ctx context.Context, info *jetstream.StreamInfo, r route, all []wiring, passed []string) error {
	c := &info.Config
	if t := c.SubjectTransform; t != nil {
		if stored := r.transformed(*t); natsserver.Overlap(r.filter, cmp.Or(t.Source, natsserver.AnyTokens)) == r.filter {
			r = stored
		} else if stored.filter != "" { // some subjects stay as they are
			r.filter, r.vague, r.subjectBytes = natsserver.AnyTokens, true, max(r.subjectBytes, stored.subjectBytes)
		}
	}
	l := v.loaded(info)
	if l.read = !v.core && len(passed) == 0; l.read {
		l.hint = clients.WayOut(v.trial, twinOf(c)...)
	} else if len(passed) > 0 {
		l.hint = v.streamNamed(passed[0]).hint
	}
	if !l.own && len(passed) == 0 && v.mayOverrunIngest() {
		v.always.DoubtUnless("the server drops messages of others on their way into stream "+c.Name,
			"no ack keeps the load below max_buffered_msgs and max_buffered_size", "give a lower --rate")
	}
	l.unconfirmed = l.unconfirmed || !l.read || v.trial.Case.Acks == driver.AcksNone
	l.addRoute(r)
	passed = append(passed, c.Name)
	for _, next := range all {
		routes := next.receives(c, r)
		if len(routes) == 0 || slices.Contains(passed, next.Config.Name) {
			continue
		}
		copied, err := v.inquiry.streamInfo(ctx, next.Config.Name, "")
		for _, r := range routes {
			if err == nil {
				err = v.follow(ctx, copied, r, all, passed)
			}
		}
		if name := next.Config.Name; turnedDown(err) {
			v.refuse("stream "+name+", which copies the load,", "the server does not describe it", "STREAM.INFO."+name)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// mayOverrunIngest reports whether more of the load can wait to be stored than a server keeps by default. It then drops what comes,
// and tells nobody how full that queue is.
func (v *survey) mayOverrunIngest() bool {
	const mostMessages, mostBytes = 10_000, 128 << 20 // newer servers take more messages
	c := &v.trial.Case
	waiting := c.PeakRate() // after a second in which the disk is busy
	if c.Load == workload.LoadFlood {
		waiting = math.Inf(1)
	}
	if !v.core && c.Acks != driver.AcksNone {
		window, _ := quantity.ParseCount(v.trial.Set[natsserver.SetMaxUnacked]) // Promise has checked it
		waiting = min(waiting, float64(window)*float64(min(c.Publishers, c.PubConns)))
	}
	waiting /= float64(c.AllStreams())
	return waiting > mostMessages || waiting*float64(c.MessageBytes()) > mostBytes
}

// streamNamed returns an element of v.streams, or nil.
func (v *survey) streamNamed(name string) *loadedStream {
	if i := slices.IndexFunc(v.streams, func(l *loadedStream) bool { return l.first.Config.Name == name }); i >= 0 {
		return v.streams[i]
	}
	return nil
}

// loaded returns the element of v.streams for a stream, which it adds if need be.
func (v *survey) loaded(info *jetstream.StreamInfo) *loadedStream {
	name := info.Config.Name
	if l := v.streamNamed(name); l != nil {
		return l
	}
	l := &loadedStream{trial: v.trial, first: info, info: info, hint: clients.WayOut(v.trial), ways: map[int]int{}}
	l.own, l.owners.filter = v.trial.End == driver.BothEnds && info.Config.Description == StreamMark(v.server), natsserver.AnyTokens
	if !l.own && info.State.Consumers > 0 {
		clients.DoubtExpiry(&v.always, v.trial, "stream "+name, "max_age", info.Config.MaxAge)
	}
	v.streams = append(v.streams, l)
	return l
}

func (v *survey) Look(ctx context.Context) (poll driver.Look, err error) {
	if len(v.streams) == 0 {
		poll.Add(v.always)
		err = v.lookForNewcomers(ctx, &poll)
		return poll, err
	}
	err = v.asking(ctx, func(ctx context.Context) error {
		if poll.Rooms, err = v.pollStores(ctx); err != nil {
			return err
		}
		return clients.ForEach(ctx, len(v.streams), clients.ChecksAtOnce, func(ctx context.Context, i int) error {
			return v.streams[i].poll(ctx, v.inquiry)
		})
	})
	if err != nil {
		return driver.Look{}, err
	}
	for i, room := range poll.Rooms {
		poll.Rooms[i] = v.filled.Note(room)
	}
	poll.Add(v.always)
	for _, l := range v.streams {
		poll.Add(l.seen)
	}
	err = v.lookForNewcomers(ctx, &poll)
	return poll, err
}
