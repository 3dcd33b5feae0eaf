// Package finding says what a trial can find: the table of all codes, whose doing each is, and which of several explains the
// others. It knows no record, so that whatever sees a fault can name it.
package finding

import (
	"fmt"
	"slices"

	"felix/internal/plan/advice"
)

// Blame says whose doing a finding is.
type Blame string

const (
	BlameServer  Blame = "server" // the system under test, which for Felix includes its client
	BlamePath    Blame = "path"   // with --sub-stream: some part of the way from one stream to the other, and it is unknown which
	BlameBench   Blame = "bench"
	BlameMachine Blame = "machine"
	BlameCase    Blame = "case" // what the user has asked for
)

// OfSystem reports whether b lies with what was measured.
func (b Blame) OfSystem() bool { return b == BlameServer || b == BlamePath }

// Finding is one thing that a trial has found. Programs decide on Code, Blame and Counts. Text and Hint are for people.
type Finding struct {
	Code  Code  `json:"code"`  // the kind of finding
	Blame Blame `json:"blame"` // whose doing it is
	// Invalidates tells a reason why the trial is not valid from a warning.
	Invalidates bool           `json:"invalidates"`      // true for a reason why the trial is not valid, false for a warning
	Counts      FindingCounts  `json:"counts,omitzero"`  // set if there is something to count
	Text        string         `json:"text"`             // what has happened
	Hint        string         `json:"hint,omitempty"`   // what to do; in a record, only the first finding of a code has it
	Advice      *advice.Advice `json:"advice,omitempty"` // the ways of which the hint tells, the best first; missing unless flags help
}

// FindingCounts says how many messages, deliveries or events a finding is about.
type FindingCounts struct {
	N  int64 `json:"n"`            // how many
	Of int64 `json:"of,omitempty"` // out of how many; missing if there is no total, or it is unknown
}

// Reason returns a finding that makes a trial invalid.
func (c Code) Reason(format string, args ...any) Finding {
	f := c.Warning(format, args...)
	f.Invalidates = true
	return f
}

// Warning returns a finding that leaves a trial valid.
func (c Code) Warning(format string, args ...any) Finding {
	info := c.Info()
	return Finding{Code: c, Blame: info.Blame, Text: fmt.Sprintf(format, args...), Hint: info.Hint}
}

// Warnings returns a warning for each text that is not empty.
func (c Code) Warnings(texts ...string) Findings {
	var found Findings
	for _, text := range texts {
		if text != "" {
			found = append(found, c.Warning("%s", text))
		}
	}
	return found
}

// Counting returns f with its counts.
func (f Finding) Counting(n, of int64) Finding {
	f.Counts = FindingCounts{N: n, Of: of}
	return f
}

// Advising returns f with a as its advice and its hint, unless a has no change.
func (f Finding) Advising(a advice.Advice, s advice.Spelling) Finding {
	if a.Change() != nil {
		f.Advice, f.Hint = &a, a.Hint(s)
	}
	return f
}

// Allowed returns f as a warning.
func (f Finding) Allowed() Finding {
	f.Invalidates = false
	return f
}

// Found reports whether f is a finding, and not the zero value, which stands for none.
func (f Finding) Found() bool { return f.Code != Code{} }

// IsFault reports whether f counts against the system under test.
func (f Finding) IsFault() bool { return f.Invalidates && f.Blame.OfSystem() }

func (f Finding) String() string { return f.Text }

// Findings are in the order in which they were made.
type Findings []Finding

// Reasons returns the findings that make a trial invalid.
func (all Findings) Reasons() Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return !f.Invalidates })
}

// Warnings returns the findings that leave a trial valid.
func (all Findings) Warnings() Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.Invalidates })
}

// Texts never returns nil, so that the result is encoded as a list.
func (all Findings) Texts() []string {
	texts := make([]string, len(all))
	for i, f := range all {
		texts[i] = f.Text
	}
	return texts
}

// First returns the first finding with one of the codes, or the zero value.
func (all Findings) First(codes ...Code) Finding {
	for _, f := range all {
		if slices.Contains(codes, f.Code) {
			return f
		}
	}
	return Finding{}
}

// Has reports whether a finding has one of the codes.
func (all Findings) Has(codes ...Code) bool { return all.First(codes...).Found() }

// Distinct returns each finding once, and each hint once, because thousands of subscribers may have the same complaint.
func (all Findings) Distinct() Findings {
	var kept Findings
	seen, hinted := map[Finding]bool{}, map[Code]bool{}
	for _, f := range all {
		bare := f
		bare.Hint, bare.Advice = "", nil
		switch {
		case seen[bare]:
		case hinted[f.Code]:
			kept = append(kept, bare)
		default:
			kept = append(kept, f)
		}
		seen[bare], hinted[f.Code] = true, true
	}
	return kept
}

// Excused takes from the server the blame for what follows if the user or the bench breaks a trial off: messages stay under
// way and connections end. What has arrived wrongly still counts.
func (all Findings) Excused(interrupted bool) Findings {
	ending := all.Reasons().First(CodeBenchProcessLost, CodeSignalled, CodeNoRoom, CodeOthersPublish)
	if interrupted {
		ending = Interruption()
	}
	if !ending.Found() {
		return all
	}
	all = slices.Clone(all)
	for i, f := range all {
		cause := f.Code.Info().Cause
		ownCrash := cause == CauseCrash && !interrupted // an interruption stops the server too
		if f.IsFault() && !cause.arrivedWrongly() && !ownCrash {
			all[i].Blame = ending.Blame
		}
	}
	return all
}

// Interruption returns the finding of a trial that the user has stopped.
func Interruption() Finding { return CodeInterrupted.Reason("interrupted") }
