package capacity

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/experiment/ratesearch"
	"felix/internal/experiment/watch"
	"felix/internal/felix/settings"
	"felix/internal/judge/absolute"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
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
	x      *experiment.Experiment
	rates  *ratesearch.Capacity // chooses the rate of each trial
	stderr io.Writer
	live   *cli.Live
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
	first, err := s.options.Plan(stderr, s.resolveWorkload)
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

	release, err := s.x.Open()
	if err != nil {
		return exit.Fail(stderr, err)
	}
	defer release()

	search := &experiment.Searches{Of: []*ratesearch.Capacity{s.rates}}
	watch.Plan{Writer: stderr, Brief: true}.Outlook(s.x, search)
	s.say("its id is " + s.x.Stored.SessionID)
	if err := s.x.Measure(search); err != nil {
		return exit.Fail(stderr, err)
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
	s.x.OneServer = plan.Case.System.Traits().StartTimeout > 0 && os.Getenv(session.HeldEnv) == ""
	s.rates = s.promise.Search(arm, &plan.Case)
	return nil
}

// resolveWorkload fills in the defaults of o.Workload, and returns the plan of the first trial.
func (s *capacitySearch) resolveWorkload(o *options.Options, stderr io.Writer) (*runplan.Plan, error) {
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
	plan, err := target.Resolve(o.Spec(nil, stderr))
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

// watch shows the progress, and copies the build information of each trial to the session.
func (s *capacitySearch) watch() func(experiment.Progress) {
	screen := &watch.Screen{Live: s.live, Say: s.say, Each: !s.live.Shown(), Result: s.resultOf}
	return func(p experiment.Progress) {
		for _, d := range p.Ran {
			if d.Record.Valid { // the trial ran in the user's checkout, and so knows more than the binary alone
				s.x.Stored.Build = d.Record.Build
			}
		}
		screen.Show(p)
	}
}

// resultOf says whether a trial has kept the promise.
func (s *capacitySearch) resultOf(d session.Done) string {
	text := s.promise.Describe(d.Record)
	if d.Record.Host.Noisy() {
		text += "   " + summary.NoiseText(d.Record.Host.Noise)
	}
	return text
}

// say prints a log line on stderr.
func (s *capacitySearch) say(text string) { s.live.Println("latencydemo: " + text) }
