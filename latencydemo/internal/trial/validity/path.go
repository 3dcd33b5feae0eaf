package validity

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// judgePath turns the findings about a server into those about the path of r. It comes after all other rules.
func (j *judgement) judgePath(r *runrecord.Record) {
	j.verdict.Findings = slices.DeleteFunc(j.verdict.Findings, func(f finding.Finding) bool { return f.Code.Info().OnPath == finding.VoidOnPath })
	for i, f := range j.verdict.Findings {
		if f.Blame == finding.BlameServer && f.Code.Info().OnPath == finding.OfWholePath {
			j.verdict.Findings[i].Blame = finding.BlamePath
		}
	}
	if !j.ReachedMeasuring() || r.Counts.ExpectedUnknown || j.verdict.Findings.Has(finding.CodePathChanged) { // the rest was not waited for
		return
	}
	if n := j.MissingInWarmup; n > 0 {
		j.Add(finding.CodePathMissing.Reason("warm-up: %d deliveries did not come through the path", n).Counting(n, 0))
	}
	c, read := &r.Counts, optional.OrZero(r.Counts.FinalRead)
	switch missing := c.Missing() + r.Path.Owed; {
	case missing <= optional.OrZero(r.Outages).Lost:
	case r.Path.Owed > 0:
		j.Add(finding.CodePathMissing.Reason("path-missing: %d of %d deliveries had not come through the path after %v without any; "+
			"%s may still owe the middle %d of them, and a longer --idle-timeout waits longer",
			missing, c.Expected, time.Duration(r.Path.WaitedNs), &r.Path.Near, r.Path.Owed).Counting(missing, c.Expected))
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
func (j *judgement) missingBeforeFault(reordered int64) int64 {
	if j.Interleaved() {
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
