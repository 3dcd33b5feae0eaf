package history

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/flat"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/stat"
	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/doc"
	"felix/internal/show/markup"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// WriteText writes the conclusion, the changes, and a line for each series.
func (r *Report) WriteText(w io.Writer) error {
	_, err := io.WriteString(w, r.document().Text(true))
	return err
}

// WriteMarkdown writes the same as WriteText.
func (r *Report) WriteMarkdown(w io.Writer) error {
	_, err := io.WriteString(w, r.document().Markdown())
	return err
}

func (r *Report) document() doc.Document {
	var table doc.Table
	for _, heading := range []string{"case", "metric", "first -> last", "n", "sessions", "result"} {
		table.Columns = append(table.Columns, doc.Column{Heading: heading})
	}
	var differing unvaried.Differences
	var names, reasons, changes, explained, breaks []string
	for i := range r.Series {
		names = append(names, r.Name(&r.Series[i]))
	}
	short := bycase.PlainNames(names)
	for i := range r.Series {
		s := &r.Series[i]
		name := short[names[i]]
		table.Rows = append(table.Rows, append([]string{name}, s.columns()...))
		for _, text := range append([]string{s.doubt, s.jump}, s.remarks...) {
			if text != "" {
				reasons = append(reasons, name+": "+text)
			}
		}
		if text := s.Break(); text != "" {
			breaks = append(breaks, text)
		}
		differing = append(differing, s.unvariedAtChanges().In(name)...)
		if s.Regression != nil {
			reasons = append(reasons, "regression: "+name+": "+s.changeText(s.Regression))
		}
		for _, c := range s.Changes {
			if s.Regression == nil || c.From != s.Regression.From || c.At != s.Regression.At || c.Head != s.Regression.Head {
				changes = append(changes, string(c.Finding())+": "+name+": "+s.changeText(&c))
			}
		}
		for _, c := range s.explained {
			explained = append(explained, "machine: "+name+": "+s.explainedText(&c))
		}
	}
	if n := r.count(func(s *Series) bool { return s.OlderBench }); n > 0 {
		reasons = append(reasons, fmt.Sprintf("%s, so its values are in %d series marked \"old\", and are not compared with the new ones",
			runrecord.MeasuringChanged, n))
	}
	if n := r.count(func(s *Series) bool { return !s.Ended && s.tooShort() }); n > 0 {
		reasons = append(reasons, fmt.Sprintf("too few sessions in %d series: a change can show from %d on", n, stat.MinSeries))
	}
	if n := r.count(func(s *Series) bool { return !s.Ended && s.lacksLast() }); n > 0 {
		reasons = append(reasons, fmt.Sprintf("the last session has no valid result for %d series", n))
	}
	reasons = slices.Concat(differing.Sentences(), reasons, phrase.Distinct(breaks), changes, explained)
	return doc.Document{doc.Headline{Text: r.headline()}, doc.List(reasons), table, r.remarks()}
}

// unvariedAt returns the conditions that have changed together with the figure.
func (s *Series) unvariedAt(c *Change) (differing unvaried.Differences) {
	for _, p := range s.Points[c.From+1 : c.At+1] {
		differing = append(differing, p.unvaried...)
	}
	return differing
}

// unvariedAtChanges is unvariedAt for the regression and all changes of the series, with each condition once.
func (s *Series) unvariedAtChanges() (differing unvaried.Differences) {
	changes := s.Changes
	if s.Regression != nil {
		changes = append([]Change{*s.Regression}, changes...)
	}
	for i := range changes {
		for _, d := range s.unvariedAt(&changes[i]) {
			if !slices.ContainsFunc(differing, func(known unvaried.Difference) bool { return known.Condition == d.Condition }) {
				differing = append(differing, d)
			}
		}
	}
	return differing
}

