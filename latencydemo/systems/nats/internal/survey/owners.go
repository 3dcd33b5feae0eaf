package survey

import (
	"context"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// owners finds out whether a stream holds messages of others among some of its subjects. Once it has, that holds for the whole run.
type owners struct {
	filter  string
	others  bool
	unseen  string // why the bench only assumes that, or ""
	cleared uint64 // the last sequence that has been looked at
}

// begin reads what the stream held before the run, up to the first message of others.
func (o *owners) begin(ctx context.Context, q *inquiry, l *loadedStream) (err error) {
	const yes = 1
	o.cleared = l.first.State.LastSeq
	told := q.server.BeforeClients("others in "+l.first.Config.Name+" "+o.filter, func() driver.Told[int64] {
		var found bool
		ctx, cancel := context.WithTimeout(ctx, clients.TimeToRead)
		defer cancel()
		switch found, err = l.search(ctx, q, o.filter, 1); {
		case found:
			return driver.Known[int64](yes)
		case turnedDown(err):
			err = nil
			return driver.Unknown[int64]("the user may not read the stream")
		case err != nil && ctx.Err() != nil:
			err = nil
			return driver.Unknown[int64](clients.TooLongToRead)
		}
		return driver.Known[int64](0)
	})
	held, known := told.Get()
	o.others, o.unseen = held == yes || !known, told.WhyUnknown()
	return err
}

// renew looks at what has come since. To read the load would cost the server as much as another subscriber. So where subscribers
// notice others on the subjects of the load, it looks only at the other subjects.
func (o *owners) renew(ctx context.Context, q *inquiry, l *loadedStream) (err error) {
	if o.others || o.cleared == l.info.State.LastSeq {
		return nil
	}
	filters := []string{o.filter}
	if l.trial.End == driver.BothEnds && l.trial.Subscribes() && !slices.ContainsFunc(l.parts, func(p *loadedSubjects) bool { return p.route.vague }) {
		if filters, err = l.subjectsBesideLoad(ctx, q, o.filter); err != nil {
			return err
		}
	}
	for _, filter := range filters {
		if o.others, err = l.search(ctx, q, filter, o.cleared+1); turnedDown(err) {
			l.doubt("the user may not read that stream", askingRights)
			return nil
		} else if o.others || err != nil {
			return err
		}
	}
	o.cleared = l.info.State.LastSeq
	return nil
}

func (l *loadedStream) subjectsBesideLoad(ctx context.Context, q *inquiry, filter string) (subjects []string, _ error) {
	info, err := q.streamInfo(ctx, l.info.Config.Name, filter)
	for subject := range info.State.Subjects {
		if !slices.ContainsFunc(l.parts, func(p *loadedSubjects) bool { return natsserver.Overlap(p.filter, subject) != "" }) {
			subjects = append(subjects, subject)
		}
	}
	return subjects, err
}

// search reports whether a message of others matches filter, from a sequence up to the end that the latest poll has seen.
func (l *loadedStream) search(ctx context.Context, q *inquiry, filter string, from uint64) (found bool, err error) {
	c, state := &l.info.Config, &l.info.State
	if state.Msgs == 0 {
		return false, nil
	}
	visit := func(seq uint64, payload []byte) (more bool) {
		from, found = seq+1, !clients.FromBench(q.server, payload)
		return !found && from <= state.LastSeq
	}
	// A consumer is far faster than a question for each message, but unless the retention is by limits, it takes messages away.
	for mayScan := c.Retention == jetstream.LimitsPolicy; ; mayScan = false {
		next, err := q.nextMessage(ctx, c.Name, filter, from)
		if err == nil && (next.Seq == 0 || !visit(next.Seq, next.Data)) {
			return found, nil
		}
		if mayScan && (err == nil || denied(err)) {
			config := jetstream.ConsumerConfig{FilterSubject: filter, OptStartSeq: from}
			err = q.scan(ctx, c.Name, config, func(m *nats.Msg, seq uint64) bool { return visit(seq, m.Data) })
			if complete := err == nil && c.Replicas <= 1; complete || found || from > state.LastSeq { // a replica may lag
				return found, nil
			}
		}
		if err != nil && (!turnedDown(err) || next.Seq == 0) {
			return false, err
		}
	}
}
