package proviso

import (
	"slices"

	"felix/internal/plan/runsize"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// Kind is one thing that changes the meaning of a figure. The gravest comes first.
type Kind uint8

const (
	Dropped Kind = iota
	Lost
	Refused
	Unconfirmed
	Behind
	RateMissed
	OverQuota
	Falling
	Cold
	Drifts
	Unsteady
	Held
	Timeout
	Throttled
	SlowLink
	Undersized
	ShortDrain
	Capped
	Perturbed

	kindCount
	countedKinds = Behind // those before it count messages
)

// row describes a Kind. Those that count messages have a tally, and the others a condition.
type row struct {
	mark    string // in the row of a table
	words   string // in a first line
	meaning string // in a legend
	tally   func(*runrecord.Record) (n, of int64)
	applies condition
}

type condition func(*runrecord.Record) bool

var rows = [kindCount]row{
	Dropped:     {"dropped", "DROPPED", "the figures leave out deliveries that the system has dropped", dropped, nil},
	Lost:        {"lost", "LOST", "the figures leave out deliveries that never arrived", lost, nil},
	Refused:     {"refused", "REFUSED", "the figures leave out messages that the server did not accept", refused, nil},
	Unconfirmed: {"unconfirmed", "UNCONFIRMED", "the figures leave out messages whose publish has failed", unconfirmed, nil},
	Behind:      {"behind", "subscribers FELL BEHIND", "the subscribers fell behind, so messages waited for earlier ones", nil, fellBehind},
	RateMissed:  {"rate missed", "rate NOT REACHED", "the figures are those of a lower rate than --rate", nil, missedRate},
	OverQuota:   {"CPU quota", "server THROTTLED by its quota", "the server was stopped at its CPU quota", nil, has(finding.CodeServerThrottled)},
	Falling:     {"falling", "STILL FALLING", "the latency still fell during the measurement", nil, has(finding.CodeStillFalling)},
	Cold:        {"cold", "not warmed up", "the warm-up ended before the system had settled", nil, has(finding.CodeShortWarmup)},
	Drifts:      {"drifts", "drifts", "the latency kept rising, or the rate kept falling", nil, drifts},
	Unsteady:    {"unsteady", "unsteady", "the rate changed much during a trial, so its mean says little", nil, has(finding.CodeUnsteadyFlow)},
	Held: {
		"window", "held by our window", "a window or the lead of the bench may have set the rate", nil,
		has(finding.CodeWindowLimited, finding.CodeLeadBound),
	},
	Timeout:    {"timeout", "until our timeout", "a timeout of the bench's client may have set the time", nil, has(finding.CodeClientTimeout)},
	Throttled:  {"throttled", "throttled", "a process was stopped at the CPU limit of its cgroup", nil, has(finding.CodeThrottled)},
	SlowLink:   {"link", "link overloaded", "the emulated link was overloaded, so it delayed or dropped more than --link says", nil, (*runrecord.Record).LinkWasSlow},
	Undersized: {"undersized", "undersized", "the run was so small that its rate may be that of a buffer", nil, has(finding.CodeUndersized)},
	ShortDrain: {"short", "too short", "the backlog was read too quickly for an exact rate", nil, drainWasShort},
	Capped:     {"capped", "capped", "trials ended early, at a limit of deliveries or of time", nil, wasCapped},
	Perturbed:  {"perturbed", "perturbed", "an instrument such as a profiler slowed the run down", nil, wasPerturbed},
}

// Mark returns the short name of k, as "behind".
func (k Kind) Mark() string { return rows[k].mark }

// Meaning explains the Mark.
func (k Kind) Meaning() string { return rows[k].meaning }

func has(codes ...finding.Code) condition {
	return func(r *runrecord.Record) bool { return r.Has(codes...) }
}

// dropped counts the missing deliveries that the system owns up to, and lost the others. An outage may reset its counters.
func dropped(r *runrecord.Record) (n, of int64) {
	uncounted, of := lost(r)
	return max(0, r.Counts.Lost-uncounted), of
}

func lost(r *runrecord.Record) (n, of int64) {
	if r.Case.RunKind().Outage {
		return max(0, r.Counts.Lost), r.Counts.Expected
	}
	return max(0, r.Counts.Unaccounted), r.Counts.Expected
}

func refused(r *runrecord.Record) (n, of int64) {
	return runrecord.OfAllCauses(r.Counts.Refused), r.Counts.Published
}

// unconfirmed leaves out an outage, whose figure is the very time in which publishes fail. So do fellBehind and missedRate.
func unconfirmed(r *runrecord.Record) (n, of int64) {
	if r.Case.RunKind().Outage {
		return 0, r.Counts.Published
	}
	return runrecord.OfAllCauses(r.Counts.Failed), r.Counts.Published
}

func fellBehind(r *runrecord.Record) bool {
	kind := r.Case.RunKind()
	return !kind.Outage && kind.End.AtOtherClient &&
		r.Has(finding.CodeAcksAhead, finding.CodeRateNotSustained, finding.CodeDrainTooSlow, finding.CodeBacklogNotDrained,
			finding.CodeSubscribersBusy)
}

func missedRate(r *runrecord.Record) bool {
	kind := r.Case.RunKind()
	acksFellBehind := !kind.End.AtOtherClient && r.Has(finding.CodeRateNotSustained)
	return !kind.Outage && (acksFellBehind || r.Has(finding.CodeRateNotAchieved, finding.CodeGeneratorBound))
}

func drifts(r *runrecord.Record) bool {
	return slices.ContainsFunc(r.Drift, func(d runrecord.Drift) bool { return d.Of == runrecord.DriftLatency || d.Of == runrecord.DriftRate })
}

func drainWasShort(r *runrecord.Record) bool { return r.Backlog != nil && r.Has(finding.CodeTooShort) }
func wasCapped(r *runrecord.Record) bool     { return runsize.Grade(r.SizeGrade) == runsize.GradeCapped }
func wasPerturbed(r *runrecord.Record) bool  { return len(r.Perturbed) > 0 }
