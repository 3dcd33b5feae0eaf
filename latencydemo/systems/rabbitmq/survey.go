package rabbitmq

import (
	"context"
	"errors"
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

	always  driver.Look              // the doubts that hold for the whole run, and the queues into which no load can be shown to fit
	reached map[string]*reachedQueue // by name
	limited []*reachedQueue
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

// doubt adds to look that harm cannot be ruled out, because the server has not told something.
func doubt(look *driver.Look, harm string, why error) {
	look.DoubtUnless(harm, why.Error(), remedyFor(why))
}

func remedyFor(why error) string {
	switch {
	case errors.Is(why, errNoManagement):
		return "enable the plugin rabbitmq_management, and name its port with --broker-admin"
	case errors.Is(why, errNoRight):
		return "give the user the tag monitoring"
	}
	return ""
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
			look.Doubt("the load overfills queue "+q.name+", whose length is unknown", q.unseen)
		}
		if q.dormant = q.dormant && q.now.Messages <= q.first.Messages; !q.dormant {
			look.Rooms = append(look.Rooms, q.rooms(&v.trial.Case)...)
		}
	}
	look.Add(v.always)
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
