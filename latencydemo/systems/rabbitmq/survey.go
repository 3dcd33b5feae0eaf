package rabbitmq

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// survey watches the memory and the disks of the server, and at an end of a path the limited queues that the load reaches.
type survey struct {
	options
	trial      *driver.Trial
	server     *driver.Server
	management *management
	conn       *conn // nil unless there are queues to look at
	anyNode    clients.AnyNode

	doubts  []string
	reached map[string]*reachedQueue // by name
	limited []*reachedQueue
	unknown []driver.Room // the queues into which no load can be shown to fit
	nodes   nodeWatch
	blocked atomic.Bool // the server has blocked a publisher of this process
}

// surveys has every open *survey of this process as a key. Only a connection that publishes is told of an alarm, and a survey
// must not publish.
var surveys sync.Map

// noteBlocked tells the surveys of a trial that the server has blocked one of its publishers.
func noteBlocked(s *driver.Server) {
	for key := range surveys.Range {
		if v := key.(*survey); v.server.TrialID == s.TrialID {
			v.blocked.Store(true)
		}
	}
}

// Survey implements driver.Surveyor.
func (rabbitMQ) Survey(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	o, err := parseOptions(t)
	if err != nil {
		return nil, err
	}
	v := &survey{options: o, trial: t, server: s, management: managementOf(s), reached: map[string]*reachedQueue{}}
	if t.End != driver.BothEnds || v.management != nil {
		if v.conn, err = dial(ctx, s, nil); err != nil {
			return nil, err
		}
		if err := v.findQueues(ctx); err != nil {
			v.Close()
			return nil, err
		}
		if v.nodes.demand = v.demand(); len(v.limited) == 0 {
			v.disconnect()
		}
	}
	surveys.Store(v, nil)
	return v, nil
}

func (v *survey) doubt(format string, args ...any) {
	const most = 8 // a case can have thousands of streams, with the same doubt about each
	switch text := fmt.Sprintf(format, args...); {
	case slices.Contains(v.doubts, text):
	case len(v.doubts) < most:
		v.doubts = append(v.doubts, text)
	case len(v.doubts) == most:
		v.doubts = append(v.doubts, "the load harms further queues or exchanges, because there are more such doubts than it lists")
	}
}

func (v *survey) Look(ctx context.Context) (driver.Look, error) {
	look, err := v.nodes.look(ctx, v.management)
	if err != nil {
		return look, err
	}
	if v.blocked.Load() {
		look.Rooms = append(look.Rooms, driver.Room{
			Name: "the server's memory or disk (an alarm has blocked all publishers)", WhenFull: driver.RefusesWrites, Overflowed: 1,
			Hint: "add --broker-admin, through which the bench sees the free memory and disk space",
		})
	}
	if err := v.countMessages(ctx, v.limited); err != nil {
		return look, err
	}
	for _, q := range v.limited {
		if q.unseen != "" {
			v.doubt("the load overfills queue %s, whose length is unknown, because %s", q.name, q.unseen)
		}
		if q.dormant = q.dormant && q.now.Messages <= q.first.Messages; !q.dormant {
			look.Rooms = append(look.Rooms, q.rooms(&v.trial.Case)...)
		}
	}
	look.Rooms, look.Doubts = append(look.Rooms, v.unknown...), append(look.Doubts, v.doubts...)
	return look, nil
}

func (v *survey) Close() {
	surveys.Delete(v)
	v.disconnect()
}

func (v *survey) disconnect() {
	if v.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), leavingTime)
		defer cancel()
		_ = v.conn.close(ctx) // it has only asked
		v.conn = nil
	}
}
