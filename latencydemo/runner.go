package main

import (
	"fmt"
	"os"
	"path/filepath"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/latencydemo/internal/trial"
)

// runTrial runs one trial (benchmark run) of a --repeat or --against series. By default it starts this executable as a child
// process and collects the child's JSON record. With --same-process, the trial runs in the current process.
// The error is a *cli.UsageError if the trial rejects the flags or settings.
func (x *trials) runTrial(stop cli.Stops, t session.Trial) (*trial.Outcome, error) {
	if x.options.sameProcess {
		cancelExit := exitAtSecondStop(stop, 0) // there is no child process that a second Ctrl-C could kill
		defer cancelExit()
		out, err := runWithProgress(stop.Soft, x.options, x.plan, x.stderr)
		if err != nil {
			fail(x.stderr, err) // print the error, as a child process would
		}
		return out, err
	}
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the binary that runs a trial: %w", err)
	}
	child := session.Process{Binary: exe, Args: t.Arm.Flags[t.Cell], Env: t.Arm.Environ(), Stderr: x.stderr}
	if x.options.wantsFiles() {
		// The child writes extra files, such as profiles, to a temporary directory. readOutcome loads them into memory.
		if child.Out, err = os.MkdirTemp("", "latencydemo-"); err != nil {
			return nil, fmt.Errorf("files of a trial: %w", err)
		}
		defer func() { _ = os.RemoveAll(child.Out) }() // best effort: the OS cleans up its temporary directory
	}
	ending, err := child.Run(stop)
	if err != nil {
		return nil, err
	}
	if ending.Record == nil {
		err = fmt.Errorf("the runner left no record: %s: %w", ending.Describe(0), ending.NoRecord)
		if ending.ExitCode == exitUsage {
			err = &cli.UsageError{Err: err}
		}
		return nil, err
	}
	return readOutcome(ending.Record, child.Out)
}

// readOutcome returns a record together with the files that its trial wrote into dir. If dir is "", there are no files.
func readOutcome(rec *runrecord.Record, dir string) (*trial.Outcome, error) {
	out := &trial.Outcome{Record: rec, Extras: map[string][]byte{}}
	if dir == "" {
		return out, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if out.Extras[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name())); err != nil {
			return nil, err
		}
	}
	return out, nil
}
