package report

import (
	"html/template"
	"iter"
	"slices"

	"felix/analysis/internal/chart"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/show/verdicts"
)

// Page is the content of a report. The fields are in display order.
type Page struct {
	Title string // shown in the browser's tab
	When  string // subtitle with session name, date and machine

	Measured string // the systems, and what all cases share

	// Top is the document that the command has printed. It takes the place of Verdict, which then only names the tab.
	Top doc.Document

	// The summary at the top of the page.
	Verdict string   // the result in a sentence
	Tone    Tone     // whether the verdict is good or bad news
	Trust   string   // whether the verdict can be trusted, and why
	Reasons []string // outages, and the results of --limit
	Failure *Failure // nil unless a gate has failed a change
	Profile *Profile // nil unless the page is of profiled runs
	Leading []Chart  // the comparison of two sides, or the results of a grid by payload or by question
	Figures []Figure

	// Folded is set if the summary has the whole finding. The effects, the explanation and the further charts then open on a click.
	Folded  bool
	Answers []Part // to the questions of a grid

	Bottleneck []string // sentences; only for a single case or a capacity

	Effects []template.HTML // what the factors of a grid do to each figure

	// The sections between the summary and the results table.
	Explanation Explanation
	Flames      *Flames // nil without CPU profiles
	Limits      []Limit
	LimitsNote  string // the latency limit, and the parameters that all Limits share
	Charts      []Chart
	Runs        []Run // timelines of single trials
	RunsFirst   bool  // they stand before the charts

	// The results table has one row per benchmark case. Clicking a row shows the trials of the case.
	Columns   []Column
	Rows      [][]Value
	Trials    [][]Trial // Trials[i] belongs to Rows[i]
	TableNote string    // explains the columns
	RowsNote  string    // says how many rows are left out; empty if none is
	Faults    bool      // the names of some rows may hold a command

	// The end of the page says how the results were measured.
	Facts   []Fact // the test setup
	Command string // shell command that reruns the session
	Needs   string // what it needs in an empty directory; may be empty
	Notes   []string

	// Records reads the records of the trials, most important first. Write embeds those that it has room for.
	Records    iter.Seq2[*runrecord.Record, error]
	NumRecords int
}

// setTop begins the page with d. The page draws its own charts.
func (p *Page) setTop(d doc.Document) {
	p.Top = slices.DeleteFunc(slices.Clone(d), func(b doc.Block) bool {
		details, _ := b.(doc.Details)
		_, isFigure := b.(doc.Figure)
		return isFigure || details.Title == verdicts.ChartTitle
	})
	p.Verdict, p.Tone = d.Headline().Text, Tone(d.Headline().Tone)
}

// Tone says whether a figure or a verdict is good news.
type Tone string

const (
	Plain Tone = ""
	Good  Tone = "good"
	Bad   Tone = "bad"
)

// Explanation is a prose section, such as "What changed, and why". It is omitted if Parts is empty.
type Explanation struct {
	Title string
	Parts []Part
}

// Part is one paragraph of an Explanation.
type Part struct {
	Label string // heading or question
	Lines []string
	Log   string // what a server has printed; only for an episode
}

// Figure is a headline number, shown below the verdict.
type Figure struct {
	What     string // for example "lowest median latency"
	Case     string // what tells its case from the others
	Value    string
	Interval string // uncertainty and sample size
	Tone     Tone
}

// Limit is the highest message rate at which a case meets its latency limit.
type Limit struct {
	Name     string // name of the case
	Rate     string
	Interval string // uncertainty of Rate
	Beyond   string // what goes wrong at higher rates
	Promise  string // the system's delivery guarantee
}

// Chart is an inline SVG chart, rendered for wide and for narrow screens.
type Chart struct {
	Kind   string
	Wide   template.HTML
	Narrow template.HTML
}

// Run is the timeline of a single trial, plotted by the page's script.
type Run struct {
	Name   string           `json:"-"`
	Title  string           `json:"title"` // of the section, while it shows this run
	End    float64          `json:"end"`   // in seconds
	Panels []Panel          `json:"panels"`
	Shaded *chart.Span      `json:"shaded,omitempty"`
	Shade  string           `json:"shade,omitempty"` // tells what is shaded
	Marks  []chart.Mark     `json:"marks,omitempty"`
	Causes []chart.CauseKey `json:"causes,omitempty"`
	// Clock is the time of day of second 0, in seconds since midnight. It is nil if it is unknown.
	Clock *float64 `json:"clock,omitempty"`

	// The text around the panels.
	Which    string     `json:"-"` // names the trial
	Summary  []string   `json:"-"` // of its episodes and its drift
	Steps    [][]string `json:"-"` // of a rate profile; the first row has the headings
	Recovery string     `json:"-"`
	Worst    []Part     `json:"-"` // the worst episodes
	Others   []Part     `json:"-"`
	Remarks  []string   `json:"-"`
}

// Panel holds the lines of a run that share an axis.
type Panel struct {
	Name  string    `json:"name"`
	Unit  string    `json:"unit"`  // ns, B/s, msg/s, B, CPUs, or "" for a count
	Log   bool      `json:"log"`   // the axis is logarithmic
	Steps bool      `json:"steps"` // each value holds until the next one
	Top   float64   `json:"top"`   // the axis reaches at least this value
	X     []float64 `json:"x"`     // in seconds
	Lines []Line    `json:"lines"`
}

// Line is one curve of a Panel. It has a value for each X of the panel. Unknown values are nil.
type Line struct {
	Name  string     `json:"name"`
	Style int        `json:"style"` // selects colour and dashes, which stay the same if another line is missing
	Y     []*float64 `json:"y"`
}

// Column is a heading in the results table. Minor columns are hidden on phones.
type Column struct {
	Text  string
	Minor bool
	Prose bool // its entries are words, which may wrap
}

// Value is one entry in the results table.
type Value struct {
	Text  string
	Extra string // shown after Text; hidden on phones
	Sort  string // the number to sort by; "" to sort by Text
}

// Trial is one line in the list of trials that opens from a row of the results table.
type Trial struct {
	Run  string `json:"run"` // run id
	Name string `json:"name"`
	Main string `json:"main"` // value of the main metric
	Tail string `json:"tail"` // tail latency; optional
	Note string `json:"note"`
}

// Fact is one item of the test setup, such as the machine.
type Fact struct{ Name, Value string }
