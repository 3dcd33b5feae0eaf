// Package textfile turns the bytes of a file into UTF-8. They may begin with a byte order mark, and are then UTF-8 or UTF-16, as
// editors and shells on Windows write them.
package textfile

import (
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r without its byte order mark. If r has none, its bytes pass as they are.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Decode is NewReader for a whole file. It refuses one with NUL bytes, which UTF-16 without a byte order mark has.
func Decode(content []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(content)))
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("the file has NUL bytes: want text, saved as UTF-8")
	}
	return text, err
}
