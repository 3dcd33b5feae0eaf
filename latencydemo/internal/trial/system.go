package trial

import (
	"context"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
)

// system is the system under test, from the start of its server until the end.
type system struct {
	sides *sides

	target    sut.Target
	described *runplan.Plan   // the target's own copy of the plan, in which it describes the server
	learnt    *runplan.Learnt // nil until there is a target
	access    *role.Access    // how clients reach the broker
	tcpLink   *role.ReadyLine // the addresses of the link if it carries TCP, otherwise nil

	guard   *harm.Guard      // nil unless a server is in use
	notices finding.Findings // for the user, before the load
	checked target.Checked   // of the user's server
}

// choose finds the target of the plan.
func (s *system) choose() (err error) {
	s.described = new(*s.sides.plan)
	if s.target, err = target.For(s.described); err == nil {
		s.learn()
	}
	return err
}

// learn takes note of what the target and the other ranks have told so far, and gives the sides the plan that follows from it.
func (s *system) learn() {
	d, machines := s.described, s.sides.machines()
	s.learnt = &runplan.Learnt{
		Traits: d.Traits, Description: d.Description, Lossless: d.Lossless, TwoClocks: machines != nil && !machines.ClientsShareClock(),
	}
	s.sides.plan = s.sides.plan.Knowing(s.learnt)
}

// start provides the server. If it is the user's, it must pass the check.
func (s *system) start(ctx context.Context) (err error) {
	s.sides.broker, s.access, err = s.target.Start(ctx, s.asRunner())
	if s.learn(); err != nil {
		return err
	}
	p, a := s.sides.plan, s.access
	if a.Shared = p.SharedTags(s.sides.tag); a.Far != nil {
		a.Far.Shared = a.Shared
	}
	a.Exclusive = p.InUse() && p.External.StreamNamed && !optional.OrZero(a.Prepared).Facts.Private
	a.MayLag = p.External != nil || optional.OrZero(a.Prepared).Facts.Clustered
	if p.Remove != "" {
		return nil
	}
	a.LoadLogins = new(driver.Logins)
	if err = s.admitLoad(ctx); err != nil || !p.UsersServer {
		return err
	}
	return s.check(ctx) // only now, because the survey refuses a subscription that would consume for others
}

// asRunner returns what the target needs from this process.
func (s *system) asRunner() sut.Runner {
	startChild := func(ctx context.Context, name string, doc role.Doc) (role.BrokerSide, *role.ReadyLine, error) {
		c, ready, err := s.sides.startChild(ctx, name, doc)
		if err != nil {
			return nil, nil, err
		}
		return c, ready, nil
	}
	return sut.Runner{Tag: s.sides.tag, Clock: s.sides.proc.Clock, TCPLink: s.tcpLink, StartChild: startChild, Warn: s.sides.log.Warn}
}

// stop is stopSide for the broker, which may take the given time. On a path it first cleans up at the far end, which may be on the same
// server.
func (s *system) stop(patience time.Duration) *role.Result {
	s.closeGuard()
	if path, ok := s.target.(sut.Path); ok {
		s.sides.log.Add(optional.OrZero(s.sides.stopSide("far end", path.FarServer())).Warn...)
	}
	return s.sides.stopWithin(patience, "broker", s.sides.broker)
}
