package main

import (
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/load"
	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// page assembles the HTML report on one or more sessions (recorded series of benchmark trials): verdict, charts, results
// table, timelines and test setup. It also returns the CSS for the charts.
func (sr *sessionReport) page(say load.Say) (p *report.Page, css string, err error) {
	data, err := sr.chartData(say)
	if err != nil {
		return nil, "", err
	}
	pictures, skipped := chart.PicturesOf(data)
	for _, s := range skipped {
		say("not drawn: %s: %s", s.Name, s.Reason)
	}
	first := sr.sessions[0].Session
	p = &report.Page{
		When: sr.subtitle(), Notes: first.Notes,
		TableNote: "[ ] is the 95 % interval of the median, or with * the range of all trials.",
	}
	if err := sr.addVerdict(p, pictures, say); err != nil {
		return nil, "", err
	}
	if err := sr.addLimits(p); err != nil {
		return nil, "", err
	}
	sr.addExplanation(p, say) // may replace p.Verdict, so it must run before p.Title is set
	sr.warnOfUnequalPromises(p)
	p.Title = p.Verdict + " · " + filepath.Base(first.Dir)
	css, err = addCharts(p, pictures, say)
	if err != nil {
		return nil, "", err
	}
	sr.addTable(p)
	if err := sr.addRuns(p, say); err != nil {
		return nil, "", err
	}
	if err := sr.addFacts(p); err != nil {
		return nil, "", err
	}
	return p, css, nil
}

// subtitle returns a line with the session names and the start time and machine of the first session.
func (sr *sessionReport) subtitle() string {
	var names []string
	for _, s := range sr.sessions {
		names = append(names, filepath.Base(s.Session.Dir))
	}
	first := sr.sessions[0]
	host := "unknown machine"
	if i := slices.IndexFunc(first.Cells, func(c cells.Cell) bool { return c.HostName != "" }); i >= 0 {
		host = first.Cells[i].HostName
	}
	return strings.Join(names, ", ") + " · " + first.Session.StartedAt.Format("2 January 2006, 15:04 MST") + " · " + host
}

// maxCharts is the maximum number of charts per page. Nobody scrolls through more, and each chart adds about 40 kB.
const maxCharts = 10

// addCharts renders each picture twice, for wide and for narrow screens. It returns the CSS shared by all charts.
func addCharts(p *report.Page, pictures []chart.Picture, say load.Say) (css string, err error) {
	if n := len(pictures); n > maxCharts {
		note := fmt.Sprintf("This page has the first %d of %d charts. analysis charts draws all of them.", maxCharts, n)
		p.Notes = append(slices.Clone(p.Notes), note)
		pictures = pictures[:maxCharts]
	}
	var sheet chart.Sheet
	for _, picture := range pictures {
		figure := picture.Figure
		if trials, ok := figure.(*chart.Trials); ok { // the original title and caption would repeat the page's verdict
			renamed := *trials
			renamed.Title, renamed.Caption = "Every trial", ""
			figure = &renamed
		}
		wide, err := sheet.Draw(figure, chart.Wide)
		var empty *chart.EmptyError
		if errors.As(err, &empty) {
			say("not drawn: %s: %s", picture.Name, empty.Reason)
			continue
		}
		if err != nil {
			return "", err
		}
		narrow, err := sheet.Draw(figure, chart.Narrow)
		if err != nil {
			return "", err
		}
		// template.HTML is safe here: package chart generates the SVG and escapes all text in it.
		p.Charts = append(p.Charts, report.Chart{Kind: picture.Kind, Wide: template.HTML(wide), Narrow: template.HTML(narrow)})
	}
	return sheet.CSS(), nil
}

// addFacts adds the test setup to the page: machine, builds, environment, non-default settings and command line.
func (sr *sessionReport) addFacts(p *report.Page) error {
	add := func(name, value string) {
		if value != "" {
			p.Facts = append(p.Facts, report.Fact{Name: name, Value: value})
		}
	}
	add("Machine", sr.joinDistinct(func(c *cells.Cell) string { return c.HostName }))
	add("Commit", sr.joinDistinct(commitText))
	add("Built with", sr.joinDistinct(func(c *cells.Cell) string {
		return c.Build.Go + ", quic-go " + optional.OrZero(c.Build.QuicGo)
	}))
	add("Environment", sr.joinDistinct(func(c *cells.Cell) string {
		var variables []string
		for _, name := range slices.Sorted(maps.Keys(c.Env)) {
			variables = append(variables, name+"="+c.Env[name])
		}
		return strings.Join(variables, " ")
	}))
	settings, err := sr.settings()
	if err != nil {
		return err
	}
	add("Settings", cmp.Or(settings, "all at their defaults"))
	if n := sr.sessions[0].Session.Trials; n != nil {
		add("Trials", fmt.Sprintf("%d of each cell, each in a fresh process", *n))
	}
	var commands []string
	for _, s := range sr.sessions {
		if len(s.Session.Command) > 0 {
			commands = append(commands, phrase.Shell(s.Session.Command...))
		}
	}
	p.Command = strings.TrimSpace(strings.Join(commands, "\n"))
	return nil
}

// joinDistinct applies textOf to every cell (the trials of one benchmark case) and joins the distinct, non-empty results with
// semicolons.
func (sr *sessionReport) joinDistinct(textOf func(*cells.Cell) string) string {
	var texts []string
	for _, c := range sr.cells() {
		if text := textOf(&c); text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "; ")
}

// commitText describes the commit that a cell measured. In a comparison, the name of the side comes first: "head: 4f2c1a9e".
func commitText(c *cells.Cell) string {
	commit := optional.OrZero(c.Build.Commit)
	if commit != "" && optional.OrZero(c.Build.Dirty) {
		commit += " with uncommitted changes"
	}
	if c.Arm == "" {
		return commit
	}
	return strings.TrimSpace(c.Arm + ": " + commit)
}

// settings returns the settings that the user changed, as "broker.KEY=VALUE ...". It reads them from one typical run per cell.
func (sr *sessionReport) settings() (string, error) {
	var chosen []string
	add := func(section string, settings map[string]runrecord.Setting) {
		for _, key := range slices.Sorted(maps.Keys(settings)) {
			text := fmt.Sprintf("%s.%s=%v", section, key, settings[key].Value)
			if setByUser(settings[key]) && !slices.Contains(chosen, text) {
				chosen = append(chosen, text)
			}
		}
	}
	for _, s := range sr.sessions {
		typical := s.typicalRuns(len(s.Cells))
		records, err := s.fullRecords(typical)
		if err != nil {
			return "", err
		}
		for _, run := range typical {
			config := &records[run.line].Config
			add("broker", config.Broker)
			add("client", config.Client)
			add("transport", config.Transport)
			add("system", config.System)
		}
	}
	return strings.Join(chosen, " "), nil
}

// setByUser reports whether the user chose a setting. Defaults do not count, nor do values that the benchmark itself sets for
// a case, trial or policy.
func setByUser(s runrecord.Setting) bool {
	return s.From != "default" && s.From != "case" && s.From != "trial" && !strings.HasPrefix(s.From, "policy ")
}
