package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// formatFlag is the value of the flag --format, which accepts certain words.
type formatFlag struct {
	word string
	all  []string
}

// newFormatFlag returns a flag that accepts the given formats. The first one is the default.
func newFormatFlag(all ...string) *formatFlag { return &formatFlag{all[0], all} }

func (f *formatFlag) String() string { return f.word }

func (f *formatFlag) Set(word string) error {
	if !slices.Contains(f.all, word) {
		return fmt.Errorf("%q: want one of %s", word, strings.Join(f.all, ", "))
	}
	f.word = word
	return nil
}

// Type returns the choices, for the flag's usage text.
func (f *formatFlag) Type() string { return strings.Join(f.all, "|") }

// newReportFormat returns the flag --format of the commands that end with writeReport.
func newReportFormat() *formatFlag { return newFormatFlag("text", "md", "csv", "json") }

// formattedReport is what compare, cpu and history found.
type formattedReport interface {
	WriteText(w io.Writer) error
	WriteMarkdown(w io.Writer) error
	WriteCSV(w io.Writer) error
	WriteJSON(w io.Writer) error
}

// writeReport writes a report in the format that the user chose.
func writeReport(w io.Writer, format *formatFlag, r formattedReport) error {
	switch format.word {
	case "md":
		return r.WriteMarkdown(w)
	case "csv":
		return r.WriteCSV(w)
	case "json":
		return r.WriteJSON(w)
	}
	return r.WriteText(w)
}
