package validity

import (
	"maps"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// judgeCrowd judges the clients beside the load, in a case that has them. It needs the costs in r.
func (j *judgement) judgeCrowd(r *runrecord.Record) {
	seen := optional.OrZero(j.Results.Crowd).Crowd
	if seen == nil {
		if j.ReachedMeasuring() && !j.WasCutShort() {
			j.Invalidate(finding.CodeBenchFailed, "the crowd left no result")
		}
		return
	}
	j.Add(j.Results.Crowd.Warn...)
	if j.CrowdConns() > 0 {
		judgeArrivals(j, r, &seen.Idle, "idle clients")
	}
	if j.has(workload.PassingClients) {
		j.judgeSubscriptionDelay("churn", seen.SubscriptionDelay)
		judgeArrivals(j, r, &seen.Churn, "clients of the churn")
		if seen.Churn.Latency == nil && len(seen.Churn.Failed) == 0 && !j.WasCutShort() {
			j.Warn(finding.CodeTooShort, "no client of the churn was due during the measurement")
		}
	}
	if d := seen.Dropped; d.N > 0 {
		j.Add(finding.CodeIdleDropped.Reason("idle-dropped: %d of %d idle connections ended: %s", d.N, seen.Idle.Done, d.First).
			Counting(d.N, seen.Idle.Done))
	}
	if n := seen.Misaddressed; n > 0 {
		j.Add(finding.CodeForeign.Reason("misaddressed: clients of the crowd got %d messages that were not for them", n).Counting(n, 0))
	}
}

// crowdCodes has the finding for each cause of failures.
var crowdCodes = map[runrecord.CrowdFailure]finding.Code{
	runrecord.CrowdRefused:    finding.CodeClientFailed,
	runrecord.CrowdHungUp:     finding.CodeClientFailed,
	runrecord.CrowdTimeout:    finding.CodeClientFailed,
	runrecord.CrowdNotLeft:    finding.CodeClientFailed,
	runrecord.CrowdNotSent:    finding.CodeClientFailed,
	runrecord.CrowdNoMessage:  finding.CodeChurnUndelivered,
	runrecord.CrowdNotStarted: finding.CodeCrowdBehind,
	runrecord.CrowdNoFiles:    finding.CodeCrowdLimit,
	runrecord.CrowdNoPorts:    finding.CodeCrowdLimit,
}

// judgeArrivals adds a finding for each cause of failures. What only took too long is not held against the server if the crowd
// was itself short of CPU time.
func judgeArrivals(j *judgement, r *runrecord.Record, a *role.Arrivals, who string) {
	const lateOneIn, fewLate = 10, 5
	late := a.Late > max(fewLate, a.Tried/lateOneIn)
	if late {
		j.Add(finding.CodeCrowdLate.Reason("crowd-late: the bench started %d of %d %s late", a.Late, a.Tried, who).Counting(a.Late, a.Tried))
	}
	slowness := []runrecord.CrowdFailure{runrecord.CrowdTimeout, runrecord.CrowdNoMessage, runrecord.CrowdNotStarted}
	for _, cause := range slices.Sorted(maps.Keys(a.Failed)) {
		code, f := crowdCodes[cause], a.Failed[cause]
		if slices.Contains(slowness, cause) && (late || crowdWasBusiest(j, r)) {
			code = finding.CodeCrowdLate
		}
		j.Add(code.Reason("%s: %d of %d %s failed (%s): %s", code, f.N, a.Tried, who, cause, f.First).Counting(f.N, a.Tried))
	}
}

// crowdWasBusiest reports whether the crowd took more than half a CPU, and more than the server.
func crowdWasBusiest(j *judgement, r *runrecord.Record) bool {
	crowdNs, server := j.Results.Crowd.Process.Usage.CPUNs(), r.Server()
	serverNs := optional.OrZero(server.UserNs) + optional.OrZero(server.SystemNs)
	return j.DrainEnd != 0 && crowdNs > max(serverNs, (j.DrainEnd-j.MeasureStart)/2)
}
