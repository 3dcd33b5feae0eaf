// Package aggregate exports benchmark results as two tables, in CSV or JSON. The runs table has one row per benchmark run. The
// cells table has one row per cell: a summary of all runs with the same benchmark parameters, build, host and settings.
//
// Other programs read these tables, so the name and meaning of a column never change. Add new columns at the end of a table.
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
	Doc  string // description for WriteColumns
}

// WriteColumns writes a description of all columns of both tables, as Markdown.
func WriteColumns(w io.Writer) error {
	var b strings.Builder
	b.WriteString("A value that is not known is an empty field in CSV and null in JSON, never 0.\n")
	describeTable(&b, "runs", "One row per run, in the order of the records.", RunColumns())
	describeTable(&b, "cells", "One row per cell. "+
		"A cell has all runs with the same case, build, host, settings, environment variables, instruments and arm.",
		CellColumns())
	_, err := io.WriteString(w, b.String())
	return err
}

// describeTable writes the Markdown section for one table.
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

// descriptions returns the columns without their value functions.
func descriptions[Row any](columns []column[Row]) []Column {
	list := make([]Column, len(columns))
	for i, c := range columns {
		list[i] = c.Column
	}
	return list
}

// The constructors below create a column from a getter, one constructor per value type. The maybe variants take a getter that
// returns a pointer. A nil pointer, an empty string, NaN and infinity all become the unknown value, nil.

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

// finite returns v, or nil if v is NaN or infinite. JSON cannot represent such values, and they would corrupt an average.
func finite(v float64) any {
	if !optional.Finite(v) {
		return nil
	}
	return v
}

// partColumns adapts columns defined on part of a row, such as its build, to the whole row. If part returns nil for a row, all
// of the values are unknown.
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

// joined formats a list as a single field, separated by semicolons.
func joined(list []string) string { return strings.Join(list, "; ") }

// assignments formats a map as "KEY=VALUE" strings, sorted by key, with prefix prepended to each key.
func assignments(prefix string, values map[string]string) []string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		list = append(list, prefix+key+"="+values[key])
	}
	return list
}
