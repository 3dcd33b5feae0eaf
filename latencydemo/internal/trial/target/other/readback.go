package other

import (
	"context"
	"fmt"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

func (o *otherSystem) ReadBack(ctx context.Context, a *role.Access, r driver.Reading) error {
	reader, ok := o.system.(driver.FinalReader)
	if !ok {
		return fmt.Errorf("%w: its driver has no final read", driver.ErrUnknown)
	}
	if err := o.learn(a.Prepared); err != nil {
		return err
	}
	s, err := o.server(a)
	if err != nil {
		return err
	}
	if external := o.plan.External; external != nil {
		s.Admin = external.Admin
	}
	if r.From == nil && r.Stream < len(o.facts.Ends) {
		r.From = o.facts.Ends[r.Stream]
	}
	return reader.ReadBack(ctx, o.forReaders(&o.trial, a), s, r)
}

// Owed implements sut.Debtor.
func (o *otherSystem) Owed(ctx context.Context, a *role.Access, stream int) (driver.Debt, error) {
	debtor, ok := o.system.(driver.Debtor)
	if !ok {
		return driver.Debt{}, driver.ErrUnknown
	}
	s, err := o.server(a)
	if err != nil {
		return driver.Debt{}, err
	}
	return debtor.Owed(ctx, &o.trial, s, stream)
}

// stores reports whether a message that has not arrived may still be in the server.
func (o *otherSystem) stores() bool {
	_, reads := o.system.(driver.FinalReader)
	return reads || o.trial.Case.System.Traits().Stores
}
