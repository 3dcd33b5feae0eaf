// Package flat writes rows of named values for other programs, as CSV or as JSON.
package flat

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"strconv"

	"felix/internal/optional"
)

// Row is an ordered list of named values: one line in CSV, or one object in JSON. A nil value means unknown, and is written as
// an empty field in CSV and as null in JSON.
type Row []struct {
	Name  string
	Value any
}

// MarshalJSON writes the row as an object, with its names in alphabetical order.
func (r Row) MarshalJSON() ([]byte, error) {
	object := map[string]any{}
	for _, field := range r {
		object[field.Name] = field.Value
	}
	return json.Marshal(object)
}

// Text converts s to a Row value. It returns nil (unknown) for the empty string.
func Text(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// Number converts v to a Row value, rounded to nine significant digits. Further digits are meaningless and differ between
// processors. It returns nil (unknown) for NaN and infinities.
func Number(v float64) any {
	v, err := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 9, 64), 64)
	if err != nil || !optional.Finite(v) {
		return nil
	}
	return v
}

// WriteCSV writes a header line followed by one line per row. Only the names of header are used, not its values.
func WriteCSV(w io.Writer, header Row, rows []Row) error {
	var names []string
	for _, field := range header {
		names = append(names, field.Name)
	}
	lines := [][]string{names}
	for _, row := range rows {
		line := make([]string, len(row))
		for i, field := range row {
			line[i] = csvText(field.Value)
		}
		lines = append(lines, line)
	}
	return csv.NewWriter(w).WriteAll(lines)
}

func csvText(value any) string {
	switch value := value.(type) {
	case nil:
		return ""
	case float64:
		return strconv.FormatFloat(value, 'g', -1, 64)
	}
	return fmt.Sprint(value)
}

// WriteJSON writes document as indented JSON.
func WriteJSON(w io.Writer, document any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", " ")
	return e.Encode(document)
}
