// Package report renders benchmark results as a single, self-contained HTML page. The caller fills in a Page with preformatted
// text and charts and calls Write. Scripts, styles and data are embedded, so the page works offline.
package report

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"slices"
)

// MaxBytes is the maximum size of a page, chosen so that the page can be attached to an email or a pull request.
const MaxBytes = 1_000_000

// Tone says whether a figure or a verdict is good news.
type Tone string

const (
	Plain Tone = ""
	Good  Tone = "good"
	Bad   Tone = "bad"
)

// Page is the content of a report on a session (a series of benchmark trials). The fields are in display order.
type Page struct {
	Title       string // shown in the browser's tab
	When        string // subtitle with session name, date and machine
	Verdict     string // the result in a sentence
	Tone        Tone   // whether the verdict is good or bad news
	Trust       string // whether the verdict can be trusted, and why
	Figures     []Figure
	Explanation Explanation
	Limits      []Limit
	LimitsNote  string // the latency limit, and the parameters that all Limits share
	Charts      []Chart
	Runs        []Run

	// The results table has one row per benchmark case. Clicking a row shows the trials of the case.
	Columns   []Column
	Rows      [][]Value
	Trials    [][]Trial // Trials[i] belongs to Rows[i]
	TableNote string    // explains the columns

	Facts   []Fact
	Command string // shell command that reruns the session
	Notes   []string

	// Records holds the raw trial records, most important first. If the page would exceed MaxBytes, Write drops records from
	// the end and adds a note to the page.
	Records []Record
}

// Explanation is a prose section, such as "What changed, and why". It is omitted if Parts is empty.
type Explanation struct {
	Title string
	Parts []Part
}

// Part is one paragraph of an Explanation.
type Part struct {
	Label string // heading or question
	Lines []string
}

// Figure is a headline number, shown below the verdict.
type Figure struct {
	What     string // for example "lowest median latency", with the name of the case
	Value    string
	Interval string // uncertainty and sample size
	Tone     Tone
}

// Limit is the highest message rate at which a case meets its latency limit.
type Limit struct {
	Name, Rate, Interval string
	Beyond               string // what goes wrong at higher rates
	Promise              string // the system's delivery guarantee
}

// Chart is an inline SVG chart, rendered for wide and for narrow screens.
type Chart struct {
	Kind         string
	Wide, Narrow template.HTML
}

// Run is the timeline of a single trial, plotted by the page's script.
type Run struct {
	Name   string  `json:"-"`
	End    float64 `json:"end"` // in seconds
	Panels []Panel `json:"panels"`
}

// Panel holds the lines of a run that share an axis.
type Panel struct {
	Name  string    `json:"name"`
	Unit  string    `json:"unit"` // ns, B/s, msg/s, B, or "" for a count
	Log   bool      `json:"log"`
	Steps bool      `json:"steps"` // each value holds until the next one
	X     []float64 `json:"x"`     // in seconds
	Lines []Line    `json:"lines"`
}

// Line has a value for each X of its panel. Unknown values are nil.
type Line struct {
	Name string     `json:"name"`
	Y    []*float64 `json:"y"`
}

// Column is a heading in the results table. Minor columns are hidden on phones.
type Column struct {
	Text  string
	Minor bool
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

// Record is the record of a trial, as JSON.
type Record struct {
	Run  string // run id
	JSON json.RawMessage
}

//go:embed page.html
var pageText string

//go:embed style.css
var css string

//go:embed script.js
var js string

// uPlot draws the time lines. See https://github.com/leeoniya/uPlot; its licence is part of the page.
//
//go:embed uplot/uPlot.iife.min.js
var uplotJS string

//go:embed uplot/uPlot.min.css
var uplotCSS string

//go:embed uplot/LICENSE
var uplotLicense string

var page = template.Must(template.New("page").Parse(pageText))

// Write renders the page to w, with as many records as fit in MaxBytes. chartCSS is the style sheet of the charts. Write fails
// if the page is too large even without records.
func (p *Page) Write(w io.Writer, chartCSS string) error {
	scriptData, err := compressedJSON(map[string]any{"cells": p.Trials, "runs": p.Runs})
	if err != nil {
		return err
	}
	numRecords := len(p.Records)
	for {
		html, err := p.render(chartCSS, scriptData, numRecords)
		if err != nil {
			return err
		}
		if len(html) <= MaxBytes {
			_, err = w.Write(html)
			return err
		}
		if numRecords == 0 {
			return fmt.Errorf("the page would have %d bytes, more than %d: choose fewer sessions", len(html), MaxBytes)
		}
		// Estimate how many records to drop. Assume that the records are equally large and make up all of the page except
		// scriptData.
		excess := len(html) - MaxBytes
		recordBytes := max(1, len(html)-len(scriptData))
		tooMany := max(1, excess*numRecords/recordBytes)
		numRecords = max(0, numRecords-tooMany)
	}
}

// render returns the HTML of the page with its first numRecords records. scriptData holds the encoded trials and timelines.
func (p *Page) render(chartCSS, scriptData string, numRecords int) ([]byte, error) {
	byRun := map[string]json.RawMessage{}
	for _, r := range p.Records[:numRecords] {
		byRun[r.Run] = r.JSON
	}
	records, err := compressedJSON(byRun)
	if err != nil {
		return nil, err
	}
	shown := *p
	if numRecords < len(p.Records) {
		shown.Notes = append(slices.Clone(p.Notes), fmt.Sprintf(
			"This page holds the records of %d of %d trials, so that it stays below %d kB.",
			numRecords, len(p.Records), MaxBytes/1000))
	}
	var b bytes.Buffer
	// The template.HTML, CSS and JS types keep the template from escaping the base64 data, styles and scripts.
	err = page.Execute(&b, struct {
		Page
		Data, Records         template.HTML // Records shadows Page.Records
		Colors, UPlotCSS, CSS template.CSS
		UPlotJS, JS           template.JS
	}{
		Page: shown, Data: template.HTML(scriptData), Records: template.HTML(records),
		Colors: template.CSS(chartCSS), UPlotCSS: template.CSS(uplotCSS), CSS: template.CSS(css),
		UPlotJS: template.JS("/*\n" + uplotLicense + "*/\n" + uplotJS), JS: template.JS(js),
	})
	return b.Bytes(), err
}

// compressedJSON returns v as JSON, gzipped and in base64. The page's script unpacks it.
func compressedJSON(v any) (string, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := json.NewEncoder(z).Encode(v); err != nil {
		return "", fmt.Errorf("data of the page: %w", err)
	}
	if err := z.Close(); err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(b.Bytes()), nil
}
