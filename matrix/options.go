package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/settings"
)

// commonOptions holds the command-line flags shared by the subcommands that run benchmarks (run, ab, aa, bisect and reproduce).
// Each invocation runs many trials (single measurements) and records them in a directory, called a session.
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

// parse parses args with f, whose flags must be bound to the fields of o. The seed is random unless --seed is given.
func (o *commonOptions) parse(f *pflag.FlagSet, args []string) error {
	o.flags, o.args, o.seed = f, args, newSeed()
	return parseFlags(f, args)
}

// newSeed returns a random seed of only 32 bits, so that it is short enough to type.
func newSeed() uint64 { return rand.Uint64N(1 << 32) }

// checkDurations rejects negative durations, and an explicit zero for --timeout or --budget.
func (o *commonOptions) checkDurations() error {
	const hint = "write a duration as 500ms, 10s or 2h"
	for _, name := range []string{"timeout", "budget"} {
		if d, _ := o.flags.GetDuration(name); o.flags.Changed(name) && d <= 0 {
			return cli.Usagef(hint, "--%s %v: want more than 0", name, d)
		}
	}
	for _, name := range []string{"cooldown", "sentinel", "wait-quiet"} {
		if d, _ := o.flags.GetDuration(name); d < 0 { // d is 0 if the command does not define the flag
			return cli.Usagef(hint, "--%s %v: want at least 0", name, d)
		}
	}
	return nil
}

// checkNotEmpty rejects flags that were set to an empty value.
func (o *commonOptions) checkNotEmpty() (err error) {
	o.flags.Visit(func(f *pflag.Flag) {
		if err == nil && f.Value.String() == "" {
			err = cli.Usagef(o.flags.Name()+" --help-all lists the flags", "--%s is empty", f.Name)
		}
	})
	return err
}

// newDir returns the directory of a new session: the value of --session-dir, or else a new directory in --results.
func (o *commonOptions) newDir(at time.Time, name, id string) string {
	return cmp.Or(o.sessionDir, filepath.Join(o.results, runrecord.SessionDirName(at, name, id)))
}

// newSession returns the contents of session.json for a new session whose trials run in random order. name becomes part of the
// directory name.
func (o *commonOptions) newSession(kind runrecord.SessionKind, command, name string) *runrecord.Session {
	now, id := time.Now().UTC(), runrecord.NewSessionID()
	return &runrecord.Session{
		SessionID: id, Kind: kind, StartedAt: now, Dir: o.newDir(now, name, id), Order: new(orderRandom), Seed: new(o.seed),
		Command: append([]string{"matrix", command}, o.args...),
	}
}

// newFlagSet returns an empty flag set that prints nothing and lists flags in the order of their definition.
func newFlagSet(command string) *pflag.FlagSet {
	f := pflag.NewFlagSet(command, pflag.ContinueOnError)
	f.SortFlags = false
	f.Usage = func() {} // Main prints errors and the help itself
	f.SetOutput(io.Discard)
	return f
}

// parseFlags parses the arguments of any subcommand. For an unknown flag, the error suggests the closest known flag.
func parseFlags(f *pflag.FlagSet, args []string) error {
	if slices.Contains(args, helpAllFlag) {
		return pflag.ErrHelp
	}
	err := f.Parse(args)
	if err == nil || errors.Is(err, pflag.ErrHelp) {
		return err
	}
	var known []string
	f.VisitAll(func(fl *pflag.Flag) { known = append(known, fl.Name) })
	hint := f.Name() + " --help-all lists the flags"
	// Find the first unknown flag, for the suggestion.
	for _, arg := range args {
		name, isFlag := strings.CutPrefix(arg, "--")
		name, _, _ = strings.Cut(name, "=") // --name=value
		if !isFlag || name == "" || slices.Contains(known, name) {
			continue
		}
		if nearest := settings.Nearest(name, known); nearest != "" {
			hint = fmt.Sprintf("did you mean --%s?", nearest)
		}
		break
	}
	return cli.Usagef(hint, "%w", err)
}

// firstDisallowedFlag returns the name of the first flag that is set but not listed in allowed, or "" if there is none.
func firstDisallowedFlag(f *pflag.FlagSet, allowed []string) (name string) {
	f.Visit(func(fl *pflag.Flag) {
		if name == "" && !slices.Contains(allowed, fl.Name) {
			name = fl.Name
		}
	})
	return name
}
