package other

import (
	"context"
	"net/url"
	"slices"

	"felix/internal/machine/serverset"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/trial/role"
)

// inUse returns what the other processes need for Sites, or nil if the bench has started the server.
func (s *runningServer) inUse() *role.InUse {
	if !s.trial.InUse {
		return nil
	}
	inUse := &role.InUse{Tags: s.tags(), Own: s.target.Own().All(), PID: s.target.Pid, AllowUnchecked: s.plan.AllowUnchecked}
	if s.target.Admin != nil {
		inUse.Admin = s.target.Admin.String()
	}
	return inUse
}

// admitting returns driver.Server.Admitting. What the user accepts here, the survey then names or settles.
func admitting(accepted bool) func(driver.Look) error {
	return func(look driver.Look) error {
		ofSpace := func(d harm.Doubt) bool { _, has := look.Footprints[d.Text]; return has }
		_, err := slices.DeleteFunc(harm.DoubtsIn(look, ""), ofSpace).Admit(accepted)
		return err
	}
}

// Sites makes o a sut.Inhabited.
func (o *otherSystem) Sites(ctx context.Context, a *role.Access) ([]harm.Site, error) {
	if a.Prepared == nil || a.Prepared.InUse == nil {
		return nil, nil
	}
	if err := o.learn(a.Prepared); err != nil {
		return nil, err
	}
	s, err := o.surveyedServer(a)
	if err != nil {
		return nil, err
	}
	var survey driver.Survey
	if surveyor, ok := o.system.(driver.Surveyor); ok {
		trial := o.trial // a copy, because the looks run beside later calls of learn
		if survey, err = surveyor.Survey(ctx, &trial, s); err != nil {
			return nil, o.connectError(a, err)
		}
	}
	survey = harm.WithMemoryLimit(survey, "the server's", s.Pid, o.trial.Case.MessageBytes())
	for _, node := range s.Spare {
		survey = harm.WithMemoryLimit(survey, "node "+node.Addr+"'s", node.Pid, o.trial.Case.MessageBytes())
	}
	if survey == nil {
		return nil, nil
	}
	return []harm.Site{{Survey: survey, AllowUnchecked: a.Prepared.InUse.AllowUnchecked}}, nil
}

// Probe makes o a sut.Prober.
func (o *otherSystem) Probe(ctx context.Context, a *role.Access) error {
	prober, ok := o.system.(driver.Prober)
	if !ok {
		return nil
	}
	s, err := o.server(a)
	if err == nil {
		err = o.learn(a.Prepared)
	}
	if err != nil {
		return err
	}
	return o.withAdvice(a.Addr, prober.Probe(ctx, &o.trial, s))
}

// surveyedServer returns the node at a.Addr, with all others as its Spare.
func (o *otherSystem) surveyedServer(a *role.Access) (*driver.Server, error) {
	s, err := o.server(a)
	if err != nil {
		return nil, err
	}
	inUse := a.Prepared.InUse
	s.Own().Add(inUse.Own...)
	if s.Pid = inUse.PID; inUse.Admin != "" {
		if s.Admin, err = url.Parse(inUse.Admin); err != nil {
			return nil, err
		}
	}
	s.Spare = o.otherNodes(a)
	logins := new(driver.Logins) // not those of the load, which goes on if only one client more is refused
	for _, node := range append([]*driver.Server{s}, s.Spare...) {
		node.Logins, node.Admitting = logins, admitting(inUse.AllowUnchecked)
		node.Share, node.Baseline = o.shareOf(a, node.Addr), &inUse.Baseline
		node.BesideTrials = o.plan.Sizes.Turn.Of > 1 && node.StreamsNamed
		if node != s && a.Prepared.Set.Local {
			node.Pid = serverset.Find(serverset.Query{Network: "tcp", Addrs: []string{node.Addr}}).PID()
		}
	}
	return s, nil
}

// shareOf returns nil if a fault can drive all clients to any node.
func (o *otherSystem) shareOf(a *role.Access, addr string) *driver.NodeShare {
	c, nodes := &o.trial.Case, a.AllNodes()
	if workload.Has(c, workload.PlannedOutage) {
		return nil
	}
	connsHere := func(conns int, addrs []string) (here int) {
		for node := range addrs {
			if addrs[node] == addr {
				here += spread{conns, len(addrs)}.connsOf(node)
			}
		}
		return here
	}
	subConns, crowd := connsHere(c.SubConns, nodes.Subscribers), o.plan.CrowdConns()
	conns := connsHere(c.PubConns, nodes.Publishers) + subConns + connsHere(crowd, []string{a.Addr})
	subscribersOfConn := (c.Subscribers() + c.SubConns - 1) / max(1, c.SubConns)
	return &driver.NodeShare{Conns: float64(conns) / float64(max(1, c.PubConns+c.SubConns+crowd)), Subscribers: subConns * subscribersOfConn}
}
