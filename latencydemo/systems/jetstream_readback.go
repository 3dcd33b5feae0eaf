package systems

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
)

// ReadBack reads the subject with an ordered consumer, which changes nothing in the stream.
func (jetStream) ReadBack(ctx context.Context, t *driver.Trial, s *driver.Server, r driver.Reading) error {
	subject := s.Streams[r.Stream]
	err := askJetStream(ctx, s, func(ctx context.Context, js jetstream.JetStream) error {
		stream, err := streamStoring(ctx, js, subject)
		if errors.Is(err, jetstream.ErrStreamNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		info := stream.CachedInfo()
		if info.Config.Retention == jetstream.InterestPolicy {
			return fmt.Errorf("%w: the stream has deleted the messages with their consumers", driver.ErrUnknown)
		}
		info.Config.AllowDirect = false // then the library asks the leader, and no replica that may lag
		last, err := stream.GetLastMsgForSubject(ctx, subject)
		first := uint64(1)
		if r.From != nil {
			first = uint64(r.From[0])
		}
		if errors.Is(err, jetstream.ErrMsgNotFound) || err == nil && last.Sequence < first {
			return nil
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
		return err
	})
	if errors.Is(err, nats.ErrPermissionViolation) {
		return fmt.Errorf("%w: %w", driver.ErrUnknown, err)
	}
	return err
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
