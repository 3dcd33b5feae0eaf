package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

var errNoLeader = errors.New("JetStream has elected no leader")

// The refusals of a cluster that is not complete, from errors.json of nats-server.
const unavailable, noPeers jetstream.ErrorCode = 10008, 10005

// awaitLeader returns an error only if the time ends while the cluster has no leader. During an election the nodes drop requests
// without a word, so it repeats a question that changes nothing. It has its own connection, because the user may lack the right to ask.
func awaitLeader(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	const interval, mostAnswers = 250 * time.Millisecond, 256 // every node may answer
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, natsserver.RequestTimeout(s).After)
		defer cancel()
	}
	err := natsserver.Ask(ctx, t, s, func(ctx context.Context, conn *nats.Conn) error {
		answers := make(chan *nats.Msg, mostAnswers)
		inbox, err := conn.ChanSubscribe(conn.NewInbox(), answers) // one for all questions, so that a slow answer counts too
		for again := time.After(0); err == nil; {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-again:
				again, err = time.After(interval), conn.PublishRequest(jetstream.DefaultAPIPrefix+"INFO", inbox.Subject, nil)
			case m := <-answers:
				var answer struct{ Error jetstream.APIError }
				if leaderless := json.Unmarshal(m.Data, &answer) == nil && answer.Error.ErrorCode == unavailable; !leaderless {
					return nil
				}
			}
		}
		return err
	})
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
		return fmt.Errorf("%w, or does not answer: %w", errNoLeader, err)
	}
	return nil
}

// WaitForCluster waits for a leader that knows enough nodes for the replicas. Only the system account may ask for those, so it
// tries an empty stream.
func (Driver) WaitForCluster(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	const interval = 50 * time.Millisecond
	probe, err := newStreamConfig(t)
	if err != nil {
		return nil
	}
	probe.Name = natsserver.OwnNames(1)[0]
	for missing := errNoLeader; ; {
		var tried error
		_ = natsserver.AskJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) error { // Prepare connects in the same way
			if js.Conn().ConnectedClusterName() != "" {
				if tried = tryCluster(ctx, js, probe); tried != nil {
					tried = natsserver.CauseOf(ctx, tried)
				}
			}
			return nil
		})
		if refusal, ok := errors.AsType[*jetstream.APIError](tried); ok && (refusal.ErrorCode == unavailable || refusal.ErrorCode == noPeers) {
			missing = tried
		} else if ctx.Err() == nil && !errors.Is(tried, context.DeadlineExceeded) {
			return nil
		}
		select {
		case <-ctx.Done():
			return missing
		case <-time.After(interval):
		}
	}
}

func tryCluster(ctx context.Context, js jetstream.JetStream, probe jetstream.StreamConfig) error {
	const patience = 250 * time.Millisecond // during an election nobody answers
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, err := js.AccountInfo(asking); err != nil || probe.Replicas <= 1 {
		return err
	}
	const streamPatience = 5 * time.Second // an answer can get lost while the nodes still replace their routes
	ctx, cancel = context.WithTimeout(ctx, streamPatience)
	defer cancel()
	if _, err := js.CreateStream(ctx, probe); err != nil {
		return err
	}
	return js.DeleteStream(ctx, probe.Name)
}

// isPeerOffline reports whether a stream found no place because the leader has not heard of a node. The code is the same as for a
// lack of room.
func isPeerOffline(err error) bool {
	refusal, ok := errors.AsType[*jetstream.APIError](err)
	return ok && refusal.ErrorCode == noPeers && strings.Contains(refusal.Description, "peer offline")
}

// createStream gives a leader that has just been elected the time to hear of all nodes.
func createStream(ctx context.Context, js jetstream.StreamManager, config jetstream.StreamConfig) error {
	const interval, patience = 100 * time.Millisecond, 3 * time.Second
	for began := time.Now(); ; {
		_, err := js.CreateStream(ctx, config)
		if !isPeerOffline(err) || time.Since(began) >= patience {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(interval):
		}
	}
}
