package validity

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/stamped"
)

// refusals returns the findings about a load that the server has not accepted in full. One message is enough, as for a loss: those
// that a server turns away are those that would have waited longest. A case that overloads or breaks the system on purpose, or
// whose policy is to shed load, has them as a result.
func (j *judgement) refusals(sent *runrecord.Counts) (found finding.Findings) {
	if j.Excused(j.Plan).Refusals || j.Case.Policy != workload.PolicyLossless {
		return nil
	}
	if n := runrecord.OfAllCauses(sent.Refused); n > 0 {
		found = append(found, finding.CodeRefused.Reason("refused: the server did not accept %d of %d messages: %s; --overload allows that",
			n, sent.Published, commonestCause(sent.Refused)).Counting(n, sent.Published))
	}
	if n := runrecord.OfAllCauses(sent.Failed); n > 0 && !j.Excused(j.Plan).InDoubt && !j.WasCutShort() { // or the end of the trial may be the cause
		found = append(found, finding.CodeUnconfirmed.Reason("unconfirmed: the publishers gave up on %d of %d messages: %s",
			n, sent.Published, commonestCause(sent.Failed)).Counting(n, sent.Published))
	}
	return found
}

// commonestCause names the cause of the most messages. byCause must not be empty.
func commonestCause(byCause map[string]int64) string {
	causes := slices.Sorted(maps.Keys(byCause))
	cause := slices.MaxFunc(causes, func(a, b string) int { return cmp.Compare(byCause[a], byCause[b]) })
	if len(causes) == 1 {
		return cause
	}
	return fmt.Sprintf("%s (%d of them)", cause, byCause[cause])
}

// judgeReplies judges the replies that the server has not accepted.
func (j *judgement) judgeReplies(*runrecord.Record) {
	j.addWithPrefix("warm-up: replies: ", j.refusals(&j.Replies[stamped.PhaseWarmup]))
	j.addWithPrefix("replies: ", j.refusals(&j.Replies[stamped.PhaseMeasure]))
}
