package options

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/small/felixenv"
	"felix/latencydemo/internal/trial/recorder"
)

// This file stores the result of a trial (one benchmark run). The result is a JSON record and some
// extra files, such as profiles. The user may combine three destinations:
//
//	--json FILE    the record, appended as one line; "-" means stdout
//	--out DIR      the extra files
//	--session DIR  both, collected over many invocations

// StdoutPath is the value of --json that selects stdout.
const StdoutPath = "-"

func (o *Options) JSONToStdout() bool { return o.JSONOut == StdoutPath }

// WantsFiles reports whether there is a destination for a trial's extra files.
func (o *Options) WantsFiles() bool { return o.OutDir != "" || o.Session != "" }

// ShowsConnStats reports whether the user has set an interval for the statistics of connections, and so wants to see them.
func (o *Options) ShowsConnStats() bool {
	if o.HasParent() {
		return false
	}
	if given := o.GivenSizes.ConnStats; given != nil {
		return *given > 0
	}
	ms, _ := lookupEnv(o.environ, felixenv.ConnStats)
	return ms != "" && ms != "0"
}

// StoredIn returns the id of the session to which Write has added a record, or "".
func (o *Options) StoredIn() string { return o.storedIn }

// PrepareOutputs creates the destinations. It runs before the measurement, so that a bad path does
// not cost the user a finished run.
func (o *Options) PrepareOutputs() error {
	o.sessionID = store.NewSessionID()
	if o.Report {
		if _, err := builds.Analysis(); err != nil {
			return fmt.Errorf("--report: %w", err)
		}
		o.Session = cmp.Or(o.Session, filepath.Join("results", store.SessionDirName(time.Now().UTC(), "single", o.sessionID)))
	}
	if o.OutDir != "" {
		if err := os.MkdirAll(o.OutDir, 0o755); err != nil {
			return cli.Usagef("give a writable directory", "--out: %w", err)
		}
	}
	if o.Session != "" {
		if err := os.MkdirAll(o.Session, 0o755); err != nil {
			return cli.Usagef("give a writable directory", "--session: %w", err)
		}
		if err := checkSession(o.Session, string(o.Label)); err != nil {
			return err
		}
	}
	if o.JSONOut != "" && !o.JSONToStdout() {
		f, err := os.OpenFile(o.JSONOut, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		if err != nil {
			return cli.Usagef("give a writable file, or - for stdout", "--json: %w", err)
		}
		return f.Close()
	}
	return nil
}

// Write stores the outcome of a trial in all destinations. If one of them fails, write still tries
// the others, and returns the first error.
func (o *Options) Write(out *recorder.Outcome, stdout io.Writer) error {
	rec := out.Record
	rec.Limits = o.Limits.Texts()
	// The record is written last, because it includes the session's ID and the list of extra files.
	var sessionErr error
	if o.Session != "" {
		sessionErr = joinSession(o, rec)
	}
	filesErr := writeExtraFiles(out, o.fileDirs(rec.RunID))
	var appendErr error
	if o.Session != "" && sessionErr == nil {
		appendErr = store.Append(filepath.Join(o.Session, store.RecordsFile), rec)
		if appendErr == nil {
			o.storedIn = *rec.SessionID
		}
	}
	if cmp.Or(sessionErr, filesErr, appendErr) == nil { // otherwise it is the best that there is
		o.RemoveUnfinished(rec.RunID)
	}
	jsonErr := o.WriteJSON(rec, stdout)

	if firstErr := cmp.Or(sessionErr, filesErr, appendErr, jsonErr); firstErr != nil {
		const hint = "not all results were stored: free disk space or choose another place, then run again"
		return cli.Usagef(hint, "%w", firstErr)
	}
	return nil
}

// fileDirs returns the directories for the extra files of one trial.
func (o *Options) fileDirs(runID string) []string {
	var dirs []string
	severalTrials := o.Repeat > 1 || o.Pairs > 0
	switch {
	case o.OutDir != "" && severalTrials:
		dirs = append(dirs, filepath.Join(o.OutDir, runID)) // file names repeat between trials
	case o.OutDir != "":
		dirs = append(dirs, o.OutDir)
	}
	if o.Session != "" {
		dirs = append(dirs, filepath.Join(o.Session, store.RunsDir, runID))
	}
	return dirs
}

// writeExtraFiles writes the extra files of out into each of dirs, and lists them in out.Record. It
// carries on after an error, and returns the first one.
func writeExtraFiles(out *recorder.Outcome, dirs []string) (firstErr error) {
	for _, dir := range dirs {
		written := []runrecord.File{}
		for _, name := range slices.Sorted(maps.Keys(out.Extras)) {
			file, err := store.WriteFile(dir, name, out.Extras[name])
			if err != nil {
				firstErr = cmp.Or(firstErr, err)
				continue
			}
			written = append(written, file)
		}
		out.Record.Files = written // each directory gets the same files, so one list is enough
	}
	return firstErr
}

// WriteJSON appends result to the destination of --json, if there is one.
func (o *Options) WriteJSON(result store.Line, stdout io.Writer) error {
	if o.JSONOut == "" {
		return nil
	}
	if !o.JSONToStdout() {
		return store.Append(o.JSONOut, result)
	}
	line, err := result.Encode()
	if err == nil {
		_, err = stdout.Write(line)
	}
	if err != nil {
		return fmt.Errorf("write the record: %w", err)
	}
	return nil
}

// TextOutput returns the writer for human-readable results: stdout, or stderr if stdout carries JSON.
func (o *Options) TextOutput(stdout, stderr io.Writer) io.Writer {
	if o.JSONToStdout() {
		return &PrefixWriter{W: stderr}
	}
	return stdout
}

// PrefixWriter prefixes each line with "latencydemo: ". Each Write must consist of whole lines.
type PrefixWriter struct{ W io.Writer }

func (p *PrefixWriter) Write(b []byte) (int, error) {
	for line := range bytes.Lines(b) {
		if _, err := fmt.Fprintf(p.W, "latencydemo: %s", line); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