// Name returns the name of the series' cell, with its base or its machine if there are several.
func (r *Report) Name(s *Series) string {
	if s.lineage != nil {
		if r.count(func(other *Series) bool { return other.Cell == s.Cell && other.lineage != s.lineage }) > 0 {
			return s.Cell + " base=" + strings.ReplaceAll(s.Base(), " ", ",")
		}
	} else if r.Hosts > 1 {
		host := s.last().host
		return s.Cell + " host=" + phrase.ShortHash(host.Fingerprint) + phrase.Either(host.CPUModel == "", "", ","+strings.ReplaceAll(host.CPUModel, " ", "-"))
	}
	return s.Cell
}

func (r *Report) headline() string {
	of := fmt.Sprintf("of %d series", len(r.Series))
	sessions := phrase.Count(len(r.Sessions), "session")
	changed := r.count(func(s *Series) bool { return len(s.Changes) > 0 })
	limit := phrase.Percent(r.FailOn) + " %"
	guiltyShares := slices.IndexFunc(r.found.Shares, func(s evidence.Shares) bool { return s.Weight == evidence.Guilty })
	switch v := r.Verdict(); {
	case v == evidence.Fail && guiltyShares >= 0:
		return fmt.Sprintf("REGRESSION after %s: more messages %s than before", sessions, r.found.Shares[guiltyShares].Kind)
	case v == evidence.Fail && r.found.Weight() == evidence.Guilty:
		return fmt.Sprintf("REGRESSION after %s: faults of the system in the last one", sessions)
	case v == evidence.Fail:
		regressions := r.count(func(s *Series) bool { return s.Regression != nil })
		return fmt.Sprintf("REGRESSION in %d %s after %s: at least %s worse, and still so", regressions, of, sessions, limit)
	case v == evidence.Inconclusive && r.count(func(s *Series) bool { return s.jump != "" }) > 0:
		return fmt.Sprintf("INCONCLUSIVE after %s: the last %d are several times worse", sessions, jumpSessions)
	case v == evidence.Inconclusive:
		return fmt.Sprintf("INCONCLUSIVE after %s: not every series can show a regression", sessions)
	case v == evidence.Pass:
		return fmt.Sprintf("NO REGRESSION FOUND after %s: no series has become and stayed %s worse", sessions, limit)
	case changed > 0:
		return fmt.Sprintf("CHANGES in %d %s after %s", changed, of, sessions)
	case r.count((*Series).tooShort) == len(r.Series):
		return "TOO FEW SESSIONS to find a change after " + sessions
	}
	return "NO CHANGE FOUND after " + sessions
}

func (r *Report) remarks() doc.Facts {
	var remarks doc.Facts
	add := func(label, format string, args ...any) {
		remarks = append(remarks, doc.Fact{Label: label, Text: fmt.Sprintf(format, args...)})
	}
	if len(r.Sessions) > 0 {
		const layout = "2006-01-02 15:04"
		byStart := func(a, b *store.Session) int { return a.StartedAt.Compare(b.StartedAt) }
		add("measured", "from %s to %s UTC; ordered by commit where that is known",
			slices.MinFunc(r.Sessions, byStart).StartedAt.UTC().Format(layout), slices.MaxFunc(r.Sessions, byStart).StartedAt.UTC().Format(layout))
	}
	add("a change", "is at least %s %%, and significant at level %v for all series together", phrase.Percent(r.least()), r.Level)
	var bases []string
	otherwise := "or on another machine"
	for i := range r.Series {
		if s := &r.Series[i]; s.lineage != nil {
			bases, otherwise = append(bases, s.basesText()), "on another machine or beside another base"
		}
	}
	for _, text := range phrase.Distinct(bases) {
		add("base", "%s", text)
	}
	for _, change := range r.versionChanges() {
		add("version", "%s", change)
	}
	if n := r.count(func(s *Series) bool { return s.Ended && !s.OlderBench }); n > 0 {
		add("ended", "%d series, not judged: the last session of their grid measures other cases, %s", n, otherwise)
	}
	if r.Disturbed > 0 {
		add("left out", "%s that instruments disturbed", phrase.Count(r.Disturbed, "case"))
	}
	add("note", "%s", r.caveat())
	return remarks
}

