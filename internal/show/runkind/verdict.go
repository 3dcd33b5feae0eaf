package runkind

import (
	"felix/internal/judge/absolute"
	"felix/internal/judge/evidence"
	"felix/internal/show/display"
)

// Verdict words the verdict on a run without a base, in the lines that end the output of latencydemo and of matrix run.
// A command leaves out those that its other output has.
type Verdict struct{ *absolute.RunVerdict }

// VerdictOf returns the lines of v.
func VerdictOf(v *absolute.RunVerdict) Verdict { return Verdict{v} }

// AddFaults adds a line that names the faults, if there are any.
func (v Verdict) AddFaults(p *display.Page) {
	if v.Faults != "" {
		p.Toned(display.Bad, "FAULT", "%s", v.Faults)
	}
}

// AddAllowed adds a line with the anomalies of the valid trials, if there are any.
func (v Verdict) AddAllowed(p *display.Page) {
	if allowed := v.Trials.Allowed(); allowed != "" {
		p.Toned(display.Doubtful, "allowed", "%s, warm-up included", allowed)
	}
}

// AddWarnings adds a line with the warnings about the server in the valid trials, if there are any.
func (v Verdict) AddWarnings(p *display.Page) {
	if warnings := v.Trials.Warnings(); warnings != "" {
		p.Toned(display.Doubtful, "warning", "about the server: %s", warnings)
	}
}

// AddLimits adds a line for each limit and case.
func (v Verdict) AddLimits(p *display.Page) {
	for _, l := range v.Limits {
		switch {
		case l.Moot:
			p.Line("limit", "%s", l)
		case l.Answer == evidence.Pass:
			p.Toned(display.Good, "limit", "%s", l)
		case l.Answer == evidence.Fail:
			p.Toned(display.Bad, "LIMIT", "%s", l)
		default:
			p.Toned(display.Doubtful, "limit", "%s", l)
		}
	}
}
