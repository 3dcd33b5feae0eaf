package aggregate

import (
	"bufio"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strconv"
)

// Format is the output format of a table.
type Format string

const (
	// CSV starts with a line of column names. It follows RFC 4180, except that lines end with LF.
	CSV Format = "csv"
	// JSON is one object with two keys. "schema" names the layout. The other key, "runs" or "cells", holds the list of rows.
	// Each row is an object on a line of its own.
	JSON Format = "json"
)

// table streams rows as CSV or JSON. Write errors are sticky: the bufio.Writer keeps the first error, and a later writeRow or
// close returns it.
type table[Row any] struct {
	columns []column[Row]
	format  Format
	w       *bufio.Writer
	csv     *csv.Writer // writes to w; nil for JSON
	fields  []string    // buffer for the current CSV row
	object  []byte      // buffer for the current JSON row
	rows    int         // number of rows so far, including the current row
}

// newTable returns a table and writes its header. The name is "runs" or "cells".
func newTable[Row any](w io.Writer, format Format, name string, columns []column[Row]) *table[Row] {
	const bufferSize = 64 << 10
	t := &table[Row]{
		columns: columns,
		format:  format,
		w:       bufio.NewWriterSize(w, bufferSize),
		fields:  make([]string, len(columns)),
	}
	if format == JSON {
		fmt.Fprintf(t.w, "{\"schema\":%q,%q:[", schemaOf(name), name)
		return t
	}
	t.csv = csv.NewWriter(t.w)
	for i, c := range columns {
		t.fields[i] = c.Name
	}
	_ = t.csv.Write(t.fields) // an error is sticky and is reported later
	return t
}

func (t *table[Row]) writeRow(r Row) error {
	t.rows++
	if t.format == JSON {
		return t.writeObject(r)
	}
	for i, c := range t.columns {
		t.fields[i] = valueText(c.value(r))
	}
	return t.csv.Write(t.fields)
}

// writeObject writes a row as a JSON object on its own line, with the keys in column order.
func (t *table[Row]) writeObject(r Row) error {
	b := t.object[:0]
	if t.rows > 1 {
		b = append(b, ',')
	}
	b = append(b, '\n', '{')
	for i, c := range t.columns {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendString(b, c.Name), ':')
		switch v := c.value(r).(type) {
		case nil:
			b = append(b, "null"...)
		case string:
			b = appendString(b, v)
		default:
			b = append(b, valueText(v)...)
		}
	}
	b = append(b, '}')
	t.object = b
	_, err := t.w.Write(b)
	return err
}

// close finishes and flushes the table. It does not close the underlying writer.
func (t *table[Row]) close() error {
	if t.format == JSON {
		fmt.Fprint(t.w, "\n]}\n")
	} else {
		t.csv.Flush()
	}
	return t.w.Flush()
}

// schemaOf returns the name and version of a table's JSON format.
func schemaOf(table string) string { return "felix." + table + "/1" }

// valueText formats a value as a CSV field. For numbers and booleans the result is also valid JSON.
func valueText(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	case bool:
		return strconv.FormatBool(v)
	case int64:
		return strconv.FormatInt(v, 10)
	case uint64:
		return strconv.FormatUint(v, 10)
	case float64:
		// Use an exponent for the same magnitudes as encoding/json.
		if abs := math.Abs(v); abs != 0 && (abs < 1e-6 || abs >= 1e21) {
			return strconv.FormatFloat(v, 'e', -1, 64)
		}
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return fmt.Sprint(v) // no column has other types
}

// appendString appends s as a JSON string. Almost all strings are printable ASCII that needs no escaping, so json.Marshal is
// only the fallback.
func appendString(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			quoted, err := json.Marshal(s)
			if err != nil { // unreachable: every string can be encoded
				return append(b, "null"...)
			}
			return append(b, quoted...)
		}
	}
	b = append(b, '"')
	b = append(b, s...)
	return append(b, '"')
}
