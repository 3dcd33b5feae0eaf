package capacity

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/felix/settings"
	"felix/internal/judge/absolute"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/options"
	"felix/latencydemo/internal/summary"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// Word is the name of the subcommand.
const Word = "capacity"

// capacitySearch implements `latencydemo capacity`, which finds the highest message rate at which a
// system keeps a latency promise, such as a p99 of at most 5 ms.
//
// The search runs one workload in short trials at different rates. It saves the record of each trial
// in a directory, the session, so that an unfinished search can be resumed.
type capacitySearch struct {
	// Set from the command line.
	options   *options.Options // the workload and the output flags
	command   []string         // the arguments, in the form from which the search can be resumed
	promise   promise          // --limit
	budget    time.Duration    // --budget
	dir       string           // --session
	resumeDir string           // --resume
	resumed   *store.Session   // the session in resumeDir; nil for a new search

	// Set by prepare.
	session *session.Session // runs the trials and saves their records
	rates   *design.Capacity // chooses the rate of each trial
	stderr  io.Writer
	live    *cli.Live // shows the latest trial on stderr

	began      time.Time     // start of the time budget
	firstTrial time.Duration // the least that it takes
}

// Run runs `latencydemo capacity` and returns the exit code.
func Run(stop cli.Stops, args []string, stdout, stderr io.Writer) int {
	s, err := readArgs(args, stderr)
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprint(stdout, capacityHelp())
		return exit.Valid
	}
	if err != nil {
		return exit.Fail(stderr, err)
	}
	s.stderr = stderr
	first, err := s.resolveWorkload()
	if err != nil {
		return exit.Fail(stderr, err)
	}
	if s.options.DryRun {
		s.options.PrintDryRun(stdout, first, workload.Case{})
		return exit.Valid
	}
	if s.resumed == nil { // a session keeps its own program
		options.WarnOfUnbuiltChanges(stderr, &first.Case)
	}
	if err := s.options.PrepareOutputs(); err != nil {
		return exit.Fail(stderr, err)
	}
	if err := s.prepare(stop, first); err != nil {
		return exit.Fail(stderr, err)
	}

	begin := s.createSession
	if s.resumed != nil {
		begin = s.reopenSession
	}
	waitForOtherMeasurements := !s.options.NoWait
	release, err := s.session.Open(waitForOtherMeasurements, begin)
	if err != nil {
		return exit.Fail(stderr, err)
	}
	defer release()

	if err := s.runTrials(); err != nil {
		return exit.Fail(stderr, s.session.WithDiskHint(err))
	}
	return s.report(stdout)
}

// prepare sets up the session and the choice of rates for trials like that of plan. It writes no file of the session.
func (s *capacitySearch) prepare(stop cli.Stops, plan *runplan.Plan) error {
	s.live = cli.NewLive(s.stderr)
	if err := s.checkServer(stop.Soft, plan); err != nil {
		return err
	}
	given := workload.PlannedCase{Case: plan.Case, Sizes: s.options.GivenSizes}
	arm := &session.Arm{ // an arm is one side of a comparison; a search has only one
		Grid:   &grid.Grid{},
		Plans:  []runrecord.Plan{plan.Describe()},
		AtRate: func(rate float64) workload.PlannedCase { return s.promise.TrialAt(given, rate) },
		Target: s.options.Target,
	}
	if err := s.prepareSession(stop, s.command, arm); err != nil {
		return err
	}
	// A server that starts slowly would be cold in every trial, and few trials would fit into the budget.
	s.session.OneServer = plan.Case.System.Traits().StartTimeout > 0 && os.Getenv(session.HeldEnv) == ""
	s.rates = s.promise.Search(arm, &plan.Case, s.hasTime)
	s.firstTrial = arm.AtRate(s.rates.First).Sizes.Duration
	return nil
}

