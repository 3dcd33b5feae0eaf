package series

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/judge/absolute"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/options"
	"felix/latencydemo/internal/summary"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/runplan"
)

// Measure locks the machine, and runs a comparison with the probe, repeated trials or a single trial. Then it
// writes the page of --report.
func Measure(stop cli.Stops, o *options.Options, plan *runplan.Plan, probe workload.Case, stdout, stderr io.Writer) int {
	if err := o.PrepareOutputs(); err != nil {
		return exit.Fail(stderr, err)
	}
	code := measureAlone(stop, o, plan, probe, stdout, stderr)
	if id := o.StoredIn(); id != "" && !o.HasParent() && !o.JSONToStdout() {
		printLines(stdout, func(p *display.Page) { summary.PrintSession(p, id, o.Session) })
	}
	if !o.Report || code == exit.Usage || stop.Hard.Err() != nil {
		return code
	}
	if err := builds.RunAnalysis(stop.Hard, io.Discard, "report", o.Session); err != nil {
		return exit.FailWith(stderr, cmp.Or(code, exit.Invalid), fmt.Errorf("no report: %w", err))
	}
	fmt.Fprintf(stderr, "%-11s %s\n", "report", filepath.Join(o.Session, "report.html"))
	return code
}

func measureAlone(stop cli.Stops, o *options.Options, plan *runplan.Plan, probe workload.Case, stdout, stderr io.Writer) int {
	release, err := o.Lock(stop.Soft, stderr)
	if err != nil {
		return exit.Fail(stderr, err)
	}
	defer release()
	if !o.HasParent() { // a parent finds the warnings in the record
		for _, text := range plan.Warnings.Texts() {
			fmt.Fprintf(stderr, "latencydemo: warning: %s\n", text)
		}
	}
	switch {
	case o.Against != workload.ProbeNone:
		x := comparison{trials: newTrials(stop, o, plan, stdout, stderr), probe: probe}
		return x.run()
	case o.Repeat > 1:
		return newTrials(stop, o, plan, stdout, stderr).repeat()
	default:
		return runOnce(stop, o, plan, stdout, stderr)
	}
}

// runOnce runs one trial, stores its record and prints the summary, even if storing fails.
func runOnce(stop cli.Stops, o *options.Options, plan *runplan.Plan, stdout, stderr io.Writer) int {
	cancelExit := exit.AtSecondStop(stop, 0)
	defer cancelExit()
	outcome, err := runWithProgress(stop.Soft, o, plan, stderr)
	if err != nil {
		return exit.Fail(stderr, err)
	}
	record := outcome.Record
	writeErr := o.Write(outcome, stdout)
	v := absolute.Run{Trials: []*runrecord.Record{record}, Limits: o.Limits}.Judge()
	limits := runkind.VerdictOf(v).AddLimits // the summary has the rest
	if !o.JSONToStdout() {
		summary.PrintWith(stdout, record, o.Verbose, summary.Extras{Limits: limits, ConnSamples: connSamples(o, outcome)})
	} else {
		if !o.HasParent() {
			summary.PrintProblems(stderr, record)
		}
		printLines(o.TextOutput(stdout, stderr), connSamples(o, outcome), limits)
	}
	if writeErr != nil {
		return exit.FailWith(stderr, exit.Invalid, writeErr)
	}
	return v.ExitCode()
}

// printConnSamples shows the statistics of a trial's connections, if the user has asked for them.
func printConnSamples(w io.Writer, o *options.Options, out *recorder.Outcome) {
	printLines(w, connSamples(o, out))
}

func connSamples(o *options.Options, out *recorder.Outcome) func(*display.Page) {
	return func(p *display.Page) {
		if o.ShowsConnStats() {
			summary.PrintConnSamples(p, out.Record, out.Extras[store.ConnsFile], o.Verbose)
		}
	}
}

// printLines prints what the functions add to a page.
func printLines(w io.Writer, adders ...func(*display.Page)) {
	page := display.NewPage(w)
	for _, add := range adders {
		add(page)
	}
	fmt.Fprint(w, page.String())
}

const progressInterval = 200 * time.Millisecond // minimum time between redraws

// ReportEvery is the time between two lines about a long trial. Only tests change it.
var ReportEvery = runplan.ReportEvery

// runWithProgress runs one trial (benchmark run) and shows its progress in a status line on stderr.
// There is no such line if stderr is not a terminal, or if the user gave "--json -". A long trial and a phase that overruns always
// get their lines.
func runWithProgress(ctx context.Context, o *options.Options, plan *runplan.Plan, stderr io.Writer) (*recorder.Outcome, error) {
	live := cli.NewLive(stderr)
	v := startVoice(live)
	defer v.close()
	plan.Overrun = func(overrun failures.Overrun) {
		v.say(func() {
			if !failures.WriteOverrun(stderr, overrun) {
				live.Println("latencydemo: " + overrun.String())
			}
		})
	}
	plan.Live = &runplan.Live{Every: ReportEvery, Dirs: o.UnfinishedDirs, Tell: func(line string) {
		v.say(func() {
			if !failures.WriteProgress(stderr, line) {
				live.Println(line)
			}
		})
	}}
	// A child process always gets "--json -" from its parent, regardless of the user's flags.
	if userWantsJSON := o.JSONToStdout() && !o.HasParent(); live.Shown() && !userWantsJSON {
		showProgress(plan, v)
	}
	return trial.Run(ctx, plan)
}

// showProgress sets p.Progress to a callback that redraws the status line.
func showProgress(p *runplan.Plan, v *voice) {
	var lastDrawn time.Time
	p.Progress = func(progress runplan.Progress) {
		if time.Since(lastDrawn) < progressInterval {
			return
		}
		lastDrawn = time.Now()
		v.show(progressText(progress, p.Case.LatencyKind() == workload.KindLatency))
	}
}

// progressText describes the state of a run in one line: the current phase and, while measuring, a
// progress bar, the time left, the message rate, the mean latency and the messages that are missing.
func progressText(p runplan.Progress, isLatency bool) string {
	text := fmt.Sprintf("%-11s ", p.Phase)
	if p.Phase != runplan.PhaseMeasure {
		return text + fmt.Sprintf("%.1f s", p.Elapsed.Seconds())
	}
	done := p.Share                                       // the completed fraction of the measurement, which has taken p.Measured
	text += display.Bar(done, summary.ProgressBarWidth/3) // the figures must fit 80 columns

	const minDoneForEstimate = 0.02 // extrapolating from less would make the estimate jump
	if done > minDoneForEstimate {
		left := time.Duration((1 - done) / done * float64(p.Measured))
		text += fmt.Sprintf("  %.0f s left", left.Seconds())
	}
	if p.Measured > 0 {
		msgsPerSec := float64(p.Delivered) / p.Measured.Seconds()
		text += fmt.Sprintf("   %s msg/s", phrase.Thousands(msgsPerSec))
	}
	if p.MeanLatency > 0 {
		name := phrase.Either(isLatency, "latency", "queueing")
		text += fmt.Sprintf("  %d missing  mean %s %s", p.Missing, name, phrase.Duration(int64(p.MeanLatency)))
	}
	return text
}
