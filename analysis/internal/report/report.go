package report

import (
	"errors"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/suspect"
	"felix/internal/record/store"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

const reportHint = "run analysis report [SESSION…] --out report.html"

// Report holds the data from which a report page is built.
type Report struct {
	resultsDir string          // directory that holds the sessions
	sessions   []*view.Session // never empty
	path       string          // see Path

	// comparisons compares each later session with the first. For a single A/B session, it compares
	// the versions that the session measured. For any other single session, it is empty.
	comparisons []*compare.Comparison

	result        gate.Result            // nil unless the report is of a gate; addVerdict sets it
	inHead        doc.Facts              // the settings that have changed between two versions; addChanges sets it
	investigation *suspect.Investigation // nil unless the report is of one
}

// Load reads and compares the named sessions. If names is empty, it reads the newest session.
func Load(resultsDir string, names []string, say load.Say) (*Report, error) {
	found, err := findReportSessions(resultsDir, names, say)
	if err != nil {
		return nil, err
	}
	sr := &Report{resultsDir: resultsDir, path: defaultPath(found)}
	for _, f := range found {
		s, err := view.LoadSession(f, say)
		if err != nil {
			return nil, err
		}
		sr.sessions = append(sr.sessions, s)
	}

	first := sr.sessions[0]
	switch {
	case len(sr.sessions) > 1:
		for i, s := range sr.sessions {
			s.Label = names[i]
		}
		if err := sr.compareWithFirst(say); err != nil {
			return nil, err
		}
		sr.labelCellsAndRuns()
	case first.Session.Kind == store.SessionKindAB:
		sr.comparisons = first.CompareArms(say)
	default:
		sr.investigation = first.Investigation()
	}
	return sr, nil
}

// findReportSessions returns one session per name, or the newest session if there are no names.
func findReportSessions(resultsDir string, names []string, say load.Say) ([]load.Found, error) {
	if len(names) <= 1 {
		if s, alone := load.NewestUnfinished(resultsDir, strings.Join(names, ""), say); alone {
			return []load.Found{{Session: s}}, nil
		}
	}
	if len(names) == 0 {
		newestFirst, _, err := store.Sessions(resultsDir)
		if err != nil {
			return nil, err
		}
		if len(newestFirst) == 0 {
			return nil, cli.Usagef(reportHint, "no session in %s", resultsDir)
		}
		return []load.Found{{Session: newestFirst[0]}}, nil
	}
	return input.FindSides(resultsDir, names, say)
}

// compareWithFirst adds a comparison of each later session with the first.
func (sr *Report) compareWithFirst(say load.Say) error {
	base := sr.sessions[0]
	base.Links = input.Links(sr.resultsDir)
	for _, s := range sr.sessions[1:] {
		c, err := input.Compare(sr.resultsDir, base.Side, s.Side, say)
		if err != nil {
			return cli.Usagef(reportHint, "%w", err)
		}
		sr.comparisons = append(sr.comparisons, c)
	}
	compare.SortWorstFirst(sr.comparisons)
	return nil
}

// labelCellsAndRuns tags each cell and run with the label of its session, so that charts and tables
// can show all sessions together.
func (sr *Report) labelCellsAndRuns() {
	for _, s := range sr.sessions {
		s.Cells = slices.Clone(s.Cells) // sr.comparisons still refers to the original cells
		for i := range s.Cells {
			label := s.Label
			if len(s.Beside) > 0 && s.Cells[i].Arm == s.Beside[0].Base.Arm {
				label = "base of " + label
			}
			s.Cells[i].Arm = label // charts distinguish otherwise equal cells by Arm
		}
		for i := range s.Runs {
			s.Runs[i].Name += " " + s.Label
		}
	}
}

// Path returns the file for the page, unless the user names one. Its directory may not exist yet.
func (sr *Report) Path() string { return sr.path }

func (sr *Report) isSingleGrid() bool {
	return len(sr.sessions) == 1 && sr.sessions[0].Session.Kind == store.SessionKindGrid
}

// cells returns the cells of all sessions.
func (sr *Report) cells() []bycase.MeasuredCase {
	var all []bycase.MeasuredCase
	for _, s := range sr.sessions {
		all = append(all, s.NamedCells()...)
	}
	return all
}

// maxCharts is the maximum number of charts below those that open a page. Nobody scrolls through more, and each chart
// adds about 40 kB.
const maxCharts = 10

// Page assembles the HTML report, section by section from the top. It also returns the style sheet
// that the charts share. Charts that cannot be drawn for lack of data are reported through say.
func (sr *Report) Page(say load.Say) (p *Page, chartCSS string, err error) {
	pictures, err := sr.pictures(say)
	if err != nil {
		return nil, "", err
	}
	p = &Page{
		When:      sr.subtitle(),
		Measured:  sr.measured(),
		RunsFirst: len(sr.comparisons) == 0 && (slices.ContainsFunc(sr.cells(), isDisrupted) || sr.sessions[0].BeginsWithEpisodes()),
		Notes:     sr.sessions[0].Session.Notes,
		TableNote: "Times and rates are medians of the trials. [ ] is the 95 % interval of the median, or with * the range of all trials.",
	}
	if err := sr.addSummary(p, pictures, say); err != nil {
		return nil, "", err
	}
	sr.addProfile(p, say)
	if all := sr.cells(); len(all) == 1 && len(all[0].Trials) == 1 { // the overview would be one dot
		pictures = slices.DeleteFunc(pictures, func(p chart.Picture) bool { return p.Kind == "overview" })
	}
	var opening []chart.Picture
	if sr.isSingleGrid() && !slices.ContainsFunc(sr.cells(), isDisrupted) { // the episodes of one case do not displace them
		opening, pictures = chart.Opening(pictures)
	}
	chartCSS, err = addCharts(p, opening, pictures, say)
	if err != nil {
		return nil, "", err
	}
	for p.Failure == nil && sr.leadsWithChart() && len(p.Charts) > 0 && p.Charts[0].Kind == "comparison" {
		p.Leading, p.Charts = append(p.Leading, p.Charts[0]), p.Charts[1:]
		if p.Folded { // the first chart has the results
			break
		}
	}
	sr.addTable(p)
	if err := sr.addRuns(p, say); err != nil {
		return nil, "", err
	}
	if err := sr.markUnfinished(p, say); err != nil {
		return nil, "", err
	}
	if err := sr.addSetup(p); err != nil {
		return nil, "", err
	}
	return p, chartCSS, nil
}

// pictures selects the charts for all sessions together. Timelines of single runs are not among
// them, because the page's script draws those.
func (sr *Report) pictures(say load.Say) ([]chart.Picture, error) {
	merged := chart.SessionData{Names: map[string]string{}}
	for _, s := range sr.sessions {
		data, err := s.ChartData([]string{view.RunsNone}, say)
		if err != nil {
			return nil, err
		}
		merged.Cells = append(merged.Cells, data.Cells...)
		merged.Sweeps = append(merged.Sweeps, data.Sweeps...)
		merged.Stages = append(merged.Stages, data.Stages...)
		merged.Writes = append(merged.Writes, data.Writes...)
		if sr.isSingleGrid() {
			merged.Questions = data.Questions
		}
		maps.Copy(merged.Names, data.Names)
	}
	for _, c := range sr.comparisons {
		merged.Comparisons = append(merged.Comparisons, view.ForestsOf(c)...)
	}

	pictures, skipped := chart.PicturesOf(merged)
	for _, s := range skipped {
		say("not drawn: %s: %s", s.Name, s.Reason)
	}
	return pictures, nil
}

// subtitle returns a line with the session names and the start time and machine of the first session.
func (sr *Report) subtitle() string {
	names := phrase.Each(sr.sessions, (*view.Session).DirName)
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

// addSummary fills in everything above the charts. The order matters: the explanation or a limit may replace
// the verdict, the warning extends it, and the title quotes the result.
func (sr *Report) addSummary(p *Page, pictures []chart.Picture, say load.Say) error {
	if err := sr.addVerdict(p, pictures, say); err != nil {
		return err
	}
	if err := sr.addCapacityRanking(p); err != nil {
		return err
	}
	sr.addExplanation(p, say)
	if err := sr.addLimits(p); err != nil {
		say("the limits are not shown: %v", err)
	}
	sr.addOutages(p)
	sr.addSubject(p)
	sr.warnOfUnvaried(p)
	for i := range p.Figures {
		p.Figures[i].Case = sr.ownPart(p.Figures[i].Case)
	}
	p.Title = p.Verdict + " · " + sr.sessions[0].DirName()
	return nil
}

// addCharts renders the opening pictures and up to maxCharts others, each for wide and for narrow screens. It returns the
// style sheet that they share.
func addCharts(p *Page, opening, pictures []chart.Picture, say load.Say) (css string, err error) {
	if len(pictures) > maxCharts {
		note := fmt.Sprintf("This page has the first %d of %d charts. analysis charts draws all of them.",
			len(opening)+maxCharts, len(opening)+len(pictures))
		p.Notes = append(slices.Clone(p.Notes), note) // the original slice belongs to the session
		pictures = pictures[:maxCharts]
	}
	var sheet chart.Sheet
	for i, picture := range slices.Concat(opening, pictures) {
		figure := withoutVerdict(picture)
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
		drawn := Chart{Kind: picture.Kind, Wide: template.HTML(wide), Narrow: template.HTML(narrow)}
		if i < len(opening) {
			p.Leading = append(p.Leading, drawn)
		} else {
			p.Charts = append(p.Charts, drawn)
		}
	}
	return sheet.CSS(), nil
}

// withoutVerdict gives a chart a neutral title if its own title and caption
// would repeat the verdict of the page. Other figures are returned unchanged.
func withoutVerdict(picture chart.Picture) chart.Figure {
	figure := picture.Figure
	if standings, ok := figure.(*chart.Standings); ok {
		retitled := *standings
		retitled.Title = "The servers by " + standings.Metric.Info().PlainName
		return &retitled
	}
	if forest, ok := figure.(*chart.Forest); ok {
		retitled := *forest
		retitled.Title = "Each change with its interval"
		return &retitled
	}
	trials, ok := figure.(*chart.Trials)
	if !ok || picture.Kind == chart.QuestionKind {
		return figure
	}
	retitled := *trials
	retitled.Title = "Every trial"
	retitled.Caption = ""
	return &retitled
}
