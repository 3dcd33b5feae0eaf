package cmd

import (
	"cmp"
	"math/rand/v2"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/deployment"
	"felix/internal/plan/omb"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Options holds the command-line flags shared by the subcommands that run benchmarks (run, ab, aa, bisect and
// reproduce).
type Options struct {
	Only        []string      // filters for the benchmark cases, such as "fanout=1"
	Bin         string        // benchmark binary; "" means that of this checkout, or the installed one
	Seed        uint64        // seed for the random order of the trials
	Timeout     time.Duration // per trial; 0 means four times the estimated duration, but at least 2 minutes
	Cooldown    time.Duration // pause before each trial
	Budget      time.Duration // limit on the total time; 0 means no limit
	Results     string        // parent directory of new sessions
	SessionDir  string        // session directory; "" means a new directory in results
	SessionFile string        // optional file that receives the path of the session directory
	Label       session.Label // names the session
	Calibrate   bool          // test the accuracy of the benchmark first
	NoWait      bool          // fail instead of waiting if another measurement is running
	NoReport    bool          // end without charts and report
	DryRun      bool          // only print the plan

	Target     deployment.Target // the flags that name a server; see LoadTarget
	KeepServer int               // trials for which a server stays up; 0 means 1

	// The flags of the case; see DefineCaseFlags.
	Case    workload.Case // not resolved
	sizes   workload.Sizes
	Reading *omb.Reading // of the workload file; nil if there is none

	Commands [][2]string       // the name and the value of each flag that repeats a command of a stored case; see TakeCommands
	levels   map[string]string // the repeated values of labelled variables; see TakeLevels

	Flags *pflag.FlagSet // records which flags the user set
	Args  []string       // the command line, for session.json
}

// Parse parses args with f, whose flags must be bound to the fields of o. The seed is random unless
// --seed is given.
func (o *Options) Parse(f *pflag.FlagSet, args []string) error {
	o.Flags = f
	o.Args = args
	o.Seed = NewSeed()
	return ParseFlags(f, args)
}

// NewSeed returns a random seed of only 32 bits, so that it is short enough to type.
func NewSeed() uint64 { return rand.Uint64N(1 << 32) }

// CheckDurations rejects negative durations, and an explicit zero for --timeout or --budget.
func (o *Options) CheckDurations() error {
	const hint = "write a duration as 500ms, 10s or 2h"
	for _, name := range []string{"timeout", "budget"} {
		if d := o.durationFlag(name); o.Flags.Changed(name) && d <= 0 {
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
func (o *Options) durationFlag(name string) time.Duration {
	d, err := o.Flags.GetDuration(name)
	if err != nil {
		return 0
	}
	return d
}

// CheckNotEmpty rejects flags that were set to an empty value.
func (o *Options) CheckNotEmpty() error {
	for _, flag := range GivenFlags(o.Flags) {
		if flag.Value.String() == "" && !caseflags.Is(flag) { // a factor checks its own levels, and one that is off has no text
			return cli.Usagef(o.Flags.Name()+" --help-all lists the flags", "--%s is empty", flag.Name)
		}
	}
	return nil
}

// NewDir returns the directory of a new session: the value of --session, or else a new directory in
// --results.
func (o *Options) NewDir(at time.Time, name, id string) string {
	return cmp.Or(o.SessionDir, filepath.Join(o.Results, store.SessionDirName(at, name, id)))
}

// NewSession returns the contents of session.json for a new session whose trials run in random order.
// name becomes part of the directory name.
func (o *Options) NewSession(kind store.SessionKind, command, name string) *store.Session {
	now := time.Now().UTC()
	id := store.NewSessionID()
	return &store.Session{
		SessionID: id,
		Kind:      kind,
		StartedAt: now,
		Dir:       o.NewDir(now, name, id),
		Label:     string(o.Label),
		Order:     new(OrderRandom),
		Seed:      new(o.Seed),
		Command:   append([]string{"matrix", command}, o.Args...),

		KeepServer: o.KeepServer,
	}
}

// SecretsMissing returns the error for a --resume of the session in dir that lacks the given flags, whose secrets are masked.
func SecretsMissing(dir string, flags []string) error {
	return cli.Usagef("add, with the secrets in place of "+secret.Mask+": "+phrase.Shell(flags...),
		"--resume: session %s stores no secrets, so it needs them again", dir)
}

// The values of --order.
const (
	OrderRandom = "random"
	OrderListed = "listed"
)

// Hints for the errors of --resume.
const (
	HintFindSession = "find the session with matrix sessions list, or leave --resume out to start a new one"
	HintStartAnew   = "start a new session"
)
