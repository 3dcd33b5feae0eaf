// Package verdict decides whether a change made something worse. Such a decision is called a gate. The package takes
// pairs of run records and returns a verdict with reasons. It reads no files and no clock, starts no processes and prints
// nothing.
//
// A pair is one trial of each arm, base (the old version) and head (the new one), run back to back. Each pair gives one
// value per metric, the change: log(head/base), with the sign chosen so that positive is worse. After certain numbers of
// pairs, the looks, the package tests whether the centre of the changes is certainly beyond the fail margin, or certainly
// within the pass margin.
package verdict

import (
	"fmt"
	"slices"
	"strings"
)

// Outcome is the result of a gate. The zero value is CannotJudge, so that an empty result never passes.
type Outcome uint8

const (
	CannotJudge  Outcome = iota // bad or missing input, arms that cannot be compared, or too few pairs to ever fail
	Pass                        // every gated metric is certainly less than the pass margin worse
	Fail                        // a metric is certainly more than the fail margin worse, or head has more bad trials
	Inconclusive                // still uncertain at the last look
	Continue                    // still uncertain, and more looks follow
)

var outcomeTexts = []string{"cannot_judge", "pass", "fail", "inconclusive", "continue"}

// ExitCode returns 0 for Pass, 1 for Fail, 2 for CannotJudge, and 3 for Inconclusive and Continue.
func (o Outcome) ExitCode() int {
	switch o {
	case Pass:
		return 0
	case Fail:
		return 1
	case Inconclusive, Continue:
		return 3
	}
	return 2
}

func (o Outcome) String() string { return textOf(outcomeTexts, int(o)) }

func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

func (o *Outcome) UnmarshalText(text []byte) error { return parse(o, "outcome", outcomeTexts, text) }

// OnInconclusive decides the exit code of an inconclusive gate.
type OnInconclusive uint8

const (
	Neutral          OnInconclusive = iota // exit code 3, for the caller to handle
	FailInconclusive                       // exit code 1
	PassInconclusive                       // exit code 0
)

var onInconclusiveTexts = []string{"neutral", "fail", "pass"}

func (p OnInconclusive) String() string { return textOf(onInconclusiveTexts, int(p)) }

func (p OnInconclusive) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p *OnInconclusive) UnmarshalText(text []byte) error {
	return parse(p, "on_inconclusive", onInconclusiveTexts, text)
}

// ExitCode returns the exit code of the outcome. For an inconclusive one, p decides.
func (p OnInconclusive) ExitCode(o Outcome) int {
	switch {
	case o == Inconclusive && p == FailInconclusive:
		return Fail.ExitCode()
	case o == Inconclusive && p == PassInconclusive:
		return Pass.ExitCode()
	}
	return o.ExitCode()
}

// textOf returns texts[i], or a text such as "7?" for an invalid value.
func textOf(texts []string, i int) string {
	if i < len(texts) {
		return texts[i]
	}
	return fmt.Sprintf("%d?", i)
}

// parse sets value to the index of text in texts. The error names the valid texts, and what they are for.
func parse[T ~uint8](value *T, what string, texts []string, text []byte) error {
	i := slices.Index(texts, string(text))
	if i < 0 {
		return fmt.Errorf("%s %q: want %s", what, text, oneOf(texts))
	}
	*value = T(i)
	return nil
}

// oneOf joins choices for a message: "a, b or c".
func oneOf(texts []string) string {
	if len(texts) < 2 {
		return strings.Join(texts, "")
	}
	return strings.Join(texts[:len(texts)-1], ", ") + " or " + texts[len(texts)-1]
}
