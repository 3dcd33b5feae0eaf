package watch

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"felix/internal/experiment"
	"felix/internal/judge/proviso"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Result returns the main figures of a valid trial, or only the first if brief is set, and otherwise what went wrong.
func Result(r *runrecord.Record, brief bool) (text string) {
	switch r.Outcome() {
	case runrecord.Interrupted:
		return "INTERRUPTED"
	case runrecord.Failed:
		firstLine, _, _ := strings.Cut(*r.Error, "\n")
		if cause, _ := r.Why(); brief { // the verdict quotes the rest
			firstLine = string(cause)
		}
		return "FAILED: " + firstLine
	case runrecord.Invalid:
		text = "INVALID: " + strings.Join(r.Reasons, "; ")
		if advice := r.Hint(); advice != "" {
			text += "; hint: " + advice
		}
	default:
		figures := append(runkind.ProgressText(r), proviso.Of(r).Brief())
		if brief {
			return cmp.Or(figures[0], "valid")
		}
		text = cmp.Or(strings.TrimSpace(strings.Join(figures, "  ")), "valid")
	}
	if r.Host.Noisy() {
		text += " " + r.Host.Noise.Grade
	}
	return text
}

// standing words a load for a log, as "lone messages: p50 +4.1 % [-2.0, +9.3], n=6".
func standing(l experiment.Load) string {
	return strings.Join(strings.Fields(fmt.Sprintf("%s: %s %s %s", l.Name, l.Metric.Label(), l.Change.Percent(), interval(l))), " ") +
		fmt.Sprintf(", n=%d", l.Pairs)
}

func interval(l experiment.Load) string {
	if !optional.Finite(l.Change.Low) || !optional.Finite(l.Change.High) || l.Change.TellsNothing() {
		return ""
	}
	return l.Change.Interval()
}

// table returns a row for each load, with a line break after the last. Samples that show nothing share one, as do the
// smallest changes if there are many.
func table(loads []experiment.Load) string {
	const wide, widthOfOthers = 100, 56 // columns
	const mostRows = 16
	shown := slices.DeleteFunc(slices.Clone(loads), func(l experiment.Load) bool { return l.Sampled && l.Decided })
	if len(loads) == 0 {
		return ""
	}
	quiet, cut := len(loads)-len(shown), max(0, len(shown)-mostRows)
	if cut > 0 {
		slices.SortStableFunc(shown, func(a, b experiment.Load) int { return cmp.Compare(b.Change.Size(), a.Change.Size()) })
		shown = shown[:mostRows]
	}
	values, nameWidth := display.Width() >= wide, display.Width()-widthOfOthers
	if values {
		nameWidth -= len("100.0 -> 100.0 MB/s  ")
	}
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	row := func(name, figure, baseAndHead string, rest ...string) {
		cells := []string{phrase.Cut(name, max(nameWidth, 12)), phrase.Cut(figure, 14)}
		if values {
			cells = append(cells, baseAndHead)
		}
		fmt.Fprintln(w, strings.Join(append(cells, rest...), "\t"))
	}
	row("load", "figure", "base -> head", "change", "interval", "n", "")
	for _, l := range shown {
		row(l.Name, l.Metric.Label(), l.Change.Values(), l.Change.Percent(), interval(l), strconv.Itoa(l.Pairs), phrase.Either(l.Decided, "done", "open"))
	}
	_ = w.Flush() // a Builder takes everything
	if cut > 0 {
		fmt.Fprintf(&text, "%s a smaller change\n", phrase.Plural(cut, "more load has", "more loads have"))
	}
	if quiet > 0 {
		fmt.Fprintf(&text, "%s no change\n", phrase.Plural(quiet, "more load was sampled, and shows", "more loads were sampled, and show"))
	}
	return text.String()
}
