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

var pageTemplate = template.Must(template.New("page").Parse(pageText))

// templateData is the input of pageTemplate. The HTML, CSS and JS types keep the template from
// escaping the base64 data, styles and scripts.
type templateData struct {
	Page
	Data       template.HTML // Page.Trials and Page.Runs, encoded by compressedJSON
	RecordData template.HTML // the records that fit, encoded by compressedJSON
	Colors     template.CSS  // the style sheet of the charts
	UPlotCSS   template.CSS
	CSS        template.CSS
	UPlotJS    template.JS
	JS         template.JS
}

// Write renders the page to w, with as many records as fit in MaxBytes. chartCSS is the style sheet
// of the charts. A page that is too large even without records loses time lines from the end. Write fails
// if that is not enough.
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
		if numRecords == 0 && len(p.Runs) > 1 {
			return p.withFewerRuns().Write(w, chartCSS)
		}
		if numRecords == 0 {
			return fmt.Errorf("the page would have %d bytes, more than %d: choose fewer sessions",
				len(html), MaxBytes)
		}
		numRecords -= recordsToDrop(numRecords, len(html), len(scriptData))
	}
}

// withFewerRuns returns a copy of p with the first half of its time lines.
func (p *Page) withFewerRuns() *Page {
	const note = "This page has no room for all time lines. analysis report RUN shows that of any run."
	smaller := *p
	smaller.Runs = p.Runs[:len(p.Runs)/2]
	if !slices.Contains(p.Notes, note) {
		smaller.Notes = append(slices.Clone(p.Notes), note)
	}
	return &smaller
}

// recordsToDrop estimates how many of its numRecords records an oversized page must lose. It assumes
// that the records are equally large and make up all of the page except the script's data. The
// result is between 1 and numRecords, so that every attempt makes progress.
func recordsToDrop(numRecords, pageBytes, scriptDataBytes int) int {
	excessBytes := pageBytes - MaxBytes
	recordBytes := max(1, pageBytes-scriptDataBytes)
	estimate := excessBytes * numRecords / recordBytes
	return min(max(1, estimate), numRecords)
}

// render returns the HTML of the page with its first numRecords records. scriptData holds the
// encoded trials and timelines.
func (p *Page) render(chartCSS, scriptData string, numRecords int) ([]byte, error) {
	byRun := map[string]json.RawMessage{}
	for _, r := range p.Records[:numRecords] {
		byRun[r.Run] = r.JSON
	}
	recordData, err := compressedJSON(byRun)
	if err != nil {
		return nil, err
	}
	data := templateData{
		Page:       *p,
		Data:       template.HTML(scriptData),
		RecordData: template.HTML(recordData),
		Colors:     template.CSS(chartCSS),
		UPlotCSS:   template.CSS(uplotCSS),
		CSS:        template.CSS(css),
		UPlotJS:    template.JS("/*\n" + uplotLicense + "*/\n" + uplotJS),
		JS:         template.JS(js),
	}
	if numRecords < len(p.Records) {
		note := fmt.Sprintf("This page holds the records of %d of %d trials, so that it stays below %d kB.",
			numRecords, len(p.Records), MaxBytes/1000)
		data.Notes = append(slices.Clone(p.Notes), note)
	}
	var b bytes.Buffer
	err = pageTemplate.Execute(&b, data)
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
