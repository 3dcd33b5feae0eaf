package survey

import (
	"context"
	"strings"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// loadedSubjects are the subjects under which a stream stores what comes on one route. Their limit is max_msgs_per_subject.
type loadedSubjects struct {
	owners
	route route
}

func (p *loadedSubjects) isLimited(l *loadedStream) bool {
	madeUp := strings.Contains("."+p.filter+".", "."+natsserver.OwnToken+".")
	return l.first.Config.MaxMsgsPerSubject > 0 && !madeUp
}

// poll adds the headroom of the fullest subject to l.seen.
func (p *loadedSubjects) poll(ctx context.Context, q *inquiry, l *loadedStream) error {
	c, load := &l.info.Config, &l.trial.Case
	if !c.DiscardNewPerSubject {
		if err := p.renew(ctx, q, l); err != nil || !p.others {
			if !l.trial.Subscribes() {
				l.doubt("no subscriber would notice them before "+natsserver.SetMaxPerSubject+" removes them", l.hint)
			}
			return err
		}
	}
	info, err := q.streamInfo(ctx, c.Name, p.filter)
	if err != nil {
		return err
	}
	const longestList = 100_000 // the server leaves further subjects out
	var fullest int64
	for _, n := range info.State.Subjects {
		fullest = max(fullest, int64(n))
	}
	if len(info.State.Subjects) >= longestList {
		fullest = c.MaxMsgsPerSubject
	}
	// A publisher takes its subjects in turn. It begins with the first one again for each phase, where the markers of the check go too.
	const restarts = 10
	inTurn, ahead := 1.0, int64(0)
	if !p.route.vague && load.Subjects >= 2*load.Publishers {
		inTurn, ahead = float64(load.Subjects/load.Publishers), restarts
	}
	limit := natsserver.SetMaxPerSubject + " of " + p.filter
	room := l.headroom(limit, driver.InMessages, c.MaxMsgsPerSubject, fullest, p.route.share/inTurn, l.mostPerMessage()/inTurn)
	if !c.DiscardNewPerSubject {
		room = l.dropping(room, &p.owners)
	}
	if room = l.filled.Note(room); room.WhenFull == driver.DropsOld {
		room.Free = max(0, room.Free-ahead)
	}
	l.seen.Rooms = append(l.seen.Rooms, room)
	return nil
}
