package aggregate

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strconv"

	"felix/internal/markup"
)

// Format is the output format of a table.
type Format string

const (
	// CSV starts with a line of column names. See markup.CSV for the format.
	CSV Format = "csv"
	// JSON is one object with two keys. "schema" names the layout. The other key, "runs" or "cells",
	// holds the list of rows. Each row is an object on a line of its own.
	JSON Format = "json"
)

// table streams rows as CSV or JSON. Write errors are sticky: the buffer keeps the first error, and a
// later writeRow or close returns it. That is why the encoders do not check every write.
type table[Row any] struct {
	columns []column[Row]
	out     *bufio.Writer
	encoder rowEncoder // writes to out
	values  []any      // reused for each row
}

// rowEncoder writes the rows of a table in one Format.
type rowEncoder interface {
	encode(values []any) error // writes one row, with a value per column
	finish()                   // ends the table
}

// newTable returns a table and writes its header. The name is "runs" or "cells".
func newTable[Row any](w io.Writer, format Format, name string, columns []column[Row]) *table[Row] {
	const bufferSize = 64 << 10
	t := &table[Row]{
		columns: columns,
		out:     bufio.NewWriterSize(w, bufferSize),
		values:  make([]any, len(columns)),
	}
	var columnNames []string
	for _, c := range columns {
		columnNames = append(columnNames, c.Name)
	}
	if format == JSON {
		t.encoder = newJSONEncoder(t.out, name, columnNames)
	} else {
		t.encoder = newCSVEncoder(t.out, columnNames)
	}
	return t
}

func (t *table[Row]) writeRow(r Row) error {
	for i, c := range t.columns {
		t.values[i] = c.value(r)
	}
	return t.encoder.encode(t.values)
}

// close finishes and flushes the table. It does not close the underlying writer.
func (t *table[Row]) close() error {
	t.encoder.finish()
	return t.out.Flush()
}

type csvEncoder struct{ out *markup.CSV }

func newCSVEncoder(out *bufio.Writer, columnNames []string) *csvEncoder {
	e := &csvEncoder{out: markup.NewCSV(out)}
	e.out.FormatFloat = floatText
	_ = e.out.Head(columnNames...) // an error is sticky and is reported later
	return e
}

func (e *csvEncoder) encode(values []any) error { return e.out.Row(values...) }

func (e *csvEncoder) finish() { _ = e.out.Flush() }

// jsonEncoder builds each object by hand, so that its keys are in column order:
//
//	{"schema":"felix.runs/1","runs":[
//	{"run_id":"...","session_id":"..."},
//	{"run_id":"...","session_id":"..."}
//	]}
type jsonEncoder struct {
	out      *bufio.Writer
	keys     []string
	wroteRow bool
	buffer   []byte // reused for each row
}

func newJSONEncoder(out *bufio.Writer, tableName string, columnNames []string) *jsonEncoder {
	fmt.Fprintf(out, `{"schema":%q,%q:[`, schemaOf(tableName), tableName)
	return &jsonEncoder{out: out, keys: columnNames}
}

func (e *jsonEncoder) encode(values []any) error {
	b := e.buffer[:0]
	if e.wroteRow {
		b = append(b, ',')
	}
	e.wroteRow = true

	b = append(b, '\n', '{')
	for i, v := range values {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendJSONString(b, e.keys[i])
		b = append(b, ':')
		b = appendJSONValue(b, v)
	}
	b = append(b, '}')
	e.buffer = b
	_, err := e.out.Write(b)
	return err
}

func (e *jsonEncoder) finish() { fmt.Fprint(e.out, "\n]}\n") }

// schemaOf returns the name and version of a table's JSON format.
func schemaOf(table string) string { return "felix." + table + "/1" }

// floatText formats v exactly, with an exponent for the same magnitudes as encoding/json.
func floatText(v float64) string {
	magnitude := math.Abs(v)
	tiny := magnitude != 0 && magnitude < 1e-6
	huge := magnitude >= 1e21
	if tiny || huge {
		return strconv.FormatFloat(v, 'e', -1, 64)
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}

func appendJSONValue(b []byte, v any) []byte {
	switch v := v.(type) {
	case nil:
		return append(b, "null"...)
	case string:
		return appendJSONString(b, v)
	case float64:
		return append(b, floatText(v)...)
	default: // an integer or a boolean
		return fmt.Append(b, v)
	}
}

// appendJSONString appends s in quotes. Almost all strings are printable ASCII that needs no
// escaping, so json.Marshal is only the fallback.
func appendJSONString(b []byte, s string) []byte {
	if isPlainASCII(s) {
		b = append(b, '"')
		b = append(b, s...)
		return append(b, '"')
	}
	quoted, err := json.Marshal(s)
	if err != nil { // unreachable: every string can be encoded
		return append(b, "null"...)
	}
	return append(b, quoted...)
}

// isPlainASCII reports whether s is printable ASCII without quotation marks and backslashes.
func isPlainASCII(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}
