// Package aggregate writes two tables for other programs. The runs table has one row per run of the benchmark. The cells
// table sums up all runs with the same case, build, host and settings in one row. Names and meanings of columns never
// change. New columns go to the end of their table.
package aggregate

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"felix/internal/optional"
)

// Column describes a column of a table. Unknown values are empty in CSV and null in JSON, never 0.
type Column struct {
	Name string
	Type string // text | integer | number | boolean | time
	Unit string // "" if there is none
	Doc  string
}

// WriteColumns writes a description of all columns of both tables, as Markdown.
func WriteColumns(w io.Writer) error {
	var b strings.Builder
	b.WriteString("A value that is not known is an empty field in CSV and null in JSON, never 0.\n")
	describeTable(&b, "runs", "One row per run, in the order of the records.", RunColumns())
	describeTable(&b, "cells", "One row per cell. "+
		"A cell has all runs with the same case, build, host, settings, environment variables, instruments and arm.", CellColumns())
	_, err := io.WriteString(w, b.String())
	return err
}

func describeTable(b *strings.Builder, name, about string, columns []Column) {
	fmt.Fprintf(b, "\n# %s (%s)\n\n%s\n\n| column | type | unit | meaning |\n|---|---|---|---|\n", name, schemaOf(name), about)
	for _, c := range columns {
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", c.Name, c.Type, cmp.Or(c.Unit, "-"), c.Doc)
	}
}

// column is a Column with a function that returns its value for a row: nil, string, int64, uint64, float64 or bool.
type column[Row any] struct {
	Column
	value func(Row) any
}

func descriptions[Row any](columns []column[Row]) []Column {
	list := make([]Column, len(columns))
	for i, c := range columns {
		list[i] = c.Column
	}
	return list
}

// These functions make columns, one for each type of value. Nil, an empty text, NaN and infinity are unknown values.

func text[Row any](name, doc string, get func(Row) string) column[Row] {
	return column[Row]{Column{name, "text", "", doc}, func(r Row) any {
		if s := get(r); s != "" {
			return s
		}
		return nil
	}}
}

func boolean[Row any](name, doc string, get func(Row) bool) column[Row] {
	return column[Row]{Column{name, "boolean", "", doc}, func(r Row) any { return get(r) }}
}

func maybeBoolean[Row any](name, doc string, get func(Row) *bool) column[Row] {
	return column[Row]{Column{name, "boolean", "", doc}, func(r Row) any {
		if v := get(r); v != nil {
			return *v
		}
		return nil
	}}
}

func integer[Row any, Int int | int64](name, unit, doc string, get func(Row) Int) column[Row] {
	return column[Row]{Column{name, "integer", unit, doc}, func(r Row) any { return int64(get(r)) }}
}

func maybeInteger[Row any, Int int | int64](name, unit, doc string, get func(Row) *Int) column[Row] {
	return column[Row]{Column{name, "integer", unit, doc}, func(r Row) any {
		if v := get(r); v != nil {
			return int64(*v)
		}
		return nil
	}}
}

func number[Row any](name, unit, doc string, get func(Row) float64) column[Row] {
	return column[Row]{Column{name, "number", unit, doc}, func(r Row) any { return finite(get(r)) }}
}

func maybeNumber[Row any](name, unit, doc string, get func(Row) *float64) column[Row] {
	return column[Row]{Column{name, "number", unit, doc}, func(r Row) any {
		if v := get(r); v != nil {
			return finite(*v)
		}
		return nil
	}}
}

// finite returns nil for NaN and infinity. JSON has neither, and nobody should average such values.
func finite(v float64) any {
	if !optional.Finite(v) {
		return nil
	}
	return v
}

// partColumns turns columns of a part, such as the build of a run, into columns of the whole row. If a row has no such part,
// the values are unknown.
func partColumns[Row, Part any](columns []column[*Part], part func(Row) *Part) []column[Row] {
	list := make([]column[Row], len(columns))
	for i, c := range columns {
		list[i] = column[Row]{c.Column, func(r Row) any {
			if p := part(r); p != nil {
				return c.value(p)
			}
			return nil
		}}
	}
	return list
}

// joined returns a list as the text of one field.
func joined(list []string) string { return strings.Join(list, "; ") }

// assignments returns a map as a sorted list of "KEY=VALUE", each with the prefix.
func assignments(prefix string, values map[string]string) []string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		list = append(list, prefix+key+"="+values[key])
	}
	return list
}
