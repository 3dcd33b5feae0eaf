package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// ReadsExactly implements driver.ExactReader.
func (Driver) ReadsExactly() {}

// ReadBack reads the subject with an ordered consumer, which changes nothing in the stream.
func (Driver) ReadBack(ctx context.Context, t *driver.Trial, s *driver.Server, r driver.Reading) error {
	subject := natsserver.FilterOf(t, s.Streams[r.Stream])
	err := natsserver.Ask(ctx, t, s, func(ctx context.Context, conn *nats.Conn) error {
		const attempts = 6 // that fit into the time of a final read: a cluster without a leader never answers
		js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(natsserver.RequestTimeout(s).After/attempts))
		if err != nil {
			return err
		}
		stream, err := awaitStream(ctx, js, t, s.Streams[r.Stream])
		if stream == nil {
			return err
		}
		info := stream.CachedInfo()
		switch {
		case info.Config.Retention != jetstream.LimitsPolicy:
			return fmt.Errorf("%w: the stream has deleted the messages with their consumers", driver.ErrUnknown)
		case info.Config.SubjectTransform != nil && t.End == driver.NearEnd:
			return fmt.Errorf("%w: the stream keeps the messages under other subjects", driver.ErrUnknown)
		}
		if info.Cluster != nil && len(info.Cluster.Replicas) > 0 && info.Cluster.Leader == "" { // a replica has answered
			return fmt.Errorf("stream %s has no leader", info.Config.Name)
		}
		info.Config.AllowDirect = false // then the library asks the leader, and no replica that may lag
		first := uint64(1)
		if r.From != nil {
			first = uint64(r.From[0])
		}
		if err := readSubject(ctx, t, s, stream, first, r); err != nil {
			return err
		}
		trim, err := trimOf(ctx, stream, subject, first, &t.Case) // only now, since limits act during the read
		if err != nil {
			return err
		}
		return clients.ReportTrim(r, "stream "+info.Config.Name, trim)
	})
	if errors.Is(err, nats.ErrPermissionViolation) {
		return fmt.Errorf("%w: %w", driver.ErrUnknown, err)
	}
	return err
}

// Owed implements driver.Debtor.
func (Driver) Owed(ctx context.Context, t *driver.Trial, s *driver.Server, index int) (lag driver.Debt, err error) {
	filter, first := natsserver.FilterOf(t, s.Streams[index]), uint64(t.Facts.Ends[index][0])
	err = natsserver.AskJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) error {
		stream, err := streamStoring(ctx, js, t, s.Streams[index])
		if err != nil {
			return err
		}
		if stream.CachedInfo().Config.SubjectTransform != nil {
			filter = natsserver.AnyTokens
		}
		from := stream.CachedInfo().State.LastSeq + 1
		consumers := stream.ListConsumers(ctx)
		for c := range consumers.Info() {
			waiting, oldest := lagOf(c, filter)
			if waiting == 0 || c.Delivered.Stream < first {
				continue
			}
			lag.Messages += int64(waiting)
			if from = min(from, oldest); c.NumAckPending > 0 {
				lag.Redelivery = max(lag.Redelivery, c.Config.AckWait)
			}
		}
		lag.From = []int64{int64(max(first, from))}
		return consumers.Err()
	})
	return lag, err
}

// lagOf returns how many messages wait for a consumer of others that reads some of filter, and the first sequence that it may yet get.
func lagOf(c *jetstream.ConsumerInfo, filter string) (waiting, from uint64) {
	filters := c.Config.FilterSubjects
	if len(filters) == 0 {
		filters = []string{cmp.Or(c.Config.FilterSubject, natsserver.AnyTokens)}
	}
	overlaps := func(own string) bool { return natsserver.Overlap(own, filter) != "" }
	switch {
	case strings.HasPrefix(c.Name, natsserver.OwnPrefix) || !slices.ContainsFunc(filters, overlaps):
		return 0, 0
	case c.NumAckPending > 0:
		return c.NumPending + uint64(c.NumAckPending), c.AckFloor.Stream + 1
	}
	return c.NumPending, c.Delivered.Stream + 1
}

