package series

import (
	"fmt"
	"slices"

	"felix/internal/experiment"
	"felix/internal/judge/absolute"
	"felix/internal/judge/pairing"
	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/options"
	"felix/latencydemo/internal/summary"
	"felix/latencydemo/internal/trial/recorder"
)

// comparison implements --against, which shows how close the broker comes to a minimal program doing
// the same job:
//
//	latencydemo --against relay --pairs 10
//
// The "case" is the workload that the flags describe, run on a real broker. The "probe" is the same
// workload run on the minimal program, here a relay. A trial is one run of either, and a pair is one
// trial of each, back to back.
type comparison struct {
	*trials // runs the trials and collects them in Done
	probe   workload.Case

	// pending is the latest trial of the case. Its record must include the ratio to the probe, which
	// may run second in the pair. So the record is held back until the case has run again or the
	// comparison ends.
	pending *recorder.Outcome
}

// caseArm names the side of a pair that runs the case. The other side is named after the probe.
const caseArm = "case"

// run runs the pairs, prints the summary and returns the exit code. Pairs with an invalid trial are
// counted but not compared.
func (x *comparison) run() int {
	code := x.trials.run(x.policy(), x.header(), x.save)
	if code == exit.Usage {
		return code
	}
	pairs := x.completePairs()
	if len(pairs) < x.options.Pairs {
		fmt.Fprintf(x.text, "ended early after %d of %d pairs\n", len(pairs), x.options.Pairs)
	}
	summary := summarize(x.plan.Case, x.probe, pairs)
	x.printResult(summary, pairs)
	v := x.judge(code != exit.Valid || summary.Pairs < x.options.Pairs)
	printLines(x.text, runkind.VerdictOf(v).AddFaults, runkind.VerdictOf(v).AddAllowed, runkind.VerdictOf(v).AddWarnings)
	if err := x.writePending(summary); err != nil {
		return exit.FailWith(x.stderr, exit.Invalid, err)
	}
	return v.ExitCode()
}

// judge judges the trials of the case, for which a fault in the warm-up pair counts too. Those of the probe only complete pairs.
func (x *comparison) judge(incomplete bool) *absolute.RunVerdict {
	run := absolute.Run{Incomplete: incomplete}
	for _, d := range x.Done() {
		switch {
		case d.Arm.Name != caseArm:
		case d.Pair == experiment.WarmUpPair:
			run.Spare = append(run.Spare, d.Record)
		default:
			run.Trials = append(run.Trials, d.Record)
		}
	}
	return run.Judge()
}

// policy sets the arms, with the command line for each side of a pair, and returns the policy that measures them.
func (x *comparison) policy() experiment.Policy {
	o := x.options
	caseArgs := options.WithoutFlags(o.Flags, o.Args, slices.Concat(options.ParentFlags, againstFlags)...)
	sharedArgs := options.OnlyFlags(o.Flags, o.ExpandedArgs(o.Flags, o.Args), probeFlags...)
	probeArgs := append(x.probe.Args(), sharedArgs...)
	probeName := x.probe.Probe.String()
	x.Arms = []*session.Arm{newArm(caseArm, x.plan.Case, caseArgs), newArm(probeName, x.probe, probeArgs)}
	x.Pairs = &experiment.Pairs{Arms: x.Arms, Seed: o.Sizes.Seed}
	return experiment.Paired{Last: o.Pairs, Apart: true}
}

// againstFlags configure the comparison or the probe, and are not passed to the trials of the case.
var againstFlags = []string{"against", "pairs", "transport"}

// probeFlags are passed to the probe unchanged. The probe's other flags come from ProbeFor.
var probeFlags = []string{
	"total", "duration", "warmup", "send-window", "max-deliveries", "allow-undersized",
	"idle-timeout", "seed", "conn-stats", "config",
}

// header returns the lines that precede the first trial's result.
func (x *comparison) header() string {
	const format = "pairs       %d, each trial in a fresh process, in balanced random order; a warm-up pair is discarded\n"
	return keyLine("case", x.plan.Case.Key()) + keyLine("against", x.probe.Key()) + fmt.Sprintf(format, x.options.Pairs)
}

// printResult prints the summary, below any heavy noise and above the system's delivery promise.
func (x *comparison) printResult(paired *runrecord.Paired, pairs []*pairing.Pair) {
	printNoiseOfPairs(x.text, pairs)
	ofCase, _ := countedTrials(pairs)
	printPaired(x.text, x.plan.Case, x.probe, paired, proviso.Of(ofCase...), x.options.Verbose)
	page := display.NewPage(x.text)
	summary.PrintNetwork(page, ofCase...)
	summary.PrintPromise(page, x.plan.Case.System, x.plan.Describe().Promise.String())
	summary.PrintSettings(page, &x.plan.Case, x.plan.Describe().Config)
	fmt.Fprint(x.text, page.String())
}

// save is called after each trial. It writes a record of the probe immediately, and holds back a
// record of the case as pending.
func (x *comparison) save(t session.Trial, out *recorder.Outcome) error {
	if t.Pair == experiment.WarmUpPair {
		x.options.RemoveUnfinished(out.Record.RunID)
		return nil
	}
	if t.Arm.Name != caseArm {
		return x.writeIntermediate(out)
	}
	err := x.writePending(nil)
	x.pending = out
	return err
}

// writePending writes the pending record, if any. The summary is nil except for the final record.
func (x *comparison) writePending(summary *runrecord.Paired) error {
	out := x.pending
	if out == nil {
		return nil
	}
	x.pending = nil
	out.Record.Probe = &runrecord.Probe{
		Against:   x.probe.Probe.String(),
		Transport: x.probe.Transport.String(),
		Hops:      x.probe.Probe.Hops(),
		Paired:    summary,
	}
	for _, pair := range x.completePairs() {
		if pair.Head == out.Record { // the pair of this trial
			out.Record.Probe.Ratio = summarize(x.plan.Case, x.probe, []*pairing.Pair{pair}).Metrics[0].Ratio
		}
	}
	if summary == nil {
		return x.writeIntermediate(out)
	}
	return x.options.Write(out, x.stdout)
}

// writeIntermediate stores a record in the --session and --out directories. It skips --json, which
// receives only the final record, with the summary.
func (x *comparison) writeIntermediate(out *recorder.Outcome) error {
	withoutJSON := *x.options
	withoutJSON.JSONOut = ""
	return withoutJSON.Write(out, x.stdout)
}

// completePairs returns the pairs in which both trials have finished, valid or not, except for the
// warm-up pair. In each pair, Head is the case and Base is the probe.
func (x *comparison) completePairs() (pairs []*pairing.Pair) {
	var records []*runrecord.Record
	arms := map[*runrecord.Record]string{}
	for _, d := range x.Done() {
		records, arms[d.Record] = append(records, d.Record), d.Arm.Name
	}
	all, _ := pairing.ByNumber(records, x.probe.Probe.String(), caseArm, func(r *runrecord.Record) string { return arms[r] })
	for _, p := range all {
		if p.Index != experiment.WarmUpPair && p.IsWhole() {
			pairs = append(pairs, &p)
		}
	}
	return pairs
}
