package judge

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// The usual rules hold one server to its guarantee. Nobody knows what the middle of a path promises, or which part has failed.
var (
	// replacedOnPath are about messages that are missing, or that have come twice or out of order.
	replacedOnPath = []finding.Code{
		finding.CodeLost, finding.CodeUnaccounted, finding.CodeNotDelivered, finding.CodeNotVerified, finding.CodeLostBeforeFault,
		finding.CodeSkippedBeforeFault, finding.CodeDoubled, finding.CodeReordered,
	}
	// ofWholePath follow from what has arrived, and when. The other findings about a server come from its process or its answers.
	ofWholePath = []finding.Code{
		finding.CodeStalled, finding.CodeNotRecovered, finding.CodeCorrupt, finding.CodeForeign, finding.CodeLateOrDoubled,
		finding.CodeDrainTooSlow, finding.CodeOutOfTime, finding.CodeNothingArrived, finding.CodeRateNotSustained,
		finding.CodeBufferAbsorbed, finding.CodeRampLate, finding.CodeUnexpected, finding.CodeSurvivorsOnly, finding.CodeStoppedWaiting,
		finding.CodeLateWarmup, finding.CodeLongDrain, finding.CodeUnsteadyFlow,
	}
)

// JudgePath turns the findings about a server into those about the path of r. It comes after all other rules. missingInWarmup
// counts the deliveries of the warm-up that have not arrived.
func (j *Judgement) JudgePath(r *runrecord.Record, missingInWarmup int64) {
	j.Findings = slices.DeleteFunc(j.Findings, func(f finding.Finding) bool { return slices.Contains(replacedOnPath, f.Code) })
	for i, f := range j.Findings {
		if f.Blame == finding.BlameServer && slices.Contains(ofWholePath, f.Code) {
			j.Findings[i].Blame = finding.BlamePath
		}
	}
	if !j.ReachedMeasuring() || r.Counts.ExpectedUnknown || j.Findings.Has(finding.CodePathChanged) { // the rest was not waited for
		return
	}
	if n := missingInWarmup; n > 0 {
		j.Add(finding.CodePathMissing.Reason("warm-up: %d deliveries did not come through the path", n).Counting(n, 0))
	}
	c, read := &r.Counts, optional.OrZero(r.Counts.FinalRead)
	switch missing := c.Missing(); {
	case missing == 0:
	case !j.Struck() || read.Stored+read.Unknown > 0: // a fault excuses nothing that the far end may hold
		j.Add(finding.CodePathMissing.Reason("path-missing: %d of %d deliveries did not come through the path%s",
			missing, c.Expected, howFar(r.Path)).Counting(missing, c.Expected))
	case j.missingBeforeFault(c.Reordered) > 0:
		n := min(missing, j.missingBeforeFault(c.Reordered))
		j.Add(finding.CodePathMissing.Reason("path-missing: %d of the %d missing deliveries were missing before the fault",
			n, missing).Counting(n, c.Expected))
	}
}

// missingBeforeFault returns how many deliveries, at least, the fault does not explain.
func (j *Judgement) missingBeforeFault(reordered int64) int64 {
	if j.Case.Interleaved() {
		return j.overdue
	}
	return max(j.overdue, j.Fault.SkippedBefore-reordered) // an overtaken message that arrives counts as reordered
}

// howFar says what the final read has found of the missing messages.
func howFar(path *runrecord.Path) string {
	var found []string
	for _, end := range []*runrecord.PathEnd{&path.Near, &path.Far} {
		if end.Holds != nil {
			found = append(found, fmt.Sprintf("%s holds %s", end, end.Holds))
		}
	}
	if len(found) == 0 {
		return ""
	}
	return "; of these, " + strings.Join(found, ", and ")
}
