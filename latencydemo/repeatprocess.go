package main

import (
	"fmt"
	"os"
	"path/filepath"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/latencydemo/internal/trial/judge"
)

// runTrial runs one trial (benchmark run) of a --repeat or --against series. The trial gets a
// process of its own, unless --same-process is given. The error is a *cli.UsageError if the trial
// rejects the flags or settings.
func (x *trials) runTrial(stop cli.Stops, t session.Trial) (*judge.Outcome, error) {
	if x.options.sameProcess {
		return x.runInThisProcess(stop)
	}
	return x.runInChildProcess(stop, t)
}

func (x *trials) runInThisProcess(stop cli.Stops) (*judge.Outcome, error) {
	// There is no child process that a second Ctrl-C could kill, so it ends this one at once.
	const exitDelay = 0
	cancelExit := exitAtSecondStop(stop, exitDelay)
	defer cancelExit()

	out, err := runWithProgress(stop.Soft, x.options, x.plan, x.stderr)
	if err != nil {
		fail(x.stderr, err) // print the error, as a child process would
	}
	return out, err
}

// runInChildProcess starts this executable again with the flags of t, and collects its results.
// The child prints its record as JSON, and writes extra files, such as profiles, to a temporary
// directory.
func (x *trials) runInChildProcess(stop cli.Stops, t session.Trial) (*judge.Outcome, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the binary that runs a trial: %w", err)
	}
	filesDir := ""
	if x.options.wantsFiles() {
		filesDir, err = os.MkdirTemp("", "latencydemo-")
		if err != nil {
			return nil, fmt.Errorf("files of a trial: %w", err)
		}
		// Removal is best effort: the OS cleans up its temporary directory.
		defer func() { _ = os.RemoveAll(filesDir) }()
	}

	child := session.Process{
		Binary: exe,
		Args:   t.Arm.Flags[t.Cell],
		Env:    t.Arm.Environ(),
		Out:    filesDir,
		Stderr: x.stderr,
	}
	ending, err := child.Run(stop)
	if err != nil {
		return nil, err
	}
	if ending.Record == nil {
		return nil, noRecordError(ending)
	}
	return readOutcome(ending.Record, filesDir)
}

// noRecordError explains why a child process ended without printing a record.
func noRecordError(ending *session.Ending) error {
	const noTimeout = 0
	err := fmt.Errorf("the runner left no record: %s: %w", ending.Describe(noTimeout), ending.NoRecord)
	if ending.ExitCode == exitUsage {
		return &cli.UsageError{Err: err}
	}
	return err
}

// readOutcome returns a record together with the files that its trial wrote into dir. If dir is
// "", there are no files.
func readOutcome(rec *runrecord.Record, dir string) (*judge.Outcome, error) {
	out := &judge.Outcome{Record: rec, Extras: map[string][]byte{}}
	if dir == "" {
		return out, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		out.Extras[entry.Name()] = content
	}
	return out, nil
}
