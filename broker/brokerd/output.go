package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"

	"felix/broker/service"
	"felix/internal/cli"
)

// linePrefix starts the lines that brokerd prints about itself, and its log lines.
const linePrefix = "brokerd: "

// fail prints the error, with a hint if there is one, and returns code.
func fail(stderr io.Writer, code int, err error) int {
	hint := service.Hint(err)
	var usageErr *cli.UsageError // carries its own hint, which cli.PrintError prints
	hasHint := hint != "" || errors.As(err, &usageErr)
	if !hasHint && code == exitNotStarted {
		hint = helpHint
	}
	if hint != "" {
		err = &cli.HintedError{Err: err, Hint: hint}
	}
	cli.PrintError(stderr, "brokerd", err)
	return code
}

// say prints one line, prefixed with the command's name.
func say(w io.Writer, format string, args ...any) {
	fmt.Fprintf(w, linePrefix+format+"\n", args...)
}

// newLogger returns a logger for warnings and errors. Its lines match the output of say: they start
// with the command's name and have no timestamp.
func newLogger(stderr io.Writer) *slog.Logger {
	opts := &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: withoutTime}
	return slog.New(slog.NewTextHandler(prefixWriter{stderr}, opts))
}

// prefixWriter writes the command's name in front of each log line. The logger calls Write once for
// each line.
type prefixWriter struct{ w io.Writer }

func (p prefixWriter) Write(line []byte) (int, error) {
	if _, err := p.w.Write(append([]byte(linePrefix), line...)); err != nil {
		return 0, err
	}
	return len(line), nil
}

// withoutTime is a slog ReplaceAttr function that removes the timestamp.
func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}
