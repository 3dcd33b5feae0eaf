package jetstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// chooseReplyPrefix moves the inboxes below a stream that the user has named, if the user may not read the usual ones. These are
// the first choice, because a user may have them and only the very subject of the stream.
func chooseReplyPrefix(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	if !s.StreamsNamed {
		return nil
	}
	err := natsserver.Ask(ctx, t, s, func(ctx context.Context, conn *nats.Conn) error {
		if _, err := conn.SubscribeSync(conn.NewInbox()); err != nil {
			return err
		}
		return errors.Join(natsserver.RequestTimeout(s).Within(ctx, conn.FlushWithContext), conn.LastError()) // a denial precedes the PONG
	})
	if !errors.Is(err, nats.ErrPermissionViolation) {
		return err
	}
	s.ReplyPrefix = s.Streams[0] + ".inbox." + s.TrialID
	hint, asking := fmt.Sprintf("allow the user to subscribe to %s>", nats.InboxPrefix), driver.Look{}
	asking.DoubtUnless("a stream stores the replies to "+s.ReplyPrefix+".>", "the answer to that question would go there too", hint)
	if err := s.Admit(asking); err != nil {
		return err
	}
	var storing string
	err = natsserver.AskJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) (err error) {
		storing, err = js.StreamNameBySubject(ctx, s.ReplyPrefix+".>")
		return err
	})
	switch {
	case err == nil:
		return &driver.HintError{Err: fmt.Errorf("stream %s would store the replies to %s.>", storing, s.ReplyPrefix), Hint: hint}
	case errors.Is(err, nats.ErrPermissionViolation):
		return &driver.HintError{Err: err, Hint: fmt.Sprintf("%s or %s.>, and to publish to $JS.API.>", hint, s.Streams[0])}
	}
	return nil // the requests that follow explain any other error
}
