package harm

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// Doubt is harm to the data of others that the bench cannot rule out.
type Doubt struct {
	Label  string // see Site
	Text   string // completes "the bench cannot rule out that"
	Remedy string // the right or the setting that would settle it, or ""
}

func (d Doubt) String() string { return d.Label + "the bench cannot rule out that " + d.Text }

// Doubts are those about one load.
type Doubts []Doubt

// DoubtsIn returns those of a look at the site with that label.
func DoubtsIn(look driver.Look, label string) (all Doubts) {
	for _, text := range look.Doubts {
		all = append(all, Doubt{label, text, look.Remedies[text]})
	}
	return all
}

// Admit returns a *cli.UsageError if there is a doubt. If the user has accepted them, it names them instead.
func (all Doubts) Admit(accepted bool) (finding.Findings, error) {
	if accepted || len(all) == 0 {
		return all.warnings(), nil
	}
	return nil, &cli.UsageError{Err: finding.CodeNotRuledOut.Errorf("%s", all.text()), Hint: all.hint()}
}

// mostNamed is needed because a case can have thousands of streams, with the same doubt about each.
const mostNamed = 8

func (all Doubts) text() string {
	text := all[0].String()
	for _, d := range all[1:min(len(all), mostNamed)] {
		text += "; " + d.Label + "nor that " + d.Text
	}
	if len(all) > mostNamed {
		text += fmt.Sprintf("; and it has %s", phrase.Count(int64(len(all)-mostNamed), "further doubt"))
	}
	return text
}

const accept = "accept the risk with --allow-unchecked"

func (all Doubts) hint() string {
	remedies := phrase.Distinct(phrase.Each(all, func(d Doubt) string { return d.Remedy }))
	switch known := slices.DeleteFunc(slices.Clone(remedies), func(r string) bool { return r == "" }); {
	case len(known) == 0:
		return "no right or setting settles that: use a server that nobody else needs, and " + accept
	case len(known) < len(remedies):
		return strings.Join(known, "; ") + "; no right or setting settles the rest, so you must also " + accept
	}
	return strings.Join(remedies, "; ") + "; or " + accept
}

func (all Doubts) warnings() (found finding.Findings) {
	for _, d := range all[:min(len(all), mostNamed)] {
		found = append(found, finding.CodeNotRuledOut.Warning("%s", d))
	}
	if len(all) > mostNamed {
		found = append(found, finding.CodeNotRuledOut.Warning("%sthe bench has %s", all[0].Label, phrase.Count(int64(len(all)-mostNamed), "further doubt")))
	}
	return found
}
