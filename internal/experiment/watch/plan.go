package watch

import (
	"fmt"
	"io"
	"strings"

	"felix/internal/experiment"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Plan writes the lines of a plan, each with a label.
type Plan struct {
	io.Writer
	Brief bool // the trials are about to begin: a line is cut off, and not wrapped, and the last one names the session
}

// margin is as wide as a label.
const margin = "           "

// Room returns how many characters fit behind a label.
func (p Plan) Room() int { return display.Width() - len(margin) }

// Line writes one fact.
func (p Plan) Line(label, format string, args ...any) {
	text := secret.Hide(fmt.Sprintf("%-10s %s", label, fmt.Sprintf(format, args...)))
	if p.Brief {
		fmt.Fprintln(p, phrase.Cut(text, display.Width()))
	} else {
		fmt.Fprintln(p, strings.Join(display.Wrap(text, display.Width(), margin), "\n"))
	}
}

// Cases lists cases by their numbers from first on, each with the time that its next step takes.
func (p Plan) Cases(first int, names, times []string) {
	width := 0
	for _, name := range names {
		width = max(width, len(name))
	}
	for i, name := range names {
		fmt.Fprintf(p, "  %3d  %-*s  %s\n", first+i, width, name, times[i])
	}
}

// Outlook writes how much is recorded, and how long the rest takes. It warns if the budget is too short for that.
func (p Plan) Outlook(x *experiment.Experiment, policy experiment.Policy) {
	rest, takes := policy.Rest(x), ""
	if cases := len(x.Arms[0].Grid.Cells); rest > 0 {
		takes = "about " + phrase.About(rest) + phrase.Either(cases > 1, fmt.Sprintf(" for %d cases", cases), "")
	} else if x.Budget > 0 {
		takes = "up to " + x.Budget.String()
	}
	if n := len(x.Done()); n > 0 {
		p.Line("recorded", "%s already%s", phrase.Count(n, "trial"), phrase.Either(takes == "", "", "; the rest takes "+takes))
	} else if takes != "" {
		p.Line("duration", "%s", takes)
	}
	if p.Brief {
		fmt.Fprintf(p, "session    %s\n", x.Stored.Dir)
	}
	x.WarnOfBudget(rest)
}
