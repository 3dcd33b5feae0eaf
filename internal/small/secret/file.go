package secret

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"felix/internal/small/textfile"
)

// maxFileBytes is far more than a bundle of all public certificate authorities.
const maxFileBytes = 16 << 20

// ReadFile returns the content of a token file without the space around it, and makes Hide mask it. The content may be
// USER:PASSWORD. An empty file is an error.
func ReadFile(name string) (string, error) {
	content, err := ReadText(name)
	token := strings.TrimSpace(string(content))
	if err == nil && token == "" {
		return "", fmt.Errorf("%s: the file is empty", name)
	}
	Remember(token)
	return token, err
}

// ReadText returns the content of a file with a token, a key or a certificate as UTF-8, without byte order marks and
// with LF for CRLF. The file may be in any form that package textfile reads.
func ReadText(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(content) > maxFileBytes {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errors.New("larger than 16 MiB")}
	}
	if content, err = textfile.Decode(content); err != nil {
		return nil, &fs.PathError{Op: "read", Path: name, Err: err}
	}
	content = bytes.ReplaceAll(content, []byte("\ufeff"), nil) // files that were joined have one at each seam
	return bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n")), nil
}
