package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// addSetup adds the section of the HTML report that says how the results were measured: machine,
// builds, environment, changed settings and command line. Items without a value are omitted.
func (sr *Report) addSetup(p *Page) error {
	settings, err := sr.settingFacts()
	if err != nil {
		return err
	}
	var labels, commits []string
	for _, side := range sr.sessions {
		s := side.Session
		if s.Label != "" {
			labels = append(labels, s.Label)
		}
		if s.Server != nil && s.Server.Commit != optional.OrZero(s.Build.Commit) && s.Kind != store.SessionKindAB {
			commits = append(commits, s.Server.Short()+" ("+s.Server.Subject+")")
		}
		commits = append(commits, s.MixedCommits()...)
	}
	items := []Fact{
		{Name: "Label", Value: strings.Join(labels, "; ")},
		{Name: "Commit of the server", Value: strings.Join(commits, "; ")},
		{Name: "Machine", Value: sr.joinDistinct(func(c *bycase.MeasuredCase) string { return c.HostName })},
		{Name: "Commit", Value: sr.commitsText()},
		{Name: "Built with", Value: sr.joinDistinct(toolchainText)},
	}
	items = append(items, sr.serverFacts()...)
	items = append(items, []Fact{
		{Name: "Client library", Value: sr.joinDistinct(func(c *bycase.MeasuredCase) string { return optional.OrZero(c.Versions.Client) })},
		{Name: "Environment", Value: sr.joinDistinct(environmentText)},
		{Name: "Trials", Value: trialsPerCellText(sr.sessions[0].Session)},
	}...)
	for _, item := range slices.Concat(items, settings, sr.namedLevels()) {
		if item.Value != "" {
			p.Facts = append(p.Facts, item)
		}
	}
	sr.addRepeat(p)
	return nil
}

// joinDistinct applies textOf to every cell and joins the distinct, non-empty results with
// semicolons. Cells usually agree, for example on the machine, which then appears once.
func (sr *Report) joinDistinct(textOf func(*bycase.MeasuredCase) string) string {
	var texts []string
	for _, c := range sr.cells() {
		text := textOf(&c)
		if text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "; ")
}

// commitsText returns "" if no commit is known.
func (sr *Report) commitsText() string {
	commits := sr.joinDistinct(func(c *bycase.MeasuredCase) string { return optional.OrZero(c.Build.Commit) })
	return phrase.Either(commits == "", "", sr.joinDistinct(commitText))
}

// commitText describes the commit that a cell measured. In a comparison, the name of the side comes
// first: "head: 4f2c1a9e".
func commitText(c *bycase.MeasuredCase) string {
	commit := optional.OrZero(c.Build.Commit)
	if commit != "" && optional.OrZero(c.Build.Dirty) {
		commit += " with uncommitted changes"
	}
	if c.Arm == "" {
		return commit
	}
	return c.Arm + ": " + cmp.Or(commit, "unknown")
}

func toolchainText(c *bycase.MeasuredCase) string {
	compiler := c.Build.Go + phrase.Either(c.Build.PGO, " with PGO", "")
	if !c.UsesQUIC() {
		return compiler
	}
	return strings.TrimSuffix(compiler+", quic-go "+optional.OrZero(c.Build.QuicGo), ", quic-go ") // either may be unknown
}

// environmentText lists the recorded environment variables as "NAME=VALUE ...", sorted by name.
func environmentText(c *bycase.MeasuredCase) string {
	return strings.Join(phrase.Assignments(c.Env), " ")
}

func trialsPerCellText(s *store.Session) string {
	if s.Trials == nil {
		return ""
	}
	most := phrase.Either(s.Grid != nil && s.Grid.Adaptive, "up to %d pairs for each change", "%d of each case")
	return fmt.Sprintf(most, *s.Trials) + ", each in a fresh process"
}
