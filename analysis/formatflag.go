package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// formatFlag implements pflag.Value for a --format flag that accepts one of a fixed list of names.
type formatFlag struct {
	name    string   // the selected format
	choices []string // the accepted formats
}

// newFormatFlag returns a flag that accepts the given formats and defaults to the first.
func newFormatFlag(choices ...string) *formatFlag {
	return &formatFlag{name: choices[0], choices: choices}
}

func (f *formatFlag) String() string { return f.name }

func (f *formatFlag) Set(name string) error {
	if !slices.Contains(f.choices, name) {
		return fmt.Errorf("%q: want one of %s", name, strings.Join(f.choices, ", "))
	}
	f.name = name
	return nil
}

// Type returns the choices, for the flag's usage text.
func (f *formatFlag) Type() string { return strings.Join(f.choices, "|") }

// newReportFormat returns a --format flag that accepts the formats supported by writeReport.
func newReportFormat() *formatFlag { return newFormatFlag("text", "md", "csv", "json") }

// formattedReport is the result of the compare, cpu or history subcommand.
type formattedReport interface {
	WriteText(w io.Writer) error
	WriteMarkdown(w io.Writer) error
	WriteCSV(w io.Writer) error
	WriteJSON(w io.Writer) error
}

// writeReport writes a report in the format that the user chose.
func writeReport(w io.Writer, format *formatFlag, r formattedReport) error {
	switch format.name {
	case "md":
		return r.WriteMarkdown(w)
	case "csv":
		return r.WriteCSV(w)
	case "json":
		return r.WriteJSON(w)
	}
	return r.WriteText(w)
}
