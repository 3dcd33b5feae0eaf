package gate

import (
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// repeatCommand returns the command that measures only the first case that has failed, or else the first with a fault of head.
// It is "" if there is none, or if the session has not stored its arguments.
func (x *Experiment) repeatCommand(reasons []verdict.Reason, faults verdict.Faults) string {
	firstOf := func(codes ...verdict.Code) int {
		return slices.IndexFunc(reasons, func(r verdict.Reason) bool { return r.Case != "" && slices.Contains(codes, r.Code) })
	}
	first := firstOf(verdict.CodeWorse, verdict.CodeBeyondLimit, verdict.CodeSlowMode)
	if fault := firstOf(verdict.CodeFault); fault >= 0 && (first < 0 || faults.BlameHead()) {
		first = fault
	}
	if first < 0 || len(x.RepeatArgs) == 0 || x.Arms[0].Grid == nil {
		return ""
	}
	command, cases := slices.Concat([]string{"matrix", KindAB}, x.RepeatArgs), x.Arms[0].Grid.Cells
	if len(cases) == 1 {
		return phrase.Shell(command...)
	}
	keys := phrase.Each(cases, func(c workload.PlannedCase) string {
		return pairing.CaseName(&runrecord.Record{Case: runrecord.Case{Key: c.Key(), Case: c.Case}}, x.ArmFactors...)
	})
	if name := bycase.PlainNames(keys)[reasons[first].Case]; name != "" {
		return phrase.Shell(append(command, "--case", name)...)
	}
	return ""
}
