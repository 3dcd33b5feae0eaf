// Package validity has the rules that judge a recorded trial. They read no clock, file or process.
package validity

import (
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// judgement is a trial that has ended, while it is being judged. Each rule adds to its Findings.
type judgement struct {
	*runplan.Plan
	observe.Observed
	recorder.Evidence

	suspended bool  // a process did not run for a while
	overdue   int64 // see judgeOverdue
}

// Judge gives the record of a trial its findings, in the order of the rules below. It also enters what only a rule can tell: the
// grade of its size, the capacity of a ramp, the timer that ended a stop, and the bottleneck.
func Judge(r *runrecord.Record, p *runplan.Plan, o observe.Observed, e recorder.Evidence) {
	o.Findings = slices.Concat(p.Warnings, o.Findings)
	j := &judgement{Plan: p, Observed: o, Evidence: e}
	j.judgeBuild()
	j.Add(j.Machine.Warn...)
	if j.ReachedMeasuring() {
		j.judgeMeasurePhase(r)
	} else if len(j.Findings.Reasons()) == 0 {
		j.Invalidate(finding.CodeBenchFailed, "nothing was measured")
	}
	if j.Warmup != nil {
		j.judgeWarmup(*j.Warmup, r.Anomalies.Warmup)
	}
	j.judgeRollbacks()
	j.judgeOutages(r)
	j.judgeNetwork(r)
	j.judgeLocalMachine(r)
	j.judgeSubscriptionDelay("before the load", optional.OrZero(r.SubscriptionDelay))
	for _, kind := range workload.KindsOf(&j.Case) {
		if rule := kindRules[kind]; rule != nil {
			rule(j, r)
		}
	}
	j.warnIfObscured(optional.OrZero(r.OwnDelays))
	j.judgeCapacity(r, r.Host.Noise)
	j.judgeRemoteMachines()
	j.judgeSockets()
	if j.Sizes.TraceWrites && j.ReachedMeasuring() && r.WriteTrace == nil {
		j.Warn(finding.CodeUnobserved, "--trace-writes: the broker has reported no write to a subscriber of the load")
	}
	if r.Path != nil {
		j.judgePath(r)
	}
	j.conclude(r)
}

// kindRules apply even if nothing was measured. Kinds may share a rule, because a record keeps each finding once.
var kindRules = map[*workload.RunKind]func(*judgement, *runrecord.Record){
	workload.ReplyRun:   (*judgement).judgeReplies,
	workload.ConnectRun: (*judgement).judgeCrowd,
	workload.IdleRun:    (*judgement).judgeCrowd,
	workload.ChurnRun:   (*judgement).judgeCrowd,
}

func (j *judgement) addWithPrefix(prefix string, found finding.Findings) {
	for _, f := range found {
		f.Text = prefix + f.Text
		j.Add(f)
	}
}

// conclude records the warnings of all sides, whether the result is valid, and whether the trial
// itself went wrong. It comes after all other rules.
func (j *judgement) conclude(r *runrecord.Record) {
	for _, side := range []*role.Result{j.Results.Broker, j.Results.Subs, j.Results.Pubs, j.Results.Link} {
		if side != nil {
			j.Add(side.Warn...)
		}
	}
	j.nameReaderLimits(r)
	j.judgeWork(r)
	r.SetFindings(j.Findings)

	// A system that disconnects its clients is a result, not a failure.
	cutOffBySystem := j.ClientCutOff && j.ReachedMeasuring()
	failed := j.Aborted && !cutOffBySystem
	signalled := j.Interrupted || j.EndSignal != "" // this process or a child was told to end
	if failed || signalled || j.suspended {
		r.Error = new(strings.Join(r.Reasons, "; "))
	}
	j.nameBottleneck(r)
	if r.HasFault() && j.Results.Broker != nil {
		r.ServerOutput = j.Results.Broker.Printed
	}
}
