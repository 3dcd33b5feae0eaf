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

// page returns the HTML page about the sessions of the report, and the CSS of its charts. A session is a series of benchmark
// trials. Its cells sum up the trials of each case.
func (x *sessionReport) page(say load.Say) (p *report.Page, css string, err error) {
	data, err := x.chartData(say)
	if err != nil {
		return nil, "", err
	}
	pictures, skipped := chart.PicturesOf(data)
	for _, s := range skipped {
		say("not drawn: %s: %s", s.Name, s.Reason)
	}
	first := x.sessions[0].Session
	p = &report.Page{
		When: x.when(), Notes: first.Notes,
		TableNote: "[ ] is the 95 % interval of the median, or with * the range of all trials.",
	}
	if err := x.addVerdict(p, pictures, say); err != nil {
		return nil, "", err
	}
	if err := x.addLimits(p); err != nil {
		return nil, "", err
	}
	x.addExplanation(p, say) // it may replace the verdict, so the title comes later
	x.warnOfPromises(p)
	p.Title = p.Verdict + " · " + filepath.Base(first.Dir)
	css, err = addCharts(p, pictures, say)
	if err != nil {
		return nil, "", err
	}
	x.addTable(p)
	if err := x.addRuns(p, say); err != nil {
		return nil, "", err
	}
	if err := x.addFacts(p); err != nil {
		return nil, "", err
	}
	return p, css, nil
}

// when names the sessions, the date of the first one, and the machine.
func (x *sessionReport) when() string {
	var names []string
	for _, s := range x.sessions {
		names = append(names, filepath.Base(s.Session.Dir))
	}
	first := x.sessions[0]
	host := "unknown machine"
	if i := slices.IndexFunc(first.Cells, func(c cells.Cell) bool { return c.HostName != "" }); i >= 0 {
		host = first.Cells[i].HostName
	}
	return strings.Join(names, ", ") + " · " + first.Session.StartedAt.Format("2 January 2006, 15:04 MST") + " · " + host
}

// mostCharts is the most charts of a page. Nobody scrolls through more, and each takes some 40 kB.
const mostCharts = 10

// addCharts draws the pictures, each for a laptop and for a phone. It returns the CSS that they share.
func addCharts(p *report.Page, pictures []chart.Picture, say load.Say) (css string, err error) {
	if n := len(pictures); n > mostCharts {
		note := fmt.Sprintf("This page has the first %d of %d charts. analysis charts draws all of them.", mostCharts, n)
		p.Notes = append(slices.Clone(p.Notes), note)
		pictures = pictures[:mostCharts]
	}
	var sheet chart.Sheet
	for _, picture := range pictures {
		figure := picture.Figure
		if trials, ok := figure.(*chart.Trials); ok { // its title and caption sum up the session, as the page's verdict does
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
		// The drawings are our own, and their texts are escaped, so the template need not escape them.
		p.Charts = append(p.Charts, report.Chart{Kind: picture.Kind, Wide: template.HTML(wide), Narrow: template.HTML(narrow)})
	}
	return sheet.CSS(), nil
}

// addFacts adds the machine, the builds, the settings that are not at their defaults, and the command.
func (x *sessionReport) addFacts(p *report.Page) error {
	add := func(name, value string) {
		if value != "" {
			p.Facts = append(p.Facts, report.Fact{Name: name, Value: value})
		}
	}
	add("Machine", x.ofAllCells(func(c *cells.Cell) string { return c.HostName }))
	add("Commit", x.ofAllCells(commitText))
	add("Built with", x.ofAllCells(func(c *cells.Cell) string { return c.Build.Go + ", quic-go " + optional.OrZero(c.Build.QuicGo) }))
	add("Environment", x.ofAllCells(func(c *cells.Cell) string {
		var variables []string
		for _, name := range slices.Sorted(maps.Keys(c.Env)) {
			variables = append(variables, name+"="+c.Env[name])
		}
		return strings.Join(variables, " ")
	}))
	settings, err := x.settings()
	if err != nil {
		return err
	}
	add("Settings", cmp.Or(settings, "all at their defaults"))
	if n := x.sessions[0].Session.Trials; n != nil {
		add("Trials", fmt.Sprintf("%d of each cell, each in a fresh process", *n))
	}
	var commands []string
	for _, s := range x.sessions {
		if len(s.Session.Command) > 0 {
			commands = append(commands, phrase.Shell(s.Session.Command...))
		}
	}
	p.Command = strings.TrimSpace(strings.Join(commands, "\n"))
	return nil
}

// ofAllCells returns a text about each cell, such as its machine. Cells with the same text share it.
func (x *sessionReport) ofAllCells(textOf func(*cells.Cell) string) string {
	var texts []string
	for _, c := range x.cells() {
		if text := textOf(&c); text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "; ")
}

// commitText returns the commit that a cell measured. If builds are compared, their names come first, as "head: 4f2c1a9e".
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

// settings returns the settings that the user chose, as "broker.KEY=VALUE ...", from the records of typical runs.
func (x *sessionReport) settings() (string, error) {
	var chosen []string
	add := func(section string, settings map[string]runrecord.Setting) {
		for _, key := range slices.Sorted(maps.Keys(settings)) {
			text := fmt.Sprintf("%s.%s=%v", section, key, settings[key].Value)
			if setByUser(settings[key]) && !slices.Contains(chosen, text) {
				chosen = append(chosen, text)
			}
		}
	}
	for _, s := range x.sessions {
		typical := s.typicalRuns(mostRuns)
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

// setByUser reports whether a setting is neither a default nor what the benchmark itself sets for a case or a policy.
func setByUser(s runrecord.Setting) bool {
	return s.From != "default" && s.From != "case" && s.From != "trial" && !strings.HasPrefix(s.From, "policy ")
}
