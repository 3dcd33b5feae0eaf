package target

import (
	"cmp"
	"context"
	"errors"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/marker"
	"felix/latencydemo/internal/trial/target/path"
	"felix/latencydemo/internal/trial/target/sut"
)

// Checked is what Check has seen.
type Checked struct {
	SubscriptionDelay runrecord.SubscriptionDelay
	// Unheard says why the bench could not listen to the streams of the publishers, in a case whose subscribers need not.
	Unheard error
}

// Check connects to every node of the user's server, authenticates, and sends a message from each node of the publishers to
// each node of the subscribers. If a is Exclusive, it first listens for the messages of others. Its clients are gone when it returns.
// If it cannot listen, it publishes nothing more unless admit returns nil for the reason. The error is a *cli.UsageError, or has the
// code finding.CodeOthersPublish.
func Check(ctx context.Context, p *runplan.Plan, a *role.Access, admit func(unheard error) error) (checked Checked, err error) {
	plain := *a
	plain.MayLag = false                          // or the subscribers would send markers of their own
	plain.Exclusive = a.Exclusive && !p.Rehearsal // which follows a check
	hint := "the user must be allowed to publish and to subscribe; --stream NAME chooses the topic"
	switch {
	case p.Path != nil:
		checked.Unheard, err = checkPath(ctx, p, &plain, admit)
	case workload.Has(&p.Case, workload.NoDeliveries):
		hint = "the user must be allowed to publish; --stream NAME chooses the topic"
		checked, err = checkAlone(ctx, p, &plain, admit)
	default:
		checked.SubscriptionDelay, err = passMarkers(ctx, p, &plain, marker.Route{})
	}
	if err == nil || finding.CodeOf(err) == finding.CodeOthersPublish {
		return checked, err
	}
	if _, named := errors.AsType[*cli.UsageError](Explain(p, p.RunnerName(), err)); named {
		return checked, err
	}
	if sut.IsTimeout(err) {
		hint = sut.TimeHint(err)
	}
	return checked, cli.Usagef(hint, "check %s at %s: %w", p.Case.System, a.Addr, err)
}

// passMarkers listens, and then sends markers to the first stream until they have reached every node.
func passMarkers(ctx context.Context, p *runplan.Plan, a *role.Access, route marker.Route) (delay runrecord.SubscriptionDelay, err error) {
	var au audience
	defer au.leave(ctx)
	if err := au.join(ctx, p, a); err != nil {
		return delay, err
	}
	delay, err = route.Send(ctx, For, p, a, au.ofFirstStream)
	return delay, cmp.Or(au.intruder.Err(), err)
}

// A server may confirm a subscription that its rules forbid, and deliver nothing, as mosquitto does.
const silenceTime = 2 * time.Second

var errSilence = errors.New("the server delivers nothing, as to a user who may not read")

// vetoOfDriver returns why the bench must not subscribe where the load does not, or nil.
func vetoOfDriver(a *role.Access) error {
	if why := optional.OrZero(a.Prepared).Facts.NoListening; why != "" {
		return errors.New(why)
	}
	return nil
}

// checkAlone demands only that the server takes a message.
func checkAlone(ctx context.Context, p *runplan.Plan, a *role.Access, admit func(error) error) (checked Checked, err error) {
	route := marker.Route{Closed: func(context.Context, int, time.Duration) error { return errSilence }}
	if !p.Traits.Stores { // a store refuses aloud, and may be slow
		route.Patience = silenceTime
	}
	if err = vetoOfDriver(a); err == nil {
		checked.SubscriptionDelay, err = passMarkers(ctx, p, a, route)
	}
	if code := finding.CodeOf(err); err == nil || ctx.Err() != nil || code == finding.CodeOthersPublish || code == finding.CodeForeign {
		return checked, err
	}
	checked.Unheard = err
	if err := admit(checked.Unheard); err != nil {
		return checked, err
	}
	_, err = marker.Route{Unheard: true}.Send(ctx, For, p, a, nil)
	return checked, err
}

// checkPath listens at the near end if it may, and sends a message through the path.
func checkPath(ctx context.Context, p *runplan.Plan, a *role.Access, admit func(error) error) (unheard, err error) {
	var near, far audience
	defer near.leave(ctx)
	defer far.leave(ctx)
	if a.Exclusive {
		if unheard = vetoOfDriver(a); unheard == nil {
			unheard = near.join(ctx, path.NearPlanOf(p), a.At(a.AllNodes().Publishers[0]))
		}
	}
	if finding.CodeOf(unheard) == finding.CodeOthersPublish {
		return nil, unheard
	}
	if unheard != nil {
		if err := admit(unheard); err != nil {
			return unheard, err
		}
	}
	// The subscribers of a path have settled when a message has come through.
	if err := far.subscribe(ctx, p, a.At(a.AllNodes().Subscribers[0]), 1); err != nil {
		return nil, err
	}
	if err := far.settle(ctx); err != nil || !a.Exclusive || unheard != nil {
		return unheard, err
	}
	if unheard = near.awaitBench(ctx); unheard != nil && near.intruder.Err() == nil {
		return unheard, admit(unheard)
	}
	return unheard, near.intruder.Err()
}
