package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/settings"
	"felix/internal/workload"
	"felix/presets"
)

// capacityWord is the name of the subcommand.
const capacityWord = "capacity"

// capacitySearch implements `latencydemo capacity`, which finds the highest message rate at which a system keeps a latency
// promise, such as a p99 of at most 5 ms. The search runs one case (workload) in short trials at different rates. The trial
// records are saved in a directory, the session, so that an unfinished search can be resumed.
type capacitySearch struct {
	*session.Session // runs the trials

	rates     *session.Capacity // chooses the rate of each trial
	options   *options          // the workload and the output flags
	promise   promise           // --slo
	budget    time.Duration     // --budget
	dir       string            // --session-dir
	resumeDir string            // --resume; empty for a new search
	began     time.Time         // start of the time budget
	stderr    io.Writer
	live      *cli.Live // shows the latest trial on stderr
}

// findCapacity runs `latencydemo capacity` and returns the exit code.
func findCapacity(stop cli.Stops, args []string, stdout, stderr io.Writer) int {
	s, err := parseCapacity(args)
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprint(stdout, capacityHelp())
		return exitValid
	}
	if err == nil {
		err = restartWithClients(stop.Soft, s.options.workload, stderr) // no-op if the system's client is linked in
	}
	if err == nil {
		err = s.options.prepareOutputs()
	}
	if err == nil {
		err = s.prepare(stop, args, stderr)
	}
	if err != nil {
		return fail(stderr, err)
	}
	release, err := s.Open(!s.options.noWait, s.begin) // waits until no other measurement runs on this machine
	if err != nil {
		return fail(stderr, err)
	}
	defer release()
	s.Say("session " + s.Dir)
	s.began = time.Now()
	err = errors.Join(s.Run(s.rates), s.End())
	s.live.Show("") // clear the line
	if err != nil {
		return fail(stderr, s.WithDiskHint(err))
	}
	return s.report(stdout)
}

// newFlags declares the workload flags and the flags of the search.
func (s *capacitySearch) newFlags() *pflag.FlagSet {
	f := pflag.NewFlagSet("latencydemo capacity", pflag.ContinueOnError)
	f.Usage = func() {}
	f.SetOutput(io.Discard)
	addCaseFlags(f, &s.options.workload)
	f.VisitAll(func(fl *pflag.Flag) { fl.Hidden = true }) // only latencydemo --help-all lists the workload flags
	s.promise = promise{runrecord.P99, 5 * time.Millisecond}
	f.Var(&s.promise, "slo", "the promise: a percentile of the latency, and its highest value")
	f.DurationVar(&s.budget, "budget", 2*time.Minute, "time for the search")
	f.StringVar(&s.dir, "session-dir", "", "keep the trials in `DIR` (default: a new one in results/)")
	f.StringVar(&s.resumeDir, "resume", "", "continue the search in `DIR`")
	f.StringVar(&s.options.jsonOut, "json", "", "append the result, one JSON line, to `FILE`; - prints it on stdout")
	f.BoolVar(&s.options.noWait, "no-wait", false, "fail when another measurement runs on this machine; do not wait")
	return f
}

func capacityHelp() string {
	return `latencydemo capacity searches the highest rate at which a case keeps a promise: a percentile of the
latency is low enough, and no message is lost or refused.

usage: latencydemo capacity [--slo p99=5ms] [flags of the case]
       latencydemo capacity --resume DIR [--budget 2m]

` + (&capacitySearch{options: &options{}}).newFlags().FlagUsages() + `
latencydemo --help-all lists the flags that describe a case, such as --payload and --fanout.
exit codes: 0 found; 1 the promise is kept at no rate, or the search was interrupted; 2 usage
`
}

