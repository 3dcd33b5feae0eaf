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
	"iter"
	"slices"

	"felix/analysis/internal/input"
	"felix/internal/record/runrecord"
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
	TopHTML    template.HTML // Page.Top, which has escaped its text
	Data       template.HTML // Page.Trials and Page.Runs, encoded by compressedJSON
	RecordData template.HTML // the records that fit, encoded by packRecords
	Colors     template.CSS  // the style sheet of the charts
	UPlotCSS   template.CSS
	CSS        template.CSS
	UPlotJS    template.JS
	JS         template.JS
}

// Write renders the page to w. chartCSS is the style sheet of the charts. A page that would exceed MaxBytes leaves out details, and says
// which. The records get the room that remains.
func (p *Page) Write(w io.Writer, chartCSS string) error {
	fitted, err := p.fit(chartCSS)
	if err != nil {
		return err
	}
	bare, err := fitted.render(chartCSS, "", 0)
	if err != nil {
		return err
	}
	const digitsOfCount = 8 // of the records in their note
	data, n, err := packRecords(p.Records, MaxBytes-len(bare)-digitsOfCount)
	if err != nil {
		return err
	}
	html, err := fitted.render(chartCSS, data, n)
	if err != nil {
		return err
	}
	_, err = w.Write(html)
	return err
}

// render returns the HTML of the page. recordData holds the first numRecords records.
func (p *Page) render(chartCSS, recordData string, numRecords int) ([]byte, error) {
	scriptData, err := compressedJSON(map[string]any{"cells": p.Trials, "runs": p.Runs})
	if err != nil {
		return nil, err
	}
	data := templateData{
		Page:       *p,
		TopHTML:    template.HTML(p.Top.HTML()),
		Data:       template.HTML(scriptData),
		RecordData: template.HTML(recordData),
		Colors:     template.CSS(chartCSS),
		UPlotCSS:   template.CSS(uplotCSS),
		CSS:        template.CSS(css),
		UPlotJS:    template.JS("/*\n" + uplotLicense + "*/\n" + uplotJS),
		JS:         template.JS(js),
	}
	if numRecords < p.NumRecords {
		note := fmt.Sprintf("This page holds the records of %d of %d trials, so that it stays below %d kB.",
			numRecords, p.NumRecords, MaxBytes/1000)
		data.Notes = append(slices.Clone(p.Notes), note)
	}
	var b bytes.Buffer
	err = pageTemplate.Execute(&b, data)
	return b.Bytes(), err
}

// packRecords returns the first n records by their run ids, in the encoding of compressedJSON and in at most room bytes. It reads only
// one more than it has room for.
func packRecords(records iter.Seq2[*runrecord.Record, error], room int) (data string, n int, err error) {
	if records == nil {
		return "", 0, nil
	}
	const endBytes = 64 // of the object and the gzip stream
	var entries [][]byte
	var probe bytes.Buffer
	z := gzip.NewWriter(&probe)
	for r, err := range records {
		if err != nil {
			return "", 0, err
		}
		entry, err := json.Marshal(map[string]any{r.RunID: input.WithoutHistograms(r)})
		if err != nil {
			return "", 0, fmt.Errorf("record of run %s: %w", r.RunID, err)
		}
		if entry = entry[:len(entry)-1]; len(entries) > 0 { // joins the objects into one
			entry[0] = ','
		}
		if writeFlushed(z, entry); base64.StdEncoding.EncodedLen(probe.Len()+endBytes) > room {
			break
		}
		entries = append(entries, entry)
	}
	if len(entries) == 0 {
		return "", 0, nil
	}
	var packed bytes.Buffer // a stream cannot take back the entry that did not fit
	z.Reset(&packed)
	for _, entry := range append(entries, []byte("}")) {
		writeFlushed(z, entry)
	}
	err = z.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes()), len(entries), err
}

// writeFlushed makes the size of text show in the buffer behind z, which cannot fail.
func writeFlushed(z *gzip.Writer, text []byte) {
	_, _ = z.Write(text)
	_ = z.Flush()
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
