package main

import (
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
)

// maxCharts is the maximum number of charts per page. Nobody scrolls through more, and each chart
// adds about 40 kB.
const maxCharts = 10

// page assembles the HTML report, section by section from the top. It also returns the style sheet
// that the charts share. Charts that cannot be drawn for lack of data are reported through say.
func (sr *sessionReport) page(say load.Say) (p *report.Page, chartCSS string, err error) {
	pictures, err := sr.pictures(say)
	if err != nil {
		return nil, "", err
	}
	p = &report.Page{
		When:      sr.subtitle(),
		Notes:     sr.sessions[0].Session.Notes,
		TableNote: "[ ] is the 95 % interval of the median, or with * the range of all trials.",
	}
	if err := sr.addSummary(p, pictures, say); err != nil {
		return nil, "", err
	}
	chartCSS, err = addCharts(p, pictures, say)
	if err != nil {
		return nil, "", err
	}
	sr.addTable(p)
	if err := sr.addRuns(p, say); err != nil {
		return nil, "", err
	}
	if err := sr.addSetup(p); err != nil {
		return nil, "", err
	}
	return p, chartCSS, nil
}

// pictures selects the charts for all sessions together. Timelines of single runs are not among
// them, because the page's script draws those.
func (sr *sessionReport) pictures(say load.Say) ([]chart.Picture, error) {
	merged := chart.SessionData{Names: map[string]string{}}
	for _, s := range sr.sessions {
		data, err := s.chartData([]string{runsNone}, say)
		if err != nil {
			return nil, err
		}
		merged.Cells = append(merged.Cells, data.Cells...)
		merged.Stages = append(merged.Stages, data.Stages...)
		maps.Copy(merged.Names, data.Names)
	}
	for _, c := range sr.comparisons {
		merged.Comparisons = append(merged.Comparisons, forestOf(c))
	}

	pictures, skipped := chart.PicturesOf(merged)
	for _, s := range skipped {
		say("not drawn: %s: %s", s.Name, s.Reason)
	}
	return pictures, nil
}

// subtitle returns a line with the session names and the start time and machine of the first session.
func (sr *sessionReport) subtitle() string {
	var names []string
	for _, s := range sr.sessions {
		names = append(names, filepath.Base(s.Session.Dir))
	}
	first := sr.sessions[0]
	started := first.Session.StartedAt.Format("2 January 2006, 15:04 MST")
	host := "unknown machine"
	for i := range first.Cells {
		if name := first.Cells[i].HostName; name != "" {
			host = name
			break
		}
	}
	return strings.Join(names, ", ") + " · " + started + " · " + host
}

// addSummary fills in everything above the charts. The order matters: the explanation may replace
// the verdict, the warning extends it, and the title quotes the result.
func (sr *sessionReport) addSummary(p *report.Page, pictures []chart.Picture, say load.Say) error {
	if err := sr.addVerdict(p, pictures, say); err != nil {
		return err
	}
	if err := sr.addCapacityRanking(p); err != nil {
		return err
	}
	sr.addExplanation(p, say)
	sr.warnOfUnequalPromises(p)
	p.Title = p.Verdict + " · " + filepath.Base(sr.sessions[0].Session.Dir)
	return nil
}

// addCharts renders up to maxCharts pictures, each for wide and for narrow screens. It returns the
// style sheet that they share.
func addCharts(p *report.Page, pictures []chart.Picture, say load.Say) (css string, err error) {
	if len(pictures) > maxCharts {
		note := fmt.Sprintf("This page has the first %d of %d charts. analysis charts draws all of them.",
			maxCharts, len(pictures))
		p.Notes = append(slices.Clone(p.Notes), note) // the original slice belongs to the session
		pictures = pictures[:maxCharts]
	}
	var sheet chart.Sheet
	for _, picture := range pictures {
		figure := withoutVerdict(picture.Figure)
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
		p.Charts = append(p.Charts, report.Chart{
			Kind:   picture.Kind,
			Wide:   template.HTML(wide),
			Narrow: template.HTML(narrow),
		})
	}
	return sheet.CSS(), nil
}

// withoutVerdict gives the chart of all trials a neutral title, because its own title and caption
// would repeat the verdict of the page. Other figures are returned unchanged.
func withoutVerdict(figure chart.Figure) chart.Figure {
	trials, ok := figure.(*chart.Trials)
	if !ok {
		return figure
	}
	retitled := *trials
	retitled.Title = "Every trial"
	retitled.Caption = ""
	return &retitled
}
