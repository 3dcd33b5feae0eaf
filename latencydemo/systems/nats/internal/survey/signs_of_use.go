package survey

import (
	"context"
	"errors"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// StreamMark is the description of the streams that a trial creates, and their identity. Unlike the time of creation, it is known
// before the request. It also keeps the server from confirming the creation of an equal stream that somebody else has just made.
func StreamMark(s *driver.Server) string { return "created by latencydemo for the run " + s.TrialID }

// SignsOfUse finds out whether others use the streams that are about to be deleted.
type SignsOfUse struct {
	Trial   *driver.Trial
	Server  *driver.Server
	inquiry *inquiry // nil until it is needed, as is the next
	wirings []wiring
}

func (u *SignsOfUse) Close() {
	if u.inquiry != nil {
		u.inquiry.conn.Close()
	}
}

func (u *SignsOfUse) Find(ctx context.Context, o driver.Object) (seen driver.Sighting, err error) {
	if u.inquiry == nil {
		if u.inquiry, err = dialInquiry(ctx, u.Trial, u.Server); err != nil {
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

func (u *SignsOfUse) consumer(ctx context.Context, info *jetstream.StreamInfo) (string, error) {
	if info.State.Consumers == 0 {
		return "", nil
	}
	names, err := askList[string](ctx, u.inquiry, "CONSUMER.NAMES."+info.Config.Name, question{})
	ours := clients.TrialPrefix(u.Server)
	if strings.HasPrefix(info.Config.Name, natsserver.OwnPrefix) { // an older release has not noted the id of its run
		ours = natsserver.OwnPrefix
	}
	for _, name := range names {
		if !strings.HasPrefix(name, ours) {
			return "the consumer " + name, nil
		}
	}
	return "", err
}

// copier does without the right to list the streams: if the stream has only messages of the run, a copy of it loses nothing.
func (u *SignsOfUse) copier(ctx context.Context, info *jetstream.StreamInfo) (_ string, err error) {
	if u.wirings == nil {
		if u.wirings, err = u.inquiry.wirings(ctx); err != nil && !isUnlisted(err) {
			return "", err
		}
	}
	for _, other := range u.wirings {
		if other.copies(info.Config.Name) {
			return "a copy in the stream " + other.Config.Name, nil
		}
	}
	return "", nil
}

func (u *SignsOfUse) message(ctx context.Context, info *jetstream.StreamInfo) (sign string, err error) {
	if info.State.Msgs == 0 {
		return "", nil
	}
	err = u.inquiry.scan(ctx, info.Config.Name, jetstream.ConsumerConfig{OptStartSeq: 1}, func(m *nats.Msg, _ uint64) bool {
		if !u.Server.Wrote(m.Data) {
			sign = "messages of others"
		}
		return sign == ""
	})
	return sign, err
}