// resolveWorkload fills in the defaults of s.options.Workload, and returns the plan of the first trial.
func (s *capacitySearch) resolveWorkload() (*runplan.Plan, error) {
	o := s.options
	layers, err := settings.LayersFor("", os.Environ())
	if err != nil {
		return nil, cli.Usagef("the variable must name a YAML file of settings", "%w", err)
	}
	if no := workload.Refuses(&o.Workload, workload.UseSearch); no != nil {
		return nil, cli.Usagef(no.Hint, "%s", no.Text)
	}
	o.Layers = layers
	o.Workload.Rate, _ = s.promise.Rates(&o.Workload)
	o.Sizes.SetFrom(s.promise.TrialAt(workload.PlannedCase{Sizes: o.GivenSizes}, o.Workload.Rate).Sizes)
	o.Workload.Overload = true // keeps a trial valid when its rate is too high
	if err := o.CheckGiven(); err != nil {
		return nil, err
	}
	plan, err := target.Resolve(o.Spec(nil, s.stderr))
	if err != nil {
		return nil, o.Blame(err)
	}
	if c := plan.CaseRecord(); c.RunKind().End.Untimed {
		return nil, cli.Usagef("ask for acks, or raise --fanout", "--fanout 0 without acks has no latency that could keep a limit")
	}
	if short := absolute.ShortageOf(s.promise.Metric, new(plan.CaseRecord())); short.Certain() { // the trial would count as broken
		return nil, short.Refusal("at the first rate of the search")
	}
	o.Workload = plan.Case
	return plan, nil
}

// runTrials runs trials until the rate is found, the budget is spent or the user interrupts.
func (s *capacitySearch) runTrials() error {
	s.say("session " + s.session.Stored.Dir)
	s.say("its id is " + s.session.Stored.SessionID)
	s.say(fmt.Sprintf("the search takes up to %s (--budget)", phrase.About(s.budget)))
	s.began = time.Now()
	beginBudget := sync.OnceFunc(func() { s.began = time.Now() }) // once a kept server is warm
	s.session.Started = func(session.Trial) { beginBudget() }
	runErr := s.session.Run(s.rates)
	endErr := s.session.End()
	s.live.Show("") // clear the status line
	return errors.Join(runErr, endErr)
}

// hasTime reports whether the budget has room for a short trial like the previous one, and so much more.
func (s *capacitySearch) hasTime(extra time.Duration) bool {
	trial := cmp.Or(design.ShortTrialTime(s.session.Done), s.firstTrial)
	return time.Since(s.began)+trial+extra <= s.budget
}

// trialEnded is called after each trial. It shows the result, and copies the trial's build
// information to the session.
func (s *capacitySearch) trialEnded(d session.Done) {
	r := d.Record
	if r.Interrupted {
		return
	}
	if r.Valid {
		// The trial ran in the user's checkout, and so knows more than the binary alone.
		s.session.Stored.Build = r.Build
	}
	s.showStatus(s.trialText(r) + phrase.Either(d.Sizes != nil, "   (longer trial)", ""))
}

// trialText says in one line at which rate a trial ran, and whether it kept the promise.
func (s *capacitySearch) trialText(r *runrecord.Record) string {
	text := s.promise.Describe(r)
	if r.Host.Noisy() {
		text += "   " + summary.NoiseText(r.Host.Noise)
	}
	return fmt.Sprintf("%8s messages/s  %s", phrase.Thousands(r.Case.Rate), text)
}

// showStatus shows text beside a progress bar on a terminal, and otherwise as a log line.
func (s *capacitySearch) showStatus(text string) {
	if !s.live.Shown() {
		s.say(text)
		return
	}
	elapsed := time.Since(s.began)
	bar := display.Bar(elapsed.Seconds()/s.budget.Seconds(), summary.ProgressBarWidth)
	left := max(0, s.budget-elapsed)
	s.live.Show(fmt.Sprintf("%-11s %s  at most %.0f s left  %s", Word, bar, left.Seconds(), text))
}

// say prints a log line on stderr.
func (s *capacitySearch) say(text string) { s.live.Println("latencydemo: " + text) }
