package unvaried

import (
	"slices"

	"felix/internal/record/runrecord"
)

// Obstacles is a set of reasons why a difference between two sides cannot be put down to what was compared.
type Obstacles uint16

const (
	UnknownHost Obstacles = 1 << iota
	OtherHost
	Instrumented
	DistortingBuild
	MixedBuilds // on one side
	OtherToolchain
	OtherBench
	Imposed        // the bench has run one system under unequal conditions; see Find
	OtherMeasuring // an older bench has distorted a metric on one side
	OtherOrigin    // the kernel has told a metric on one side, and the server on the other

	// Unfit are the obstacles that no command accepts.
	Unfit = OtherHost | Instrumented | DistortingBuild
)

// Has reports whether o has any of the others.
func (o Obstacles) Has(others Obstacles) bool { return o&others != 0 }

// Between is the one rule for whether two sides are comparable in the metrics. It returns those of o that stand in the way.
// Each command chooses o. A gate, for example, demands one toolchain, whereas a comparison of old sessions only names the change.
func (o Obstacles) Between(base, head Side, metrics ...runrecord.Metric) (found Obstacles) {
	for one := UnknownHost; one <= OtherOrigin; one <<= 1 {
		if o.Has(one) && one.stands(base, head, metrics) {
			found |= one
		}
	}
	return found
}

func (o Obstacles) stands(base, head Side, metrics []runrecord.Metric) bool {
	measured := len(base.Trials) > 0 && len(head.Trials) > 0
	switch o {
	case UnknownHost:
		return base.Host.Fingerprint == "" || head.Host.Fingerprint == ""
	case OtherHost:
		return len(Host.Count(base, head)) > 1 || len(CPUModel.Count(base, head)) > 1
	case Instrumented:
		return len(Instruments.Count(base, head)) > 0
	case DistortingBuild:
		return len(BuildFlags.Count(base, head)) > 0
	case MixedBuilds:
		return len(Program.Count(base)) > 1 || len(Program.Count(head)) > 1
	case OtherToolchain:
		return Go.Differs(base, head)
	case OtherBench:
		return Bench.Differs(base, head)
	case Imposed:
		return measured && base.Case.System == head.Case.System && len(Find(base, head).Imposed()) > 0
	case OtherMeasuring:
		return measured && !base.Measuring.Comparable(head.Measuring, metrics...)
	default:
		return slices.ContainsFunc(metrics, func(m runrecord.Metric) bool { return base.Measuring.MixesOrigins(head.Measuring, m) })
	}
}
