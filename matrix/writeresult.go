package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"felix/internal/markup"
)

// printResult writes plain text to stdout. If markdownFile is not "", it also appends the text to that file,
// as a code block.
func printResult(stdout io.Writer, markdownFile, text string) error {
	if _, err := io.WriteString(stdout, text); err != nil {
		return err
	}
	if markdownFile == "" {
		return nil
	}
	return appendMarkdown(markdownFile, func(w io.Writer) error {
		_, err := io.WriteString(w, markup.CodeBlock(text))
		return err
	})
}

// appendMarkdown opens the --markdown file for appending and passes it to write.
func appendMarkdown(file string, write func(io.Writer) error) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("--markdown: %w", err)
	}
	return errors.Join(write(f), f.Close())
}

// writeJSON writes v as indented JSON to the file dir/name.
func writeJSON(dir, name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return os.WriteFile(filepath.Join(dir, name), append(text, '\n'), 0o644)
}
