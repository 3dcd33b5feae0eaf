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

// table writes rows as they arrive. Its buffer keeps the first write error, which writeRow and close return.
type table[Row any] struct {
	columns []column[Row]
	format  Format
	w       *bufio.Writer
	csv     *csv.Writer // writes to w; nil for JSON
	fields  []string    // of the current row in CSV
	object  []byte      // the current row in JSON
	rows    int         // started so far
}

// newTable returns a table and writes its beginning. The name is "runs" or "cells".
func newTable[Row any](w io.Writer, format Format, name string, columns []column[Row]) *table[Row] {
	t := &table[Row]{columns: columns, format: format, w: bufio.NewWriterSize(w, 64<<10), fields: make([]string, len(columns))}
	if format == JSON {
		fmt.Fprintf(t.w, "{\"schema\":%q,%q:[", schemaOf(name), name)
		return t
	}
	t.csv = csv.NewWriter(t.w)
	for i, c := range columns {
		t.fields[i] = c.Name
	}
	_ = t.csv.Write(t.fields) // the buffer keeps the error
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

// close writes the end of the table. It does not close the underlying writer.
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

// valueText returns a value as a CSV field. For numbers and booleans, JSON has the same text.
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
		if a := math.Abs(v); a != 0 && (a < 1e-6 || a >= 1e21) { // here encoding/json uses an exponent, too
			return strconv.FormatFloat(v, 'e', -1, 64)
		}
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return fmt.Sprint(v) // no column has other types
}

// appendString appends s as a JSON string. Almost all texts are plain ASCII without escapes, and need no json.Marshal.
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
	return append(append(append(b, '"'), s...), '"')
}
