package reproduce

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/claim"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/machine/host"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/show/doc"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/matrix/internal/ab"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// reproduction holds the state of one invocation of
//
//	matrix reproduce claim.json
//
// which checks whether a published benchmark result, called a claim, also holds on this machine.
//
// Only ratios can be reproduced, such as the latency of head divided by the latency of base. Each side of the
// ratio is a build with its settings. The sides are measured in pairs, until the ratio is precise enough to
// judge.
//
// A reproduction ends with an answer or with an obstacle, such as too few processors. An obstacle
// is a regular result with its own exit code, so it is kept apart from errors.
type reproduction struct {
	claimed    *claim.Claim   // the published figure
	experiment *engine.Engine // measures the pairs; set by prepare
	policy     experiment.Policy
	demands    []string // what the user must allow; see claim.Claim.Demands

	measured *claim.Claim     // the figure measured on this machine; nil until there are enough pairs
	answer   contrast.Finding // of measured against claimed
	obstacle string           // why the claim cannot be judged on this machine; "" if it can
}

// Command runs matrix reproduce and returns the exit code.
func Command(c *cmd.Console, args []string) (int, error) {
	o, claimed, err := parseReproduce(args)
	if err != nil {
		return 0, err
	}
	if claimed.Base != nil { // otherwise nothing is measured
		if err := o.CheckCommands("the claim", []workload.PlannedCase{{Case: claimed.Base.Case}, {Case: claimed.Head.Case}}); err != nil {
			return 0, err
		}
	}
	r := &reproduction{claimed: claimed, demands: claimed.Demands(o.HasCommand)}
	r.obstacle, err = r.prepare(c, &o.Options)
	if err != nil {
		return 0, err
	}
	fmt.Fprintf(c.Stderr, "claim      %s\n", claimed)
	for _, demand := range r.demands {
		fmt.Fprintf(c.Stderr, "would      %s\n", demand)
	}
	if o.DryRun {
		return cmd.ExitOK, nil
	}
	if r.obstacle == "" {
		if len(r.demands) > 0 && !o.trust {
			return 0, cli.Usagef(`read the lines that begin with "would", and allow them with --trust`,
				"the claim would do more on this machine than send a load")
		}
		release := c.WatchStops()
		defer release()
		if err := r.measure(); err != nil {
			return 0, err
		}
	}
	return r.printAnswer(c.Stdout), nil
}

// prepare sets up the experiment and prints its plan. If the claim cannot be judged on this
// machine, it returns the reason instead.
func (r *reproduction) prepare(c *cmd.Console, o *ab.Options) (obstacle string, err error) {
	if obstacle := r.machineObstacle(); obstacle != "" {
		return obstacle, nil
	}
	base, head, obstacle, err := r.findBuilds(o)
	if err != nil || obstacle != "" {
		return obstacle, err
	}
	o.SessionDir = o.NewDir(time.Now(), "reproduce", store.NewSessionID())
	d, err := o.ConfigureClaim(r.claimed, base, head)
	if err != nil {
		return "", err
	}
	x := o.NewEngine(c, d)
	r.experiment, r.policy = x, x.Until(r.judge)
	fmt.Fprintf(c.Stderr, "build      %s\npairs      %d to %d: at most %s\n",
		head, stat.FewestPairs, x.Pairs, phrase.About(r.policy.Rest(x.Experiment)))
	return "", session.CheckVacant(o.SessionDir)
}

// machineObstacle returns why this machine is unfit to measure the claim, or "" if it is fit.
func (r *reproduction) machineObstacle() string {
	if r.claimed.Base == nil {
		return "it is an absolute figure, which depends on the machine; " +
			"latencydemo --against compares a case with its relay"
	}
	cores := host.Facts().Cores
	claimedCores := r.claimed.Host.Cores()
	if cores < claimedCores {
		return fmt.Sprintf("it was measured with %d processors, and this machine has %d", claimedCores, cores)
	}
	return ""
}

