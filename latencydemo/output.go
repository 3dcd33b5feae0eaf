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

// prepareOutputs creates the destinations for benchmark results: the directories of --out and --session, and the file of
// --json. It runs before the measurement, so that a bad path does not cost the user a finished run.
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

// write stores the record of a trial (one benchmark run) and its extra files, such as profiles, in all requested destinations.
// If one destination fails, write still tries the others and returns the first error.
func (o *options) write(out *trial.Outcome, stdout io.Writer) error {
	rec := out.Record
	var errs []error
	inSession := false
	if o.session != "" {
		err := joinSession(o.session, rec, o.args)
		errs = append(errs, err)
		inSession = err == nil
	}
	// Write the extra files first, because the record lists them.
	for _, dir := range o.fileDirs(rec.RunID) {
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

// writeJSON appends one line of JSON to the --json file, or to stdout for "--json -". Without --json it does nothing.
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

// wantsFiles reports whether there is a destination for a trial's extra files.
func (o *options) wantsFiles() bool { return o.outDir != "" || o.session != "" }

// fileDirs returns the directories for the files of one trial.
func (o *options) fileDirs(runID string) []string {
	var dirs []string
	severalTrials := o.repeat > 1 || o.pairs > 0
	switch {
	case o.outDir != "" && severalTrials:
		dirs = append(dirs, filepath.Join(o.outDir, runID)) // file names repeat between trials
	case o.outDir != "":
		dirs = append(dirs, o.outDir)
	}
	if o.session != "" {
		dirs = append(dirs, filepath.Join(o.session, runrecord.RunsDir, runID))
	}
	return dirs
}

// prefixWriter prefixes each line with "latencydemo: ". It is used for human-readable output that moves to stderr when stdout
// carries JSON. Each Write must consist of whole lines.
type prefixWriter struct{ w io.Writer }

func (p *prefixWriter) Write(b []byte) (int, error) {
	for line := range bytes.Lines(b) {
		if _, err := fmt.Fprintf(p.w, "latencydemo: %s", line); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
