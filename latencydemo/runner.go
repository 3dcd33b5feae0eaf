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

// runTrial runs one trial of --repeat or --against: in a fresh process of this program, or in this one with --same-process.
// The error is a *cli.UsageError if the flags or the settings are refused.
func (x *trials) runTrial(stop cli.Stops, t session.Trial) (*trial.Outcome, error) {
	if x.options.sameProcess {
		cancelExit := exitAtSecondStop(stop, 0) // there is no child process that a second Ctrl-C could kill
		defer cancelExit()
		out, err := runWithProgress(stop.Soft, x.options, x.plan, x.stderr)
		if err != nil {
			fail(x.stderr, err) // a fresh process prints its error itself
		}
		return out, err
	}
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the binary that runs a trial: %w", err)
	}
	p := session.Process{Binary: exe, Args: t.Arm.Flags[t.Cell], Env: t.Arm.Environ(), Stderr: x.stderr}
	if x.options.wantsFiles() {
		if p.Out, err = os.MkdirTemp("", "latencydemo-"); err != nil {
			return nil, fmt.Errorf("files of a trial: %w", err)
		}
		defer func() { _ = os.RemoveAll(p.Out) }() // if this fails, the system cleans its temporary directory
	}
	ending, err := p.Run(stop)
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
	return readOutcome(ending.Record, p.Out)
}

// readOutcome returns a record together with the files that its trial wrote into dir. An empty dir means no files.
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
