package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
)

// Reason is one thing that a verdict has found. It is put into words only when it is printed, because only then is it known what
// its case and its sides are called. In JSON it is a sentence with the full name of the case.
type Reason struct {
	Code   Code
	Case   string           // "" if it is about no single case
	Metric runrecord.Metric // "" if it is about no single metric
	Arms   contrast.Sides   // the two that it compares, if there are more

	format string
	args   []any // as for fmt, but a Wording names each that is a side, a metric or shares
}

// Code says what kind of thing a Reason has found.
type Code uint8

const (
	CodeRemark      Code = iota // anything that has no code of its own
	CodeUnusable                // the input cannot be judged
	CodeDropped                 // too many pairs were dropped
	CodeNotJudged               // a metric or a case was left out
	CodeWorse                   // a metric is beyond its fail margin
	CodeBetter                  // a metric is better by more than that
	CodeOpen                    // something else than a metric is undecided, such as a limit or a slow mode
	CodeUndecided               // a metric is neither beyond its fail margin nor within its pass margin
	CodePassed                  // all metrics are within their pass margins
	CodeEnded                   // measuring ended before the gate had decided
	CodeSlowMode                // head has more slow trials
	CodeBeyondLimit             // head breaks a limit
	CodeWithinLimit             // head keeps a limit
	CodeFault                   // head has faults
	CodeMended                  // only base has faults
	CodeMethod                  // a note on the measuring, which cannot change the outcome
)

// Saying returns r with its words, which follow the name of its case.
func (r Reason) Saying(format string, args ...any) Reason {
	r.format, r.args = format, args
	return r
}

// Unusable returns the reason that the input cannot be judged.
func Unusable(err error) Reason { return Reason{Code: CodeUnusable}.Saying("%v", err) }

// Role stands for base or head among the arguments of Saying.
type Role bool

const (
	BaseSide Role = false
	HeadSide Role = true
)

// Wording holds the names that a reader knows. The zero value gives the full names of cases and metrics.
type Wording struct {
	Cases map[string]string // short names by full ones; a single case needs no name
	Sides contrast.Sides
}

// Name returns what the side is called.
func (w Wording) Name(side Role) string {
	base, head := w.Sides.Words()
	if side == HeadSide {
		return head
	}
	return base
}

// Of puts a reason into words.
func (w Wording) Of(r Reason) string {
	args := slices.Clone(r.args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case Role:
			args[i] = w.Name(arg)
		case *evidence.Shares:
			args[i] = arg.Text(w.Name(HeadSide), w.Name(BaseSide))
		case runrecord.Metric:
			if w.Cases != nil {
				args[i] = arg.Label()
			}
		}
	}
	text := fmt.Sprintf(r.format, args...)
	if short, known := w.Cases[r.Case]; r.Case != "" && (!known || len(w.Cases) > 1) {
		text = cmp.Or(short, r.Case) + ": " + text
	}
	if lead := w.lead(r); lead != "" {
		text = lead + ": " + text
	}
	if r.Arms.Named() {
		text = r.Arms.Head + " against " + r.Arms.Base + ": " + text
	}
	return text
}

// lead returns the words that stand before the name of the case.
func (w Wording) lead(r Reason) string {
	switch r.Code {
	case CodeWorse:
		return worseWord(r.Metric)
	case CodeBetter:
		return "better"
	case CodeNotJudged:
		return "not judged"
	case CodeSlowMode:
		return "a new slow mode"
	case CodeBeyondLimit:
		return "beyond a limit"
	case CodeWithinLimit:
		return "within a limit"
	case CodeMended:
		return "mended in " + w.Name(HeadSide)
	default:
		return ""
	}
}

// worseWord returns the words that describe a regression in m.
func worseWord(m runrecord.Metric) string {
	switch m {
	case runrecord.Stalls:
		return "more stalls"
	case runrecord.RSSGrowth:
		return "growing memory"
	case runrecord.P50Growth:
		return "slower over time"
	}
	switch m.Info().Kind {
	case runrecord.CostMetric:
		return "costlier"
	case runrecord.MemoryMetric:
		return "more memory"
	case runrecord.RateMetric, runrecord.LatencyMetric:
		return "slower"
	}
	return "worse"
}

// All puts the reasons into words.
func (w Wording) All(reasons []Reason) (sentences []string) {
	for _, r := range reasons {
		sentences = append(sentences, w.Of(r))
	}
	return sentences
}

func (r Reason) String() string { return Wording{}.Of(r) }

// Equal reports whether two reasons say the same.
func (r Reason) Equal(other Reason) bool { return r.String() == other.String() }

func (r Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText keeps the sentence, which has no code.
func (r *Reason) UnmarshalText(text []byte) error {
	*r = Reason{}.Saying("%s", string(text))
	return nil
}

// betweenArms returns the reasons as those of a comparison of arm b with arm a.
func betweenArms(a, b string, reasons []Reason) []Reason {
	reasons = slices.Clone(reasons)
	for i := range reasons {
		reasons[i].Arms = contrast.Sides{Base: a, Head: b}
	}
	return reasons
}
