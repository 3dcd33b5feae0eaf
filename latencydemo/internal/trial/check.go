package trial

import (
	"cmp"
	"context"

	"felix/internal/cli"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target"
)

// Check does what a trial on the user's server does before its load, and nothing more: it starts the server if it has to,
// asks it about itself, and sends a message through. It returns what the server has told.
func Check(ctx context.Context, p *plan.Plan) (plan.Description, error) {
	if !p.UsersServer {
		return plan.Description{}, cli.Usagef("name the server with --broker, --serve or --target", "--check needs a server")
	}
	t := newTrial(p)
	t.Cluster, t.Case.Link = nil, workload.Link{}
	var err error
	if t.target, err = target.For(t.Plan); err != nil {
		return plan.Description{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, role.StartTimeout+t.Serve.StartTime())
	defer cancel()
	err = target.OutOfTime(ctx, t.Plan, t.startServer(ctx))
	if r := t.stopSide("broker", t.broker); r != nil {
		err = cmp.Or(r.Warn.LeftRunning(), err)
	}
	return t.Description, target.Explain(t.Plan, t.RunnerName(), err)
}
