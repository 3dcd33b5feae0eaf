package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
)

// ReadsExactly implements driver.ExactReader.
func (jetStream) ReadsExactly() {}

// ReadBack reads the subject with an ordered consumer, which changes nothing in the stream.
func (jetStream) ReadBack(ctx context.Context, t *driver.Trial, s *driver.Server, r driver.Reading) error {
	subject := s.Streams[r.Stream]
	err := askJetStream(ctx, s, func(ctx context.Context, js jetstream.JetStream) error {
		stream, err := awaitStream(ctx, js, subject)
		if stream == nil {
			return err
		}
		info := stream.CachedInfo()
		if info.Config.Retention == jetstream.InterestPolicy {
			return fmt.Errorf("%w: the stream has deleted the messages with their consumers", driver.ErrUnknown)
		}
		if info.Cluster != nil && len(info.Cluster.Replicas) > 0 && info.Cluster.Leader == "" { // a replica has answered
			return fmt.Errorf("stream %s has no leader", info.Config.Name)
		}
		info.Config.AllowDirect = false // then the library asks the leader, and no replica that may lag
		last, err := stream.GetLastMsgForSubject(ctx, subject)
		first := uint64(1)
		if r.From != nil {
			first = uint64(r.From[0])
		}
		var purged error
		if discards := streamsDiscard(t); discards && t.Case.Alone() { // no subscriber has counted what the limits took
			purged = fmt.Errorf("%w: the limits of stream %s delete old messages", driver.ErrUnknown, info.Config.Name)
		} else if info.State.FirstSeq > first && !discards {
			purged = fmt.Errorf("%w: somebody has deleted the start of stream %s", driver.ErrUnknown, info.Config.Name)
		}
		if errors.Is(err, jetstream.ErrMsgNotFound) || err == nil && last.Sequence < first {
			return purged
		} else if err != nil {
			return err
		}
		consumer, err := stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{
			FilterSubjects: []string{subject}, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: first,
		})
		if err != nil {
			return err
		}
		err = readUpTo(ctx, consumer, last.Sequence, prefetch(&t.Case), r.Found)
		if own := consumer.CachedInfo(); own != nil {
			_ = stream.DeleteConsumer(ctx, own.Name) // if that fails, the server deletes it after 5 minutes
		}
		return cmp.Or(err, purged)
	})
	if errors.Is(err, nats.ErrPermissionViolation) {
		return fmt.Errorf("%w: %w", driver.ErrUnknown, err)
	}
	return err
}

// awaitStream is streamStoring, but returns nil for a stream that is gone. A node of a cluster that has just started may not
// know a stream yet.
func awaitStream(ctx context.Context, js jetstream.JetStream, subject string) (jetstream.Stream, error) {
	const metadataLag = 3 * time.Second
	for began := time.Now(); ; {
		stream, err := streamStoring(ctx, js, subject)
		if !errors.Is(err, jetstream.ErrStreamNotFound) {
			return stream, err
		}
		if js.Conn().ConnectedClusterName() == "" || time.Since(began) > metadataLag {
			return nil, nil
		}
		select {
		case <-time.After(metadataLag / 10):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// readUpTo passes messages to found until it has passed the one with the stream sequence last.
func readUpTo(ctx context.Context, consumer jetstream.Consumer, last uint64, prefetch int, found func(int, []byte)) error {
	messages, err := consumer.Messages(jetstream.PullMaxMessages(prefetch))
	if err != nil {
		return err
	}
	defer messages.Stop()
	defer context.AfterFunc(ctx, messages.Stop)()
	for {
		m, err := messages.Next()
		if err != nil {
			return errors.Join(ctx.Err(), err)
		}
		found(driver.AllGroups, m.Data())
		if at, err := m.Metadata(); err != nil || at.Sequence.Stream >= last {
			return err
		}
	}
}
