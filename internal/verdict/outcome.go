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
	Pass                        // every gated metric is significantly below the pass margin
	Fail                        // a metric is significantly above the fail margin, or head has more slow or invalid trials
	Inconclusive                // still uncertain at the last look
	Continue                    // still uncertain, and more looks follow
)

var outcomeTexts = []string{
	CannotJudge:  "cannot_judge",
	Pass:         "pass",
	Fail:         "fail",
	Inconclusive: "inconclusive",
	Continue:     "continue",
}

// Exit codes of a process that runs the gate.
const (
	exitPass        = 0
	exitFail        = 1
	exitCannotJudge = 2
	exitUndecided   = 3
)

// ExitCode returns 0 for Pass, 1 for Fail, 2 for CannotJudge, and 3 for Inconclusive and Continue.
func (o Outcome) ExitCode() int {
	switch o {
	case Pass:
		return exitPass
	case Fail:
		return exitFail
	case Inconclusive, Continue:
		return exitUndecided
	default:
		return exitCannotJudge
	}
}

func (o Outcome) String() string { return textOf(outcomeTexts, int(o)) }

func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

func (o *Outcome) UnmarshalText(text []byte) error {
	return parse(o, "outcome", outcomeTexts, text)
}

// OnInconclusive is the policy that chooses the exit code of an inconclusive gate.
type OnInconclusive uint8

const (
	Neutral          OnInconclusive = iota // exit code 3, for the caller to handle
	FailInconclusive                       // exit code 1
	PassInconclusive                       // exit code 0
)

var onInconclusiveTexts = []string{
	Neutral:          "neutral",
	FailInconclusive: "fail",
	PassInconclusive: "pass",
}

func (p OnInconclusive) String() string { return textOf(onInconclusiveTexts, int(p)) }

func (p OnInconclusive) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p *OnInconclusive) UnmarshalText(text []byte) error {
	return parse(p, "on_inconclusive", onInconclusiveTexts, text)
}

// ExitCode is like Outcome.ExitCode, but applies the policy p to an inconclusive outcome.
func (p OnInconclusive) ExitCode(o Outcome) int {
	switch {
	case o == Inconclusive && p == FailInconclusive:
		return exitFail
	case o == Inconclusive && p == PassInconclusive:
		return exitPass
	}
	return o.ExitCode()
}

// The enumerations of this package, such as Outcome, appear as text in JSON and in messages. Each
// has a slice of texts, indexed by value.

// textOf returns texts[i], or a text such as "7?" for an invalid value.
func textOf(texts []string, i int) string {
	if i < len(texts) {
		return texts[i]
	}
	return fmt.Sprintf("%d?", i)
}

// parse sets *value to the index of text in texts. If text is unknown, the error names the field
// and lists the valid texts.
func parse[T ~uint8](value *T, field string, texts []string, text []byte) error {
	i := slices.Index(texts, string(text))
	if i < 0 {
		return fmt.Errorf("%s %q: want %s", field, text, oneOf(texts))
	}
	*value = T(i)
	return nil
}

// oneOf joins choices for a message: "a, b or c".
func oneOf(texts []string) string {
	if len(texts) < 2 {
		return strings.Join(texts, "")
	}
	last := len(texts) - 1
	return strings.Join(texts[:last], ", ") + " or " + texts[last]
}
