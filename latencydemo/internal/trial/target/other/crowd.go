package other

import (
	"context"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

func (o *otherSystem) Crowd(ctx context.Context, a *role.Access) (driver.Crowd, error) {
	if err := o.learn(a.Prepared); err != nil {
		return nil, err
	}
	s, err := o.server(a)
	if err != nil {
		return nil, err
	}
	s.Taken.Store(int64(o.trial.Case.PubConns + o.trial.Case.SubConns)) // the load connects first
	single := o.trial
	single.Case = single.Case.AtEvenRate(0)
	c := &single.Case
	c.Publishers, c.PubConns, c.Streams, c.Fanout, c.SubConns, c.NoSubscribers = 1, 1, 1, 1, 1, false
	c.GroupSize, c.Partitions, c.Keys, c.Subjects, c.Backlog = 0, 0, 0, 0, 0
	c.Load, c.Batch, c.Inflight = driver.LoadClosed, 1, 1
	crowd, err := driver.CrowderOf(o.system).Crowd(ctx, &single, s)
	return crowd, o.connectError(a, err)
}
