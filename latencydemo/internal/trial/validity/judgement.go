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

// judgement is one call of Judge. Each rule reads the trial, and adds to the verdict.
type judgement struct {
	*runplan.Plan
	observe.Observed
	recorder.Evidence

	verdict   Verdict
	suspended bool  // a process did not run for a while
	overdue   int64 // see judgeOverdue
}

// Judge returns the verdict on the record of a trial, whose findings are in the order of the rules below. It depends only on its
// arguments, and changes none of them.
func Judge(r *runrecord.Record, p *runplan.Plan, o observe.Observed, e recorder.Evidence) Verdict {
	j := &judgement{Plan: p.Knowing(o.Learnt), Observed: o, Evidence: e}
	j.Add(slices.Concat(p.Warnings, o.Findings)...)
	j.judgeBuild()
	j.Add(j.Machine.Warn...)
	if j.ReachedMeasuring() {
		j.judgeMeasurePhase(r)
	} else if len(j.verdict.Findings.Reasons()) == 0 {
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
	j.judgeKinds(always, r)
	j.warnIfObscured(optional.OrZero(r.OwnDelays))
	j.judgeCapacity(r)
	j.judgeRemoteMachines()
	j.judgeSockets()
	if j.Sizes.TraceWrites && j.ReachedMeasuring() && r.WriteTrace == nil {
		j.Warn(finding.CodeUnobserved, "--trace-writes: the broker has reported no write to a subscriber of the load")
	}
	if r.Path != nil {
		j.judgePath(r)
	}
	j.conclude(r)
	return j.verdict
}

func (j *judgement) has(p workload.Property) bool { return workload.Has(&j.Case, p) }

// Add takes reasons and warnings alike.
func (j *judgement) Add(found ...finding.Finding) {
	j.verdict.Findings = append(j.verdict.Findings, found...)
}

func (j *judgement) Invalidate(code finding.Code, format string, args ...any) {
	j.Add(code.Reason(format, args...))
}

func (j *judgement) Warn(code finding.Code, format string, args ...any) {
	j.Add(code.Warning(format, args...))
}

func (j *judgement) addWithPrefix(prefix string, found finding.Findings) {
	for _, f := range found {
		f.Text = prefix + f.Text
		j.Add(f)
	}
}

// conclude adds the warnings of all sides, whether the trial itself went wrong, and its bottleneck.
// It comes after all other rules.
func (j *judgement) conclude(r *runrecord.Record) {
	for _, side := range []*role.Result{j.Results.Broker, j.Results.Subs, j.Results.Pubs, j.Results.Link} {
		if side != nil {
			j.Add(side.Warn...)
		}
	}
	j.nameReaderLimits(r)
	j.judgeWork(r)
	j.adviseOnLoad(r)

	// A system that disconnects its clients is a result, not a failure.
	cutOffBySystem := j.ClientCutOff && j.ReachedMeasuring()
	failed := j.Aborted && !cutOffBySystem
	signalled := j.Interrupted || j.EndSignal != "" // this process or a child was told to end
	if failed || signalled || j.suspended {
		j.verdict.Error = new(strings.Join(j.verdict.Onto(r).Reasons, "; "))
	}
	j.nameBottleneck(r)
	if j.Results.Broker != nil && j.verdict.Onto(r).HasFault() {
		j.verdict.ServerOutput = j.Results.Broker.Printed
	}
}
