package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/latencydemo/internal/trial"
)

// prepareOutputs creates the directories and the file that --out, --session and --json name. So a wrong name is found before
// the measurement, and not when its record is written.
func (o *options) prepareOutputs() error {
	for _, d := range []struct{ flag, dir string }{{"out", o.outDir}, {"session", o.session}} {
		if d.dir == "" {
			continue
		}
		if err := os.MkdirAll(d.dir, 0o755); err != nil {
			return cli.Usagef("give a writable directory", "--%s: %w", d.flag, err)
		}
	}
	if o.session != "" {
		if err := checkSession(o.session); err != nil {
			return err
		}
	}
	if o.jsonOut != "" && !o.jsonToStdout() {
		f, err := os.OpenFile(o.jsonOut, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		if err != nil {
			return cli.Usagef("give a writable file, or - for stdout", "--json: %w", err)
		}
		return f.Close()
	}
	return nil
}

func (o *options) jsonToStdout() bool { return o.jsonOut == "-" }

// write stores the record of a trial, and the files that belong to it, where --session, --out and --json say. If one place
// fails, it still writes to the others, and returns the first error.
func (o *options) write(out *trial.Outcome, stdout io.Writer) error {
	rec := out.Record
	var errs []error
	inSession := false
	if o.session != "" {
		err := joinSession(o.session, rec, o.args)
		errs = append(errs, err)
		inSession = err == nil
	}
	for _, dir := range o.fileDirs(rec.RunID) { // before the record, which lists the files
		rec.Files = []runrecord.File{} // each directory gets the same files
		for _, name := range slices.Sorted(maps.Keys(out.Extras)) {
			f, err := runrecord.WriteFile(dir, name, out.Extras[name])
			if err != nil {
				errs = append(errs, err)
				continue
			}
			rec.Files = append(rec.Files, f)
		}
	}
	if inSession {
		errs = append(errs, runrecord.Append(filepath.Join(o.session, runrecord.RecordsFile), rec))
	}
	errs = append(errs, o.writeJSON(rec, stdout))
	for _, err := range errs {
		if err != nil {
			return cli.Usagef("not all results were stored: free disk space or choose another place, then run again", "%w", err)
		}
	}
	return nil
}

// writeJSON writes one line of JSON: to stdout with --json -, or to the end of the file that --json names. Without --json it
// does nothing.
func (o *options) writeJSON(l runrecord.Line, stdout io.Writer) error {
	switch {
	case o.jsonToStdout():
		line, err := l.Encode()
		if err == nil {
			_, err = stdout.Write(line)
		}
		if err != nil {
			return fmt.Errorf("write the record: %w", err)
		}
	case o.jsonOut != "":
		return runrecord.Append(o.jsonOut, l)
	}
	return nil
}

// wantsFiles reports whether to keep the files that belong to a record, such as profiles.
func (o *options) wantsFiles() bool { return o.outDir != "" || o.session != "" }

// fileDirs returns the directories for the files of one trial.
func (o *options) fileDirs(runID string) []string {
	var dirs []string
	severalTrials := o.repeat > 1 || o.pairs > 0
	switch {
	case o.outDir != "" && severalTrials:
		dirs = append(dirs, filepath.Join(o.outDir, runID)) // the files of all trials have the same names
	case o.outDir != "":
		dirs = append(dirs, o.outDir)
	}
	if o.session != "" {
		dirs = append(dirs, filepath.Join(o.session, runrecord.RunsDir, runID))
	}
	return dirs
}

// prefixWriter puts "latencydemo: " before each line. It marks what goes to stderr because stdout gets the JSON. Each Write
// must consist of whole lines.
type prefixWriter struct{ w io.Writer }

func (p *prefixWriter) Write(b []byte) (int, error) {
	for line := range bytes.Lines(b) {
		if _, err := fmt.Fprintf(p.w, "latencydemo: %s", line); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
