package other

import (
	"context"
	"net/url"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/trial/role"
)

// inUse returns what the other processes need for Sites, or nil if the bench has started the server.
func (s *runningServer) inUse() *role.InUse {
	if !s.trial.InUse {
		return nil
	}
	inUse := &role.InUse{Tags: s.tags(), Own: s.target.Own().All(), PID: s.target.Pid}
	if s.target.Admin != nil {
		inUse.Admin = s.target.Admin.String()
	}
	return inUse
}

// Sites makes o a sut.Inhabited.
func (o *otherSystem) Sites(ctx context.Context, a *role.Access) ([]harm.Site, error) {
	if a.Prepared == nil || a.Prepared.InUse == nil {
		return nil, nil
	}
	survey, err := o.survey(ctx, a)
	if err != nil {
		return nil, err
	}
	if survey = harm.WithMemoryLimit(survey, a.Prepared.InUse.PID, o.trial.Case.MessageBytes()); survey == nil {
		return nil, nil
	}
	return []harm.Site{{Survey: survey}}, nil
}

// survey returns nil if the driver has none.
func (o *otherSystem) survey(ctx context.Context, a *role.Access) (driver.Survey, error) {
	surveyor, ok := o.system.(driver.Surveyor)
	if !ok {
		return nil, nil
	}
	if err := o.learn(a.Prepared); err != nil {
		return nil, err
	}
	s, err := o.server(a)
	if err != nil {
		return nil, err
	}
	s.Spare = o.otherNodes(a)
	inUse := a.Prepared.InUse
	s.Own().Add(inUse.Own...)
	if s.Pid = inUse.PID; inUse.Admin != "" {
		if s.Admin, err = url.Parse(inUse.Admin); err != nil {
			return nil, err
		}
	}
	survey, err := surveyor.Survey(ctx, new(o.trial), s) // a copy, because the looks run beside later calls of learn
	return survey, o.connectError(a, err)
}
