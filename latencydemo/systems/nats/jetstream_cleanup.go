package nats

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// newConsumerName returns a name that no consumer has, and by which removeOwn knows it as the trial's.
func newConsumerName(s *driver.Server) string { return clients.TrialPrefix(s) + rand.Text()[:12] }

// groupConsumerName is like newConsumerName for the consumer that the members of a group share.
func groupConsumerName(s *driver.Server, stream, group int) string {
	return fmt.Sprintf("%s%d-%d", clients.TrialPrefix(s), stream, group)
}

const (
	kindStream   driver.ObjectKind = "stream" // goes with its messages and consumers
	kindConsumer driver.ObjectKind = "consumer"
	// kindConsumers stands for all whose names begin alike. The library names those with which it replaces others.
	kindConsumers driver.ObjectKind = "consumers"
)

// consumersOn stands for the trial's consumers on a stream of the user's.
func consumersOn(s *driver.Server, stream string) driver.Object {
	return driver.Object{Kind: kindConsumers, Name: clients.TrialPrefix(s) + "*", Within: stream}
}

// Remove implements driver.Remover.
func (jetStream) Remove(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	if err := chooseReplyPrefix(ctx, t, s); err != nil {
		return err
	}
	return removeOwn(ctx, t, s)
}

// removeOwn deletes the objects of s.Own.
func removeOwn(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	if len(s.Own().All()) == 0 {
		return nil
	}
	return askJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) error {
		each := func(kind driver.ObjectKind, atOnce int, remove func(driver.Object) error) error {
			return clients.RemoveEach(ctx, s, kind, atOnce, func(o driver.Object) error { return unlessGone(remove(o)) })
		}
		signs := &signsOfUse{trial: t, server: s}
		defer signs.close()
		return cmp.Or(
			each(kindStream, 1, func(o driver.Object) error { return removeStream(ctx, js, signs, o) }),
			each(kindConsumers, 1, func(o driver.Object) error { return listConsumers(ctx, js, o, s.Own()) }),
			each(kindConsumer, clients.ChecksAtOnce, func(o driver.Object) error { return js.DeleteConsumer(ctx, o.Within, o.Name) }))
	})
}

// removeStream deletes a stream unless it has to stay. Then it lists the trial's consumers on it instead.
func removeStream(ctx context.Context, js jetstream.JetStream, signs *signsOfUse, o driver.Object) error {
	own, stays := signs.server.Own(), true
	err := own.Delete(o, func() (driver.Sighting, error) { return signs.look(ctx, o) }, func() error {
		stays = false
		return js.DeleteStream(ctx, o.Name)
	})
	if err == nil && stays {
		own.Add(consumersOn(signs.server, o.Name))
	}
	return err
}

// unlessGone returns the error of a deletion, or nil if there was nothing to delete.
func unlessGone(err error) error {
	if errors.Is(err, jetstream.ErrStreamNotFound) || errors.Is(err, jetstream.ErrConsumerNotFound) {
		return nil
	}
	return err
}

// listConsumers adds to own the consumers that a result of consumersOn stands for.
func listConsumers(ctx context.Context, js jetstream.JetStream, all driver.Object, own *driver.Objects) error {
	stream, err := js.Stream(ctx, all.Within)
	if err != nil {
		return err
	}
	list := stream.ConsumerNames(ctx)
	for name := range list.Name() {
		if strings.HasPrefix(name, strings.TrimSuffix(all.Name, "*")) {
			own.Add(driver.Object{Kind: kindConsumer, Name: name, Within: all.Within})
		}
	}
	return list.Err()
}

// streamMark is the description of the streams that a trial creates, and their identity. Unlike the time of creation, it is known
// before the request. It also keeps the server from confirming the creation of an equal stream that somebody else has just made.
func streamMark(s *driver.Server) string { return "created by latencydemo for the run " + s.TrialID }

// signsOfUse finds out whether others use the streams that are about to be deleted.
type signsOfUse struct {
	trial   *driver.Trial
	server  *driver.Server
	inquiry *inquiry // nil until it is needed, as is the next
	wirings []wiring
}

func (u *signsOfUse) close() {
	if u.inquiry != nil {
		u.inquiry.conn.Close()
	}
}

func (u *signsOfUse) look(ctx context.Context, o driver.Object) (seen driver.Sighting, err error) {
	if u.inquiry == nil {
		if u.inquiry, err = dialInquiry(ctx, u.trial, u.server); err != nil {
			return seen, err
		}
	}
	info, err := u.inquiry.streamInfo(ctx, o.Name, "")
	seen.Identity = info.Config.Description
	signs := []func(context.Context, *jetstream.StreamInfo) (string, error){u.consumer}
	if o.Named && o.Identity != "" && seen.Identity == o.Identity {
		signs = append(signs, u.copier, u.message)
	}
	for _, find := range signs {
		if err == nil && seen.UsedBy == "" {
			seen.UsedBy, err = find(ctx, info)
		}
	}
	switch {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		seen.Gone = true
	case denied(err):
		seen.Unasked = "the user may not list its consumers or read it"
	case err != nil && !o.Named && ctx.Err() == nil: // a stream without a leader does not answer, but can be deleted
		seen.Unasked = "it does not answer"
	default:
		return seen, err
	}
	return seen, nil
}

func (u *signsOfUse) consumer(ctx context.Context, info *jetstream.StreamInfo) (string, error) {
	if info.State.Consumers == 0 {
		return "", nil
	}
	names, err := askList[string](ctx, u.inquiry, "CONSUMER.NAMES."+info.Config.Name, question{})
	ours := clients.TrialPrefix(u.server)
	if strings.HasPrefix(info.Config.Name, ownPrefix) { // an older release has not noted the id of its run
		ours = ownPrefix
	}
	for _, name := range names {
		if !strings.HasPrefix(name, ours) {
			return "the consumer " + name, nil
		}
	}
	return "", err
}

// copier does without the right to list the streams: if the stream has only messages of the run, a copy of it loses nothing.
func (u *signsOfUse) copier(ctx context.Context, info *jetstream.StreamInfo) (_ string, err error) {
	if u.wirings == nil {
		if u.wirings, err = u.inquiry.wirings(ctx); err != nil && !denied(err) {
			return "", err
		}
	}
	for _, other := range u.wirings {
		if len(other.takes(info.Config.Name)) > 0 {
			return "a copy in the stream " + other.Config.Name, nil
		}
	}
	return "", nil
}

func (u *signsOfUse) message(ctx context.Context, info *jetstream.StreamInfo) (sign string, err error) {
	if info.State.Msgs == 0 {
		return "", nil
	}
	err = u.inquiry.scan(ctx, info.Config.Name, jetstream.ConsumerConfig{OptStartSeq: 1}, func(m *nats.Msg, _ uint64) bool {
		if !u.server.Wrote(m.Data) {
			sign = "messages of others"
		}
		return sign == ""
	})
	return sign, err
}
