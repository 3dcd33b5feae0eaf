package runrecord

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
)

// File identifies a file that is stored next to the records.
type File struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// WriteFile stores an attachment of a record in dir, creating dir if needed. It returns the entry for Record.Files.
func WriteFile(dir, name string, data []byte) (File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return File{}, fmt.Errorf("write beside the record: %w", err)
	}
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, data, 0o644); err != nil {
		_ = os.Remove(file) // a torn file could be taken for a complete one
		return File{}, fmt.Errorf("write beside the record: %w", err)
	}
	sum := sha256.Sum256(data)
	return File{Name: name, Bytes: int64(len(data)), SHA256: hex.EncodeToString(sum[:])}, nil
}
