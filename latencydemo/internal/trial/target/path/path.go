// Package path makes one system under test of two. The publishers write a stream at the near end, and the subscribers read another
// at the far end, which may be on another server and of another system. Between them lies a bridge or a service of the user's, the
// middle, of which the bench knows nothing.
//
// Each end is a target of package other, with a plan and an access of its own. So neither ever sees the login of the other.
package path

import (
	"cmp"
	"context"
	"io"
	"maps"
	"slices"
	"sync/atomic"

	"felix/internal/cli"
	"felix/internal/felix/transport"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/marker"
	"felix/latencydemo/internal/trial/target/other"
	"felix/latencydemo/internal/trial/target/sut"
)

// path implements sut.Target, sut.Path and sut.Holder.
type path struct {
	sut.Target // the near end, which serves and publishes
	far        sut.Target

	plan, nearPlan, farPlan *runplan.Plan

	farServer role.BrokerSide // nil before Start
	arrived   atomic.Int64    // deliveries of the load to the subscribers of this process
}

const farLabel = "far end: "

// New returns the target of a plan that has a Path.
func New(p *runplan.Plan) (sut.Target, error) {
	t := &path{plan: p, nearPlan: NearPlanOf(p)}
	var err error
	if t.Target, err = other.New(t.nearPlan); err != nil {
		return nil, err
	}
	if t.farPlan, err = farPlanOf(p); err == nil {
		t.far, err = other.New(t.farPlan)
	}
	if err != nil {
		return nil, t.atFarEnd(err)
	}
	return t, nil
}

// NearPlanOf leaves the fanout and the groups to the far end.
func NearPlanOf(p *runplan.Plan) *runplan.Plan {
	near := *p
	near.Path, near.End = nil, driver.NearEnd
	near.Case.Fanout, near.Case.GroupSize, near.Case.SubConns = 1, 0, p.Case.Streams
	return &near
}

// farPlanOf leaves the partitions and the keys to the near end. Start completes the plan of an end that has no server of its own.
func farPlanOf(p *runplan.Plan) (*runplan.Plan, error) {
	far := *p
	far.Path, far.End, far.NearKeys = nil, driver.FarEnd, p.Case.Keys
	far.Serve, far.Held = runplan.Serve{}, nil
	c := &far.Case
	c.Partitions, c.Keys, c.Setup = 0, 0, ""
	s := p.Path.Server
	if s == nil {
		return &far, nil
	}
	far.External, far.Login, far.Remains, far.UsersServer = s.External, s.Login, s.Remains, true
	far.AllowUnchecked = p.AllowUnchecked || s.AllowUnchecked
	far.Serve.ReadyTimeout = cmp.Or(s.ReadyTimeout, p.Serve.ReadyTimeout)
	if s.System != c.System || !maps.Equal(s.SystemSet, c.SystemSet) { // the acks of the near end may contradict either
		c.Acks = workload.AcksAuto
	}
	c.System, c.SystemSet = s.System, s.SystemSet
	var err error
	if *c, err = c.Resolve(); err != nil {
		return nil, cli.Usagef(runplan.SystemsHint, "%w", err)
	}
	return &far, nil
}

// atFarEnd says which of two servers an error is about.
func (t *path) atFarEnd(err error) error {
	if t.plan.Path.Server == nil {
		return err
	}
	return deployment.AtFarEnd(err)
}

func (t *path) Start(ctx context.Context, runner sut.Runner) (role.BrokerSide, *role.Access, error) {
	near, a, err := t.Target.Start(ctx, runner)
	if err != nil {
		return near, a, err
	}
	if t.plan.Path.Server == nil {
		same := *cmp.Or(t.plan.External, &runplan.External{Addr: a.Addr, Started: true})
		same.Stream, same.StreamNamed = t.plan.Path.Stream, true
		t.farPlan.External, t.farPlan.Login = &same, a.Login
	}
	warn := runner.Warn
	runner.Warn = func(code finding.Code, format string, args ...any) { warn(code, farLabel+format, args...) }
	if t.farServer, a.Far, err = t.far.Start(ctx, runner); err != nil {
		return near, a, t.atFarEnd(err)
	}
	a.Far.Tag = &runner.Tag
	t.Describe()
	return near, a, t.checkEndsDiffer(a)
}

