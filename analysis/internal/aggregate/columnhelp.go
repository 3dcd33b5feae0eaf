package aggregate

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

// WriteColumns writes a description of all columns of both tables, as Markdown.
func WriteColumns(w io.Writer) error {
	const (
		intro      = "A value that is not known is an empty field in CSV and null in JSON, never 0.\n"
		aboutRuns  = "One row per run, in the order of the records."
		aboutCells = "One row per cell. A cell has all runs with the same case, build, host, settings, " +
			"environment variables, instruments and arm."
	)
	var b strings.Builder
	b.WriteString(intro)
	describeTable(&b, "runs", aboutRuns, RunColumns())
	describeTable(&b, "cells", aboutCells, CellColumns())
	_, err := io.WriteString(w, b.String())
	return err
}

// describeTable writes the Markdown section for one table.
func describeTable(b *strings.Builder, name, about string, columns []Column) {
	fmt.Fprintf(b, "\n# %s (%s)\n\n", name, schemaOf(name))
	fmt.Fprintf(b, "%s\n\n", about)
	b.WriteString("| column | type | unit | meaning |\n")
	b.WriteString("|---|---|---|---|\n")
	for _, c := range columns {
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", c.Name, c.Type, cmp.Or(c.Unit, "-"), c.Doc)
	}
}