// parseCapacity parses and validates the arguments of the subcommand.
func parseCapacity(args []string) (*capacitySearch, error) {
	s := &capacitySearch{options: &options{}}
	f := s.newFlags()
	if err := parseArgs(f, args); err != nil {
		return nil, err
	}
	if f.NArg() > 0 {
		return nil, cli.Usagef("latencydemo capacity --help lists the flags", "unexpected argument %q", f.Arg(0))
	}
	for _, name := range []string{"rate", "ramp", "load", "burst", "tenants", "overload"} {
		if f.Changed(name) {
			return nil, cli.Usagef("leave the flag out", "--%s: the search chooses the load itself", name)
		}
	}
	if f.Changed("payload") && f.Changed("payload-mix") {
		return nil, cli.Usagef("leave one of them out", "--payload cannot be used with --payload-mix")
	}
	if s.budget <= 0 {
		return nil, cli.Usagef("2m is the default", "--budget %v: want more than 0", s.budget)
	}
	if s.options.workload.Topology == workload.TopologyExternal {
		return nil, cli.Usagef("leave --topology out", "--topology external: a search starts its own brokers")
	}
	if s.resumeDir != "" {
		if err := s.readOldSession(f); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// readOldSession loads the session named by --resume. The case and the promise are taken from the session's original command
// line, so their flags are rejected here.
func (s *capacitySearch) readOldSession(f *pflag.FlagSet) error {
	var rejected string
	f.Visit(func(given *pflag.Flag) {
		if !slices.Contains([]string{"resume", "budget", "json", "no-wait"}, given.Name) {
			rejected = given.Name
		}
	})
	if rejected != "" {
		return cli.Usagef("leave the flag out", "--%s cannot be used with --resume, which continues the same search", rejected)
	}
	const hint = "give the directory that the search printed"
	old, err := runrecord.ReadSession(s.resumeDir)
	if err != nil {
		return cli.Usagef(hint, "--resume: %w", err)
	}
	if old.Kind != runrecord.SessionKindCapacity || len(old.Command) < 2 {
		return cli.Usagef(hint, "--resume %s: want a session of kind capacity, not %s", s.resumeDir, old.Kind)
	}
	original, err := parseCapacity(old.Command[2:]) // the flags after "latencydemo capacity"
	if err != nil {
		return fmt.Errorf("the command of session %s: %w", s.resumeDir, err)
	}
	s.options.workload, s.promise, s.Session = original.options.workload, original.promise, &session.Session{Session: old}
	return nil
}

// The lower the rate, the longer a trial takes to send enough messages for a percentile. The search skips rates that would need
// more than maxTrialDuration.
const (
	minTrialDuration = 1500 * time.Millisecond
	maxTrialDuration = 10 * time.Second
	firstRate        = 1000 // messages/s
)

// prepare resolves the case, and sets up the session and the search. It writes nothing.
func (s *capacitySearch) prepare(stop cli.Stops, args []string, stderr io.Writer) (err error) {
	if s.options.layers, err = settings.LayersFor("", os.Environ()); err != nil {
		return cli.Usagef("the variable must name a YAML file of settings", "%w", err)
	}
	minRate := s.promise.messagesNeeded() / maxTrialDuration.Seconds()
	startRate := max(firstRate, minRate)
	s.options.workload.Rate = startRate
	s.options.workload.Overload = true // keeps a trial valid when its rate is too high
	plan, err := s.options.spec(nil, stderr).Resolve()
	if err != nil {
		return err
	}
	s.options.workload = plan.Case
	if s.resumeDir == "" {
		s.Session = &session.Session{Session: newCapacitySession(s.dir, args)}
	}
	arm := &session.Arm{Grid: &workload.Grid{}, Plans: []runrecord.Plan{plan.Describe()}, AtRate: s.trialAt}
	if arm.Binary, err = filepath.Abs(filepath.Join(s.Dir, session.BenchFile)); err != nil {
		return err
	}
	s.Arms = []*session.Arm{arm} // an arm is one side of a comparison; a search has only one
	s.Stop = stop
	s.Model = presets.Model()
	s.Ended = s.trialEnded
	s.ResumeCommand = "latencydemo capacity --resume " + phrase.Shell(s.Dir)
	s.stderr, s.live = stderr, cli.NewLive(stderr)
	s.Say = func(text string) { s.live.Println("latencydemo: " + text) }
	s.rates = &session.Capacity{
		Arm: arm, First: startRate, Lowest: minRate, HasTime: s.hasTime,
		Kept: func(r *runrecord.Record) bool { return s.promise.violation(r) == "" },
	}
	return nil
}

// newCapacitySession describes a new session in dir, or in a new directory in results/ if dir is empty.
func newCapacitySession(dir string, args []string) *runrecord.Session {
	r := &runrecord.Session{
		SessionID: runrecord.NewSessionID(), Kind: runrecord.SessionKindCapacity, StartedAt: time.Now().UTC(),
		Command: append([]string{"latencydemo", capacityWord}, args...), Notes: []string{}, Dir: dir,
	}
	if dir == "" {
		r.Dir = filepath.Join("results", runrecord.SessionDirName(r.StartedAt, capacityWord, r.SessionID))
	}
	return r
}

// trialAt returns the workload and the duration of a trial at the given rate.
func (s *capacitySearch) trialAt(rate float64) workload.Cell {
	c := s.options.workload
	c.Rate = rate
	needed := time.Duration(s.promise.messagesNeeded() / rate * float64(time.Second))
	return workload.Cell{
		Name: thousands(rate) + " messages/s", Case: c, Sizes: workload.Sizes{Duration: max(minTrialDuration, needed)},
	}
}

// begin reopens the resumed session or creates a new session. A new session gets a copy of this executable, and the copy runs
// all trials.
func (s *capacitySearch) begin() error {
	arm := s.Arms[0]
	if s.resumeDir != "" {
		arm.Build = s.Build
		arm.Build.BinarySHA256 = s.BinarySHA256 // Resume checks that the copy is unchanged
		if err := s.Resume(nil); err != nil {
			return err
		}
		// Further trials make the saved result stale.
		if err := os.Remove(filepath.Join(s.Dir, runrecord.CapacityFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		s.EndedAt = nil
		return runrecord.WriteSession(s.Dir, s.Session.Session)
	}
	if err := session.CheckVacant(s.Dir); err != nil {
		return err
	}
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the binary that runs a trial: %w", err)
	}
	builds, err := session.Source{File: exe}.Provide(s.Stop.Soft, "", s.Dir, s.Say, session.BenchFile)
	if err != nil {
		return err
	}
	arm.Build = builds[session.BenchFile]
	return s.Begin(arm.Build)
}

// hasTime reports whether another trial fits in the budget, assuming it takes as long as the previous trial.
func (s *capacitySearch) hasTime() bool {
	next := time.Duration(0)
	if n := len(s.Done); n > 0 {
		next = s.Done[n-1].Took
	}
	return time.Since(s.began)+next <= s.budget
}

// trialEnded shows the result of a trial: in the status line on a terminal, otherwise as a log line. It also copies the trial's
// build information to the session.
func (s *capacitySearch) trialEnded(d session.Done) {
	r := d.Record
	if r.Interrupted {
		return
	}
	if r.Valid {
		s.Build = r.Build // the trial ran in the user's checkout, and so knows more than the binary alone
	}
	text := "kept: " + s.promise.measuredText(r)
	if violation := s.promise.violation(r); violation != "" {
		text = "broken: " + violation
	}
	if session.OutcomeOf(r).Noisy {
		text += "   " + noiseText(r.Host.Noise)
	}
	text = fmt.Sprintf("%8s messages/s  %s", thousands(r.Case.Rate), text)
	if !s.live.Shown() {
		s.Say(text)
		return
	}
	elapsed := time.Since(s.began)
	s.live.Show(fmt.Sprintf("%-11s %s  at most %.0f s left  %s", capacityWord,
		cli.Bar(elapsed.Seconds()/s.budget.Seconds(), progressBarWidth), max(0, s.budget-elapsed).Seconds(), text))
}