// measure runs pairs until judge stops the experiment. On success, r.measured or r.obstacle is set.
func (r *reproduction) measure() error {
	x := r.experiment
	release, err := x.Open()
	// A side is unmeasurable if, for example, its build does not support a setting.
	if _, unmeasurable := errors.AsType[engine.UnmeasurableError](err); unmeasurable {
		r.obstacle = textWithHint(err)
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	fmt.Fprintf(x.Stderr, "session    %s\n", x.Dir())
	if err := x.Experiment.Measure(r.policy); err != nil {
		return err
	}
	if r.measured == nil && x.Stops.Soft.Err() != nil {
		r.obstacle = "the command was interrupted"
	}
	return nil
}

// giveUpAfterPairs is the number of pairs after which judge gives up if no trial has been valid.
const giveUpAfterPairs = 3

// judge is called after each pair, with the number of pairs so far. It updates r.measured, r.answer
// and r.obstacle. It stops the experiment once the answer is statistically significant, or when
// more pairs cannot help.
func (r *reproduction) judge(pairs int) (stop bool) {
	x := r.experiment
	hopeless := pairs >= giveUpAfterPairs && !hasValidTrial(x.Records())
	if pairs < stat.FewestPairs && !hopeless {
		return false
	}
	measured, err := claim.New(x.Records(), x.Description, claim.Choice{Metric: r.claimed.Metric})
	if err != nil {
		// There are too few valid pairs. If more pairs help, a later call clears the obstacle.
		r.obstacle = err.Error()
		lastPair := pairs == x.Pairs
		return hopeless || lastPair
	}
	r.measured = measured
	r.obstacle = r.claimed.Obstacle(measured)
	if r.obstacle != "" {
		return true
	}
	r.answer = r.claimed.Judge(measured)
	return r.answer != contrast.Unclear
}

func hasValidTrial(records []*runrecord.Record) bool {
	return slices.ContainsFunc(records, func(record *runrecord.Record) bool { return record.Valid })
}

// findBuilds returns the sources of the base and head builds. Normally both are the build given by --build. If the claim
// compares two commits, those commits are used, and a non-empty obstacle says why they cannot be built here.
func (r *reproduction) findBuilds(o *ab.Options) (base, head builds.Source, obstacle string, err error) {
	claimedBase, claimedHead := &r.claimed.Base.Build, &r.claimed.Head.Build
	baseSum, headSum := claimedBase.BinarySHA256, claimedHead.BinarySHA256
	comparesTwoBuilds := baseSum != nil && headSum != nil && *baseSum != *headSum
	if !comparesTwoBuilds {
		base, err = builds.FindSource("--build", o.Bin)
		return base, base, "", err
	}
	if o.Bin != "" {
		return base, head, "", cli.Usagef("leave --build out", "--build: this claim compares two builds")
	}
	base, err = r.findCommit(pairing.Base, claimedBase)
	if err != nil {
		return base, head, textWithHint(err), nil
	}
	head, err = r.findCommit(pairing.Head, claimedHead)
	if err != nil {
		return base, head, textWithHint(err), nil
	}
	return base, head, "", nil
}

// findCommit looks up the commit of build b in this repository. name is "base" or "head". A commit outside the history of
// the checkout is a demand: it may have been fetched from anybody.
func (r *reproduction) findCommit(name string, b *runrecord.Build) (builds.Source, error) {
	if b.Commit == nil || b.Dirty == nil || *b.Dirty {
		return builds.Source{}, errors.New("one of its two builds is no commit, so nobody else can build it")
	}
	source, err := builds.CommitSource(name, *b.Commit)
	if err == nil && !builds.InHistory(source.Commit) {
		r.demands = append(r.demands, fmt.Sprintf("build and run %s, which is not in the history of HEAD", source))
	}
	return source, err
}

// textWithHint returns the message of err, followed by its usage hint, if any.
func textWithHint(err error) string {
	if usageErr, ok := errors.AsType[*cli.UsageError](err); ok && usageErr.Hint != "" {
		return err.Error() + "; " + usageErr.Hint
	}
	return err.Error()
}

// exitClaimNotJudged is the exit code of matrix reproduce if the claim cannot be judged on this machine.
const exitClaimNotJudged = 3

// printAnswer prints whether the claim is reproduced, and both figures. It returns the exit code.
func (r *reproduction) printAnswer(w io.Writer) (code int) {
	text, code := r.conclusion()
	headline := doc.Headline{Text: fmt.Sprintf("%s%s (exit code %d)", text, runrecord.UnequalWarning(r.claimed.Unequal), code)}
	facts := figureRemarks("claimed", r.claimed)
	if r.measured != nil {
		facts = append(facts, figureRemarks("here", r.measured)...)
	}
	fmt.Fprint(w, doc.Document{headline, facts}.Text(false)) // Main notices failed writes
	return code
}

// conclusion returns the answer in words, and its exit code.
func (r *reproduction) conclusion() (text string, code int) {
	if r.obstacle != "" {
		return "CANNOT BE JUDGED HERE: " + r.obstacle, exitClaimNotJudged
	}
	low, high := r.claimed.Range()
	found, inRange := "the ratio here is "+r.measured.Figure(), fmt.Sprintf("between %.3f and %.3f", low, high)
	switch r.answer {
	case contrast.Same:
		return fmt.Sprintf("REPRODUCED: %s; at level 0.05, it lies %s", found, inRange), cmd.ExitOK
	case contrast.Better, contrast.Worse:
		return fmt.Sprintf("NOT REPRODUCED: %s; at level 0.05, it does not lie %s", found, inRange), cmd.ExitFailed
	default:
		return fmt.Sprintf("UNDECIDED: %s; that shows neither that it lies %s, nor that it does not", found, inRange), exitClaimNotJudged
	}
}

// figureRemarks gives the claimed or the measured figure, and below it the build and the machine.
func figureRemarks(label string, c *claim.Claim) doc.Facts {
	medians := c.Medians()
	text := c.Figure()
	if c.Base != nil && len(medians) == 2 {
		text = fmt.Sprintf("%s / %s %s: %s / %s", c.Head.Name, c.Base.Name, text, medians[0], medians[1])
	}
	return doc.Facts{
		{Label: label, Text: text},
		{Text: fmt.Sprintf("build %s on %s", buildName(&c.Head.Build), &c.Host)},
	}
}

func buildName(b *runrecord.Build) string {
	if b.Commit == nil {
		return "unknown"
	}
	name := phrase.ShortHash(*b.Commit)
	if optional.OrZero(b.Dirty) {
		name += " with changes"
	}
	return name
}