// versionChanges returns a line for each change of a server's or client library's version, or of PGO, oldest first. The line
// appears even if no result changed with the version.
func (r *Report) versionChanges() []string {
	var lines []string
	for _, s := range r.Series {
		for _, p := range s.Points {
			date := p.member().StartedAt.UTC().Format("2006-01-02 15:04")
			if p.newPGO {
				lines = append(lines, date+" "+p.pgoText())
			}
			for _, change := range p.NewVersions {
				lines = append(lines, date+" "+markup.Clean(change.String()))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// columns returns the line of a series in the table. Its n counts the trials of the last value.
func (s *Series) columns() []string {
	figures := s.measured()
	values, trials := phrase.NotAvailable, 0
	if len(figures) > 0 {
		last := figures[len(figures)-1]
		values, trials = s.fromTo(figures[0].Median, last.Median), last.N
	}
	result := "no change found"
	switch {
	case s.Regression != nil:
		result = compare.VerdictText(evidence.Fail)
	case s.last().Figure.Obscured:
		result = "the bench was late"
	case s.lacksLast():
		result = "no valid result"
	case s.jump != "":
		result = "worse of late"
	case s.hidden:
		result = "worse, or the machine"
	case s.tooShort():
		result = "too few sessions"
	case len(s.Changes) == 1:
		result = string(s.Changes[0].Finding())
	case len(s.Changes) > 1:
		result = phrase.Count(len(s.Changes), "change")
	case s.doubt != "":
		result = "trials not valid"
	}
	if s.Ended {
		result += ", ended"
	}
	return []string{s.Label(), values, strconv.Itoa(trials), strconv.Itoa(len(figures)), result}
}

func (s *Series) fromTo(from, to float64) string {
	unit := phrase.UnitOf(s.Unit(), max(from, to))
	return fmt.Sprintf("%s -> %s %s", unit.Number(from), unit.Number(to), unit.Name)
}

// changeText describes a change: its size, its commits, and what else changed with it.
func (s *Series) changeText(c *Change) string {
	before, after := &s.Points[c.From], &s.Points[c.At]
	shape := "in one step"
	if c.Slope {
		shape = "over " + phrase.Count(c.At-c.From, "session")
	}
	text := fmt.Sprintf("%s %s (%s, p %s) %s from %s to %s", s.Label(), c.Words(),
		s.fromTo(c.Base, c.Head), phrase.PValue(c.P), shape, before.Name(), after.Name())
	if server := after.Session.Server; server != nil && server.Subject != "" {
		text += fmt.Sprintf(" %q", server.Subject)
	}
	measured := "measured " + after.Session.StartedAt.UTC().Format(time.DateOnly)
	if differing := s.unvariedAt(c); len(differing) > 0 {
		return text + ", " + measured + differing.Suffix()
	}
	if machine := s.machineText(c); machine != "" {
		text += ", " + machine
	}
	var also []string
	for _, p := range s.Points[c.From+1 : c.At+1] {
		if p.NewSettings {
			also = append(also, "other settings")
		}
		if p.newPGO {
			also = append(also, p.pgoText())
		}
		for _, change := range p.NewVersions {
			also = append(also, "other "+change.Of)
		}
	}
	return strings.Join(append([]string{text, measured}, phrase.Distinct(also)...), ", ")
}

func (p *Point) pgoText() string {
	return phrase.Either(p.Build.PGO, "now compiled with PGO", "no longer compiled with PGO")
}

// Name says what the point measured: the commit and the label, or else the id of the session.
func (p *Point) Name() string {
	name := strings.TrimSpace(revisionOf(p.Session).Short() + " " + p.Session.Label)
	return markup.Clean(cmp.Or(name, store.ShortID(p.member().SessionID)))
}

// Schema is the format version of the JSON document.
const Schema = "felix.history/1"

// WriteCSV writes a header line followed by one line per point. Each series is listed oldest first.
func (r *Report) WriteCSV(w io.Writer) error {
	blank := &Point{Session: &store.Session{}, MeasuredCase: &bycase.MeasuredCase{}}
	header := fieldsOf(&Series{}, blank, nil) // only the field names are used
	return flat.WriteCSV(w, header, r.pointRows())
}

// WriteJSON writes the history as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	return flat.WriteJSON(w, jsonReport{
		Schema:    Schema,
		Sessions:  len(r.Sessions),
		FailOn:    r.FailOn,
		Verdict:   phrase.Either(r.FailOn > 0, compare.VerdictText(r.Verdict()), ""),
		Level:     r.Level,
		Caveat:    r.caveat(),
		Points:    r.pointRows(),
		Anomalies: r.found.Shares,
	})
}

type jsonReport struct {
	Schema   string     `json:"schema"`
	Sessions int        `json:"sessions"`
	Level    float64    `json:"level"`
	FailOn   float64    `json:"fail_on,omitempty"`
	Verdict  string     `json:"verdict,omitempty"`
	Caveat   string     `json:"caveat"`
	Points   []flat.Row `json:"points"`

	Anomalies []evidence.Shares `json:"anomalies,omitempty"` // with the last sessions as head
}

// pointRows returns one row for each point of each series.
func (r *Report) pointRows() []flat.Row {
	rows := []flat.Row{} // not nil, which JSON would encode as null
	for k := range r.Series {
		s := &r.Series[k]
		for i := range s.Points {
			rows = append(rows, fieldsOf(s, &s.Points[i], s.changeAt(i)))
		}
	}
	return rows
}

// changeAt returns the change whose new level begins at point i, or nil.
func (s *Series) changeAt(i int) *Change {
	for k := range s.Changes {
		if s.Changes[k].At == i {
			return &s.Changes[k]
		}
	}
	return nil
}

// fieldsOf returns the fields of a point in column order. The change is nil unless one begins at p.
// Other programs depend on these fields: never rename one, and add new ones at the end.
func fieldsOf(s *Series, p *Point, change *Change) flat.Row {
	var changeRatio, changeP, changeWorse, changeFrom any
	if change != nil {
		changeRatio = flat.Number(change.Ratio)
		changeP = flat.Number(change.P)
		changeWorse = change.Finding() == contrast.Worse
		changeFrom = s.Points[change.From].member().SessionID
	}
	var measuredBeside string
	if p.base != nil {
		measuredBeside = p.base.String()
	}
	return flat.Row{
		{"cell", s.Cell},
		{"key", p.Key},
		{"kind", p.Kind},
		{"host", p.host.String()},
		{"metric", string(s.Metric)},
		{"unit", s.Unit()},
		{"better", s.Metric.Better()},
		{"session_id", p.member().SessionID},
		{"session", filepath.Base(p.member().Dir)},
		{"started_at", p.member().StartedAt.UTC().Format(time.RFC3339)},
		{"commit", optional.Any(p.Build.Commit)},
		{"dirty", optional.Any(p.Build.Dirty)},
		{"cell_id", p.ID},
		{"n", p.Figure.N},
		{"invalid", p.Invalid + p.Failed},
		{"median", flat.Number(p.Figure.Median)},
		{"low", flat.Number(p.Figure.Low)},
		{"high", flat.Number(p.Figure.High)},
		{"marks", flat.Text(bycase.JoinMarks(p.Marks, "; "))},
		{"settings_differ", p.NewSettings},
		{"change_ratio", changeRatio},
		{"change_p", changeP},
		{"change_worse", changeWorse},
		{"server_version", optional.Any(p.Versions.Server)},
		{"client_version", optional.Any(p.Versions.Client)},
		{"versions_differ", len(p.NewVersions) > 0},
		{"server_commit", flat.Text(optional.OrZero(p.Session.Server).Commit)},
		{"label", flat.Text(p.Session.Label)},
		{"change_from_session_id", changeFrom},
		{"regression", s.Regression != nil},
		{"speed_ratio", flat.Number(p.faster)},
		{"judged_median", flat.Number(p.Figure.Median * math.Exp(p.correction))},
		{"older_bench", s.OlderBench},
		{"base", flat.Text(s.Base())},
		{"measured_beside", flat.Text(measuredBeside)},
	}
}
