package nats

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
)

var errNoLeader = errors.New("JetStream has elected no leader")

// WaitForCluster waits for a leader that knows enough nodes for the replicas. Only the system account may ask for those, so it
// tries an empty stream.
func (jetStream) WaitForCluster(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	const interval = 50 * time.Millisecond
	const unavailable, noPeers jetstream.ErrorCode = 10008, 10005
	probe, err := newStreamConfig(t)
	if err != nil {
		return nil
	}
	probe.Name = ownNames(1)[0]
	for missing := errNoLeader; ; {
		var tried error
		_ = askJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) error { // Prepare connects in the same way
			if js.Conn().ConnectedClusterName() != "" {
				if tried = tryCluster(ctx, js, probe); tried != nil {
					tried = causeOf(ctx, tried)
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
	if _, err := js.CreateStream(ctx, probe); err != nil {
		return err
	}
	return js.DeleteStream(ctx, probe.Name)
}
