package trial

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// A rehearsal returns a case that asks some of what p asks of the server and never more, without loading or disturbing it. It is
// not needed if one small message to one subscriber shows as much.
type rehearsal func(p *runplan.Plan) (c workload.Case, needed bool)

// oneStream is what all rehearsals start from.
func oneStream(p *runplan.Plan) workload.Case {
	const rate, several = 200, 2
	c := &p.Case
	small := workload.Case{
		System: c.System, Setup: c.Setup, Policy: c.Policy, Profile: c.Profile, Encoding: c.Encoding,
		SystemSet: c.SystemSet, ClientSet: c.ClientSet, TransportSet: c.TransportSet,
		Partitions: c.Partitions, Keys: c.Keys, Subjects: min(c.Subjects, several), GroupSize: min(c.GroupSize, several),
		Streams: 1, Publishers: 1, Batch: 1, Fanout: min(c.Fanout, 1), NoSubscribers: c.NoSubscribers, Reply: c.Reply,
		Rate: rate, Acks: c.Acks, Awake: workload.AwakeOff,
	}
	if c.System.Traits().Acks == workload.AcksEmulated { // which only a closed loop can do
		small.Acks = workload.AcksNone
	}
	if p.Form != nil {
		small.PayloadFile = c.PayloadFile
	}
	if p.External != nil {
		small.Topology = workload.TopologyExternal
	}
	return small
}

// fewClients has the streams of p and each sort of client, and so needs the same rights.
func fewClients(p *runplan.Plan) (workload.Case, bool) {
	c, small := &p.Case, oneStream(p)
	small.Streams, small.Publishers = c.Streams, max(1, c.ReplyStreams())
	small.IdleConns, small.Churn = min(p.CrowdConns(), 1), min(c.Churn, 1)
	joined := len(workload.KindsOf(c)) > 1
	return small, joined || c.HasCrowd() || c.Streams > 1 || c.Members() > 1
}

// allClients has the connections and subscriptions of p, apart from those that come on a schedule.
func allClients(p *runplan.Plan) (workload.Case, bool) {
	c := &p.Case
	small, needed := fewClients(p)
	small.Publishers, small.PubConns, small.PubStreamsPerConn = c.Publishers, c.PubConns, c.PubStreamsPerConn
	small.Fanout, small.GroupSize = c.Fanout, c.GroupSize
	small.IdleConns = max(small.IdleConns, workload.CrowdConnsAtStart(c))
	return small, needed || max(c.Publishers, c.PubConns, c.PubStreamsPerConn, c.Fanout) > 1
}

// largestBatch publishes once, as much as p does at a time.
func largestBatch(p *runplan.Plan) (workload.Case, bool) {
	c, small := &p.Case, oneStream(p)
	small.Payload, small.Batch, small.Rate = c.LargestMessage(), c.Batch, small.Rate*float64(c.Batch)
	small.PayloadFile, small.PayloadRandom = c.PayloadFile, c.PayloadRandom // a limit may hold after compression
	return small, c.Batch*c.LargestMessage() > workload.DefaultPayload
}

// specOf returns the trial of a rehearsal, which publishes once to each stream.
func specOf(p *runplan.Plan, c workload.Case) runplan.Spec {
	spec := p.Spec
	spec.Case, spec.Rehearsal = c, true
	spec.Case.SubConns = min(p.Case.SubConns, c.Subscribers())
	batches := max(c.Streams, c.ReplyStreams())
	spec.Sizes = runplan.Sizes{Total: int64(batches * c.Batch), IdleTimeout: p.Sizes.IdleTimeout, Seed: p.Sizes.Seed}
	spec.Cluster, spec.Progress, spec.Pprof, spec.Diagnose = nil, nil, nil, false
	return spec
}

// rehearse runs the case of a rehearsal, and returns why it has failed.
func rehearse(ctx context.Context, p *runplan.Plan, c workload.Case) error {
	small, err := target.Resolve(specOf(p, c))
	if err != nil {
		return err
	}
	out, err := Run(ctx, small)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if why := obstacleIn(out.Record); why != "" {
		hint := "the user may lack a right; after --stream NAME, the run needs only names that begin with NAME"
		if c.Payload > 0 { // small messages have come through
			hint = "the server may limit the size of a message: lower --payload or --batch"
		}
		return cli.Usagef(hint, "check %s: %s", p.Case.System, why)
	}
	return nil
}

// obstacleIn returns what has gone wrong in a rehearsal apart from its speed, or "".
func obstacleIn(r *runrecord.Record) string {
	ofSpeed := []finding.Cause{finding.CauseBehind, finding.CauseLateGenerator, finding.CauseSuspended}
	reasons := slices.DeleteFunc(r.AllFindings().Reasons(), func(f finding.Finding) bool { return slices.Contains(ofSpeed, f.Cause()) })
	switch {
	case len(reasons) > 0:
		return reasons.Main().Text
	case runrecord.OfAllCauses(r.Counts.Refused) > 0: // which the policy may allow under load
		return "the server refused a message: " + strings.Join(slices.Sorted(maps.Keys(r.Counts.Refused)), "; ")
	}
	return ""
}