// awaitStream is streamStoring, but returns nil for a stream that is gone. A node of a cluster that has just started may not
// know a stream yet.
func awaitStream(ctx context.Context, js jetstream.JetStream, t *driver.Trial, subject string) (jetstream.Stream, error) {
	const metadataLag = 3 * time.Second
	for began := time.Now(); ; {
		stream, err := streamStoring(ctx, js, t, subject)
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

// readSubject passes on the messages of r.Stream, from the stream sequence first to the one that is the last at the moment.
func readSubject(ctx context.Context, t *driver.Trial, s *driver.Server, stream jetstream.Stream, first uint64, r driver.Reading) error {
	subject := natsserver.FilterOf(t, s.Streams[r.Stream])
	last, err := stream.GetLastMsgForSubject(ctx, subject)
	if errors.Is(err, jetstream.ErrMsgNotFound) || err == nil && last.Sequence < first {
		return nil
	} else if err != nil {
		return err
	}
	lasting, cancel := clients.UntilAnswered(ctx)
	defer cancel()
	consumer, err := stream.OrderedConsumer(lasting, jetstream.OrderedConsumerConfig{
		NamePrefix:     natsserver.NewConsumerName(s),
		FilterSubjects: []string{subject}, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: first,
		InactiveThreshold: within(keptIdle, limitsOf(t).inactive),
	})
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	defer func() {
		if own := consumer.CachedInfo(); own != nil {
			_ = stream.DeleteConsumer(lasting, own.Name) // removeOwn tries again, and reports a failure
		}
	}()
	messages, err := consumer.Messages(jetstream.PullMaxMessages(prefetch(t)))
	if err != nil {
		return err
	}
	defer messages.Stop()
	defer context.AfterFunc(ctx, messages.Stop)()
	spread := natsserver.SpreadOf(t)
	return readUpTo(ctx, stream, messages, last.Sequence, func(m jetstream.Msg, position uint64) {
		clients.FoundInLog(r, 0, int64(position), addressed(spread, m, s.Streams[r.Stream]))
	})
}

// readUpTo passes messages on until it has passed the one with the stream sequence last, or that has expired.
func readUpTo(
	ctx context.Context, stream jetstream.Stream, messages jetstream.MessagesContext, last uint64, found func(jetstream.Msg, uint64),
) error {
	for {
		m, err := messages.Next(jetstream.NextMaxWait(time.Second))
		if errors.Is(err, nats.ErrTimeout) {
			if info, err := stream.Info(ctx); err != nil || info.State.FirstSeq > last {
				return err
			}
			continue
		}
		if err != nil {
			return errors.Join(ctx.Err(), err)
		}
		at, err := m.Metadata()
		if err != nil {
			return err
		}
		found(m, at.Sequence.Stream)
		if at.Sequence.Stream >= last {
			return nil
		}
	}
}

// trimOf tells how much of a subject is gone from the stream sequence first on, and whether the stream is at one of its limits.
func trimOf(ctx context.Context, stream jetstream.Stream, subject string, first uint64, load *driver.Case) (driver.Trim, error) {
	var counts []jetstream.StreamInfoOpt
	if load.Subjects == 0 { // otherwise the benchmark counts the messages of each subject
		counts = append(counts, jetstream.WithSubjectFilter(subject))
	}
	info, err := stream.Info(ctx, counts...)
	if err != nil {
		return driver.Trim{}, err
	}
	const recordOverhead = 64 // more than a store adds to subject and payload
	c, state := &info.Config, &info.State
	atLimit := c.MaxMsgs > 0 && int64(state.Msgs) >= c.MaxMsgs ||
		c.MaxBytes > 0 && int64(state.Bytes)+int64(load.LargestMessage()+len(subject)+recordOverhead) > c.MaxBytes
	trim := driver.Trim{
		From: int64(first), Start: int64(state.FirstSeq), End: int64(state.LastSeq + 1),
		Full: atLimit && c.Discard == jetstream.DiscardOld, MaxAge: c.MaxAge,
	}
	if load.Subjects > 0 {
		if anyGone := trim.Start > trim.From || state.NumDeleted > 0; anyGone && !c.DiscardNewPerSubject {
			trim.PerSubject = max(0, c.MaxMsgsPerSubject)
		}
		return trim, nil
	}
	held := int64(state.Subjects[subject])
	if c.MaxMsgsPerSubject <= 0 || c.DiscardNewPerSubject || held == 0 || held < c.MaxMsgsPerSubject && trim.Start > trim.From {
		return trim, nil
	}
	// The limit of a subject leaves the start of the stream to the older messages of other subjects.
	stream.CachedInfo().Config.AllowDirect = false // as in ReadBack
	oldest, err := stream.GetMsg(ctx, state.FirstSeq, jetstream.WithGetMsgSubject(subject))
	if err != nil {
		return trim, err
	}
	trim.Start, trim.Full = int64(oldest.Sequence), held >= c.MaxMsgsPerSubject
	return trim, nil
}