func (t *path) FarServer() role.BrokerSide { return t.farServer }

func (t *path) Owed(ctx context.Context, a *role.Access, stream int) (driver.Debt, error) {
	return t.Target.(sut.Debtor).Owed(ctx, a, stream)
}

func (t *path) Stores() (near, far sut.Store) { return storeOf(t.Target), storeOf(t.far) }

func storeOf(end sut.Target) sut.Store {
	if !end.SystemTraits().Stores {
		return nil
	}
	return end.(sut.Store)
}

func (t *path) Hold(ctx context.Context, stdout io.Writer) error {
	return t.Target.(sut.Holder).Hold(ctx, stdout)
}

func (t *path) Subscribers(
	ctx context.Context, a *role.Access, monitor *transport.Monitor, trace sut.Tracing,
) (driver.Subscribers, error) {
	subs, err := t.far.Subscribers(ctx, farAccess(a, &t.plan.Case), monitor, trace)
	if err != nil {
		return nil, t.atFarEnd(err)
	}
	if t.plan.Description.Promise == nil { // in a child process
		t.Describe()
	}
	return &subscribers{Subscribers: subs, path: t, access: a, firstOf: map[int]*marker.Listener{}}, nil
}

// SystemTraits are those of the far end, because they say what becomes of deliveries.
func (t *path) SystemTraits() runplan.Traits { return t.far.SystemTraits() }

func (t *path) Describe() {
	t.Target.Describe()
	t.far.Describe()
	near, far := &t.nearPlan.Description, &t.farPlan.Description
	d := runplan.Description{
		Config: near.Config, Versions: near.Versions, Volume: near.Volume,
		Path: &runrecord.Path{Near: endOf(t.nearPlan, t.nearPlan.Scopes()[0].Stream), Far: endOf(t.farPlan, t.plan.Path.Stream)},
		// The middle is a subscriber of the near end, so the limits of both ends apply.
		MaxBacklog: near.MaxBacklog.Then(far.MaxBacklog),
		Windows: slices.Concat(
			slices.DeleteFunc(near.Windows, func(w runplan.Window) bool { return w.Receiving }),
			slices.DeleteFunc(far.Windows, func(w runplan.Window) bool { return !w.Receiving })),
		Promise: &runrecord.Promise{
			Ack: near.Promise.Ack, AckAssumed: near.Promise.AckAssumed, Batch: near.Promise.Batch, TLS: near.Promise.TLS && far.Promise.TLS,
			SlowReader: runrecord.SlowUnknown, Order: runrecord.OrderNone, MayResend: true, PathTo: t.farPlan.Case.System.String(),
		},
	}
	d.Retention = driver.DefaultRetention(&t.plan.Case, near.Retention.Kept > 0 || far.Retention.Kept > 0)
	d.Retention.MostBytes *= 2 // for both ends
	d.Retention.FillsHeap = near.Retention.FillsHeap || far.Retention.FillsHeap
	d.Settings = map[string]driver.Setting{}
	maps.Copy(d.Settings, near.Settings)
	for name, setting := range far.Config.System {
		d.Settings[runrecord.FarSettingPrefix+name] = far.Settings[name]
		d.Config.System[runrecord.FarSettingPrefix+name] = setting
	}
	t.plan.Description, t.plan.Lossless = d, runrecord.LosslessNo
}

func endOf(p *runplan.Plan, stream string) runrecord.PathEnd {
	end := runrecord.PathEnd{System: p.Case.System.String(), Stream: stream, Server: optional.OrZero(p.Description.Versions).Server}
	nodes := optional.OrZero(p.NodesInUse())
	if end.Nodes = nodes.Subscribers; p.End == driver.NearEnd {
		end.Nodes = nodes.Publishers
	}
	return end
}
