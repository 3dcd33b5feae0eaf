package main

import (
	"math/rand/v2"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/secret"
)

// commonOptions holds the command-line flags shared by the subcommands that run benchmarks (run, ab,
// aa, bisect and reproduce). Each invocation runs many trials (single measurements) and records them in
// a directory, called a session.
type commonOptions struct {
	only        []string      // filters for the benchmark cases, such as "fanout=1"
	bin         string        // benchmark binary; "" means build it from this checkout
	seed        uint64        // seed for the random order of the trials
	timeout     time.Duration // per trial; 0 means four times the estimated duration, but at least 2 minutes
	cooldown    time.Duration // pause before each trial
	budget      time.Duration // limit on the total time; 0 means no limit
	results     string        // parent directory of new sessions
	sessionDir  string        // session directory; "" means a new directory in results
	sessionFile string        // optional file that receives the path of the session directory
	calibrate   bool          // test the accuracy of the benchmark first
	noWait      bool          // fail instead of waiting if another measurement is running
	dryRun      bool          // only print the plan

	flags *pflag.FlagSet // records which flags the user set
	args  []string       // the command line, for session.json
}

// parse parses args with f, whose flags must be bound to the fields of o. The seed is random unless
// --seed is given.
func (o *commonOptions) parse(f *pflag.FlagSet, args []string) error {
	o.flags = f
	o.args = args
	o.seed = newSeed()
	return parseFlags(f, args)
}

// newSeed returns a random seed of only 32 bits, so that it is short enough to type.
func newSeed() uint64 { return rand.Uint64N(1 << 32) }

// checkDurations rejects negative durations, and an explicit zero for --timeout or --budget.
func (o *commonOptions) checkDurations() error {
	const hint = "write a duration as 500ms, 10s or 2h"
	for _, name := range []string{"timeout", "budget"} {
		if d := o.durationFlag(name); o.flags.Changed(name) && d <= 0 {
			return cli.Usagef(hint, "--%s %v: want more than 0", name, d)
		}
	}
	for _, name := range []string{"cooldown", "sentinel", "wait-quiet"} {
		if d := o.durationFlag(name); d < 0 {
			return cli.Usagef(hint, "--%s %v: want at least 0", name, d)
		}
	}
	return nil
}

// durationFlag returns the value of the named flag, or 0 if the running command does not define it.
func (o *commonOptions) durationFlag(name string) time.Duration {
	d, err := o.flags.GetDuration(name)
	if err != nil {
		return 0
	}
	return d
}

// checkNotEmpty rejects flags that were set to an empty value.
func (o *commonOptions) checkNotEmpty() error {
	for _, flag := range givenFlags(o.flags) {
		if flag.Value.String() == "" {
			return cli.Usagef(o.flags.Name()+" --help-all lists the flags", "--%s is empty", flag.Name)
		}
	}
	return nil
}

// newDir returns the directory of a new session: the value of --session-dir, or else a new directory in
// --results.
func (o *commonOptions) newDir(at time.Time, name, id string) string {
	if o.sessionDir != "" {
		return o.sessionDir
	}
	return filepath.Join(o.results, runrecord.SessionDirName(at, name, id))
}

// newSession returns the contents of session.json for a new session whose trials run in random order.
// name becomes part of the directory name.
func (o *commonOptions) newSession(kind runrecord.SessionKind, command, name string) *runrecord.Session {
	now := time.Now().UTC()
	id := runrecord.NewSessionID()
	return &runrecord.Session{
		SessionID: id,
		Kind:      kind,
		StartedAt: now,
		Dir:       o.newDir(now, name, id),
		Order:     new(orderRandom),
		Seed:      new(o.seed),
		Command:   append([]string{"matrix", command}, o.args...),
	}
}

// secretsMissing returns the error for a --resume of the session in dir that lacks the given flags, whose secrets are masked.
func secretsMissing(dir string, flags []string) error {
	return cli.Usagef("add, with the secrets in place of "+secret.Mask+": "+phrase.Shell(flags...),
		"--resume: session %s stores no secrets, so it needs them again", dir)
}
