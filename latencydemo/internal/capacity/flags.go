package capacity

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/experiment/ratesearch"
	"felix/internal/plan/deployment"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/lookup"
	"felix/latencydemo/internal/options"
)

// parseCapacity parses and validates the arguments of `latencydemo capacity`, which searches for the
// highest message rate at which a workload keeps a latency promise. For --help it returns
// pflag.ErrHelp.
func parseCapacity(args []string) (*capacitySearch, error) {
	s := &capacitySearch{options: &options.Options{}}
	f := s.newFlags()
	if err := options.ParseArgs(f, args); err != nil {
		return nil, err
	}
	if err := s.checkFlags(f); err != nil {
		return nil, err
	}
	return s, s.readWorkload(f, args)
}

// Check returns the error in a command line of the search.
func Check(args []string) error {
	_, err := parseCapacity(args)
	return err
}

// readArgs is parseCapacity, and then reads what the arguments refer to: the session to resume, and the target.
func readArgs(args []string, stderr io.Writer) (*capacitySearch, error) {
	s, err := parseCapacity(args)
	if err != nil {
		return nil, err
	}
	given := s.options.GivenTarget()
	if s.resumeDir != "" {
		if err := checkResumeFlags(s.options.Flags); err != nil {
			return nil, err
		}
		say := func(format string, args ...any) { fmt.Fprintf(stderr, "latencydemo: "+format+"\n", args...) }
		finder := lookup.Finder{Root: "results", Kind: store.SessionKindCapacity, Say: say}
		if s.resumeDir, err = finder.Dir(s.resumeDir); err != nil {
			return nil, cli.Usagef("give one of these ids", "--resume: %w", err)
		}
		if err := s.readResumedSession(); err != nil {
			return nil, err
		}
	}
	return s, s.readTarget(given)
}

// newFlags declares the workload flags and the flags of the search.
func (s *capacitySearch) newFlags() *pflag.FlagSet {
	f := cli.NewFlagSet("latencydemo capacity")
	caseflags.AddAll(f, &s.options.Workload, &s.options.GivenSizes)
	s.options.DeclareTarget(f)
	f.VisitAll(func(flag *pflag.Flag) { // latencydemo --help-all lists them
		flag.Hidden = !slices.Contains([]string{"broker", "serve", "target", "workload"}, flag.Name)
	})

	s.promise = promise{ratesearch.Objective{Metric: runrecord.P99, Limit: 5 * time.Millisecond}}
	f.Var(&s.promise, "limit", "a latency percentile and its highest value")
	f.DurationVar(&s.budget, "budget", 2*time.Minute, "time for the search")
	f.StringVar(&s.dir, "session", "", "keep the trials in `DIR` (default: a new one in results/)")
	f.Var(&s.options.Label, "label", session.LabelHelp)
	f.StringVar(&s.resumeDir, "resume", "", "continue the search in `DIR`, or that of a label, commit or id")
	f.StringVar(&s.options.JSONOut, "json", "",
		"append the result, one JSON line, to `FILE`; - for stdout")
	f.BoolVar(&s.options.DryRun, "dry-run", false, "print the case of the first trial, but run nothing")
	f.BoolVar(&s.options.NoWait, "no-wait", false,
		"fail when another measurement runs on this machine; do not wait")
	return f
}

func capacityHelp() string {
	defaults := &capacitySearch{options: &options.Options{}}
	return `latencydemo capacity searches the highest rate at which a case keeps a limit: a percentile of the
latency is low enough, and no message is lost or refused.

usage: latencydemo capacity [--limit 'p99 < 5ms'] [flags of the case]
       latencydemo capacity --resume DIR [--budget 2m]

` + cli.FlagHelp(defaults.newFlags()) + `
latencydemo --help-all lists the flags that describe a case, such as --payload and --fanout,
and those for a server's credentials and certificates.
exit codes: 0 found; 1 no rate keeps the limit, a fault of the server, or interrupted; 2 usage
`
}

// checkFlags rejects arguments that make no sense in a search.
func (s *capacitySearch) checkFlags(f *pflag.FlagSet) error {
	if f.NArg() > 0 {
		return cli.Usagef("latencydemo capacity --help lists the flags", "unexpected argument %q", f.Arg(0))
	}
	for _, name := range []string{"rate", "ramp", "load", "burst", "tenants", "overload"} {
		if f.Changed(name) {
			return cli.Usagef("leave the flag out", "--%s: the search chooses the load itself", name)
		}
	}
	if err := s.options.CheckJSON(); err != nil {
		return err
	}
	if s.budget <= 0 {
		return cli.Usagef("2m is the default", "--budget %v: want more than 0", s.budget)
	}
	return nil
}

// checkResumeFlags rejects the flags that would change a resumed search.
func checkResumeFlags(f *pflag.FlagSet) error {
	allowed := append(deployment.FlagNames(), "resume", "budget", "json", "no-wait") // a target may repeat its secrets
	var rejected string
	f.Visit(func(given *pflag.Flag) {
		if !slices.Contains(allowed, given.Name) {
			rejected = given.Name
		}
	})
	if rejected != "" {
		return cli.Usagef("leave the flag out",
			"--%s cannot be used with --resume, which continues the same search", rejected)
	}
	return nil
}

// readResumedSession loads the session named by --resume, and takes the workload and the promise from
// the command line that began it.
func (s *capacitySearch) readResumedSession() error {
	const hint = "give the directory that the search printed"
	const wordsBeforeFlags = 2 // "latencydemo capacity"
	resumed, err := store.ReadSession(s.resumeDir)
	if err != nil {
		return cli.Usagef(hint, "--resume: %w", err)
	}
	if resumed.Kind != store.SessionKindCapacity || len(resumed.Command) < wordsBeforeFlags {
		return cli.Usagef(hint, "--resume %s: want a session of kind capacity, not %s", s.resumeDir, resumed.Kind)
	}
	original, err := parseCapacity(resumed.Command[wordsBeforeFlags:])
	if err != nil {
		return fmt.Errorf("the command of session %s: %w", s.resumeDir, err)
	}
	s.options.Workload, s.options.Flags = original.options.Workload, original.options.Flags
	s.options.GivenSizes = original.options.GivenSizes
	s.promise = original.promise
	s.resumed = resumed
	return nil
}
