package survey

import (
	"context"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// loadedSubjects are the subjects under which a stream stores what comes on one route. Their limit is max_msgs_per_subject.
type loadedSubjects struct {
	unreadWatch
	route route

	listedAt uint64 // the sequence after the stream's last one when these subjects were last listed, or 0
	old      int64  // their messages at the start
	fullest  int64  // the most that one of them had in that list
}

// list asks for the messages of each subject.
func (p *loadedSubjects) list(ctx context.Context, q *inquiry, c *jetstream.StreamConfig) error {
	const longestList = 100_000 // the server leaves further subjects out
	info, err := q.streamInfo(ctx, c.Name, p.filter)
	if err != nil {
		return err
	}
	if p.fullest = 0; len(info.State.Subjects) >= longestList {
		p.fullest = c.MaxMsgsPerSubject
	}
	for _, n := range info.State.Subjects {
		if p.fullest = max(p.fullest, int64(n)); p.listedAt == 0 {
			p.old += int64(n)
		}
	}
	p.listedAt = info.State.LastSeq + 1
	return nil
}

// poll adds the headroom of the subjects to l.seen.
func (p *loadedSubjects) poll(ctx context.Context, q *inquiry, l *loadedStream) error {
	c, load := &l.info.Config, &l.trial.Case
	if madeUp := strings.Contains("."+p.filter+".", "."+natsserver.OwnToken+"."); madeUp {
		return nil
	}
	// A publisher takes its subjects in turn. It begins with the first one again for each phase, where the markers of the check go too.
	const restarts = 10
	inTurn, ahead := int64(1), int64(0)
	if !p.route.vague && load.Subjects >= 2*load.Publishers {
		inTurn, ahead = int64(load.Subjects/load.Publishers), restarts
	}
	with := func(messages int64) driver.Room {
		mean, worst := p.route.share/float64(inTurn), l.mostPerMessage()/float64(inTurn)
		return l.headroom(natsserver.SetMaxPerSubject+" of "+p.filter, driver.InMessages, c.MaxMsgsPerSubject, messages, mean, worst)
	}
	unlisted := func() int64 { return max(0, int64(l.info.State.LastSeq+1)-int64(p.listedAt)) }
	if was := p.oldest; was.foreign && p.fullest+unlisted() > c.MaxMsgsPerSubject {
		if next, err := q.nextMessage(ctx, c.Name, was.Subject, 1); err == nil && next.Seq > was.Seq {
			p.judgeLoss(l)
		}
	}
	if !c.DiscardNewPerSubject {
		if err := p.renew(ctx, q, l, func(seq uint64) bool { return isTight(with(l.messagesFrom(seq))) }); err != nil {
			return err
		}
	}
	if matters := p.oldest.Seq != 0 || c.DiscardNewPerSubject; matters || p.listedAt == 0 || load.Subjects == 0 {
		if err := p.list(ctx, q, c); err != nil {
			return err
		}
	}
	held := p.fullest + (unlisted()+inTurn-1)/inTurn
	switch {
	case c.DiscardNewPerSubject:
		l.seen.Rooms = append(l.seen.Rooms, with(held))
		return nil
	case p.oldest.Seq == 0:
		l.addUnread(&p.unreadWatch, with(0))
	default:
		l.addUnread(&p.unreadWatch, with(min(held, l.messagesFrom(p.oldest.Seq))+ahead))
	}
	var gone int64
	if held >= c.MaxMsgsPerSubject {
		gone = l.removed()
	}
	l.addRead(&p.unreadWatch, with(held), p.old, gone)
	return nil
}
