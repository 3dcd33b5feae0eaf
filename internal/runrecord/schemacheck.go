package runrecord

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// This file holds the JSON handling that all file formats of the package share. Every stored object
// has a "schema" field, which names its format and version.

// byteOrderMark is the UTF-8 BOM, which some editors write at the start of a file.
const byteOrderMark = "\xef\xbb\xbf"

// encodeLine encodes v as one line of JSON. The name describes v in errors.
func encodeLine(name string, v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("encode %s: %w", name, err)
	}
	return b.Bytes(), nil
}

// checkSchema returns an error unless the "schema" field of the JSON object equals want.
func checkSchema(object []byte, want string) error {
	var head struct {
		Schema string `json:"schema"`
	}
	if err := json.Unmarshal(object, &head); err != nil {
		return err
	}
	if head.Schema != want {
		return fmt.Errorf("schema %q: this build reads %q", head.Schema, want)
	}
	return nil
}

// readObject decodes a file that holds a single JSON object, such as CapacityFile, and checks the object's schema. It
// returns nil, nil if the file does not exist.
func readObject[T any](dir, file, schema string) (*T, error) {
	text, err := os.ReadFile(filepath.Join(dir, file))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("session %s: %w", dir, err)
	}
	var head struct {
		Schema string `json:"schema"`
	}
	object := new(T)
	if err := errors.Join(json.Unmarshal(text, &head), json.Unmarshal(text, object)); err != nil {
		return nil, fmt.Errorf("%s in %s: %w", file, dir, err)
	}
	if head.Schema != schema {
		return nil, fmt.Errorf("%s in %s: schema %q, want %q", file, dir, head.Schema, schema)
	}
	return object, nil
}
