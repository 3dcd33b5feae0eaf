package core

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/nats/internal/natsserver"
	"felix/latencydemo/systems/nats/internal/survey"
)

// Prepare changes to subjects of the trial's own on a server in use, if the user has named none and may use them. It also does if a
// JetStream stream of the user would store the default ones, or a consumer delivers to them.
func (Driver) Prepare(
	ctx context.Context, t *driver.Trial, s *driver.Server,
) ([]string, func(context.Context) error, error) {
	if err := natsserver.CheckSubjects(s.Streams); err != nil {
		return nil, nil, err
	}
	if own := natsserver.OwnNames(len(s.Streams)); t.InUse && !s.StreamsNamed && survey.MayUse(ctx, t, s, own[0]) {
		return own, nil, nil
	}
	stream, _, err := storingStream(ctx, t, s)
	if err != nil {
		return nil, nil, err
	}
	if stream != "" && !s.StreamsNamed {
		return natsserver.OwnNames(len(s.Streams)), nil, nil
	}
	if _, err := survey.CheckDeliveries(ctx, t, s); err == nil || s.StreamsNamed {
		return s.Streams, nil, err
	}
	return natsserver.OwnNames(len(s.Streams)), nil, nil
}

// Inspect refuses to publish into a JetStream stream of the user, unless the user has chosen the subject.
func (Driver) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (facts driver.Facts, err error) {
	err = natsserver.Ask(ctx, t, s, func(ctx context.Context, conn *nats.Conn) error {
		facts, _, err = natsserver.Facts(ctx, t, s, conn)
		return err
	})
	if err != nil {
		return facts, err
	}
	facts.Client = socket.ClientName(natsserver.Library, "questions")
	if s.StreamsNamed && !t.Subscribes() {
		if hidden, err := survey.CheckDeliveries(ctx, t, s); err != nil || hidden.Doubts != nil {
			facts.NoListening = "a consumer that the user may not list could deliver to that subject"
		}
	}
	stream, subject, err := storingStream(ctx, t, s)
	if stream != "" {
		stored := fmt.Sprintf("the JetStream stream %s stores what is published to %s", stream, subject)
		if !s.StreamsNamed {
			return facts, &driver.HintError{Err: errors.New(stored), Hint: "choose a subject with --stream"}
		}
		if facts.Warnings = append(facts.Warnings, stored); workload.Has(&t.Case, workload.PublishingSubscribers) {
			_, err = checkStoredRequests(ctx, t, s, stream)
		}
	}
	return facts, err
}

// storingStream returns a JetStream stream that stores one of the trial's subjects, and that subject. Both are "" if
// there is no such stream, or if the server does not tell. An error means that it has not let the client in.
func storingStream(ctx context.Context, t *driver.Trial, s *driver.Server) (stream, subject string, err error) {
	if !t.UsersServer {
		return "", "", nil
	}
	storing := make([]string, len(s.Streams)) // by subject
	err = natsserver.AskJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) error {
		// A user of core NATS need not have access to JetStream, so an error only means that the answer is unknown.
		checking, cancel := context.WithTimeout(ctx, clients.ConnectTimeout)
		defer cancel()
		if answers := natsserver.CheckJetStreamAnswers(checking, js.Conn()) == nil; !answers {
			return nil
		}
		_ = clients.ForEach(ctx, len(s.Streams), clients.ChecksAtOnce, func(ctx context.Context, i int) (err error) {
			// A cluster without a leader never answers. That fails no run, so --idle-timeout does not prolong the wait.
			ctx, cancel := context.WithTimeout(ctx, clients.ConnectTimeout)
			defer cancel()
			if storing[i], err = js.StreamNameBySubject(ctx, natsserver.FilterOf(t, s.Streams[i])); errors.Is(err, jetstream.ErrStreamNotFound) {
				return nil
			}
			return err
		})
		return nil
	})
	if i := slices.IndexFunc(storing, func(name string) bool { return name != "" }); i >= 0 {
		return storing[i], natsserver.FilterOf(t, s.Streams[i]), nil
	}
	return "", "", err
}

// Survey implements driver.Surveyor.
func (Driver) Survey(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	return survey.OfCore(ctx, t, s)
}

// Sources implements driver.SelfReporter.
func (Driver) Sources(t *driver.Trial, nodes []*driver.Server, admins []*url.URL) []driver.Source {
	return natsserver.Sources(t, nodes[0], admins)
}
