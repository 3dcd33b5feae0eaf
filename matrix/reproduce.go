package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/claim"
	"felix/internal/gate"
	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/verdict"
	"felix/presets"
)

// reproduction holds the state of one invocation of
//
//	matrix reproduce claim.json
//
// which checks whether a published benchmark result, called a claim, also holds on this machine.
//
// Only ratios can be reproduced, such as the latency of head divided by the latency of base. Each
// side of the ratio is a build with its settings. The sides are measured in pairs of one trial
// each, until the ratio is precise enough to judge.
//
// A reproduction ends with an answer or with an obstacle, such as too few processors. An obstacle
// is a regular result with its own exit code, so it is kept apart from errors.
type reproduction struct {
	claimed    *claim.Claim // the published figure
	experiment *experiment  // measures the pairs; set by prepare

	measured *claim.Claim // the figure measured on this machine; nil until there are enough pairs
	answer   claim.Answer // whether measured confirms claimed
	obstacle string       // why the claim cannot be judged on this machine; "" if it can
}

// reproduceCommand runs matrix reproduce and returns the exit code.
func reproduceCommand(c *console, args []string) (int, error) {
	o, claimed, err := parseReproduce(args)
	if err != nil {
		return 0, err
	}
	r := &reproduction{claimed: claimed}
	r.obstacle, err = r.prepare(c, o)
	if err != nil {
		return 0, err
	}
	fmt.Fprintf(c.stderr, "claim      %s\n", claimed)
	if o.dryRun {
		return exitOK, nil
	}
	if r.obstacle == "" {
		release := c.watchStops()
		defer release()
		if err := r.measure(); err != nil {
			return 0, err
		}
	}
	return r.printAnswer(c.stdout), nil
}

// prepare sets up the experiment and prints its plan. If the claim cannot be judged on this
// machine, it returns the reason instead.
func (r *reproduction) prepare(c *console, o *abOptions) (obstacle string, err error) {
	if obstacle := r.machineObstacle(); obstacle != "" {
		return obstacle, nil
	}
	base, head, obstacle, err := r.findBuilds(o)
	if err != nil || obstacle != "" {
		return obstacle, err
	}
	o.unequal = true // allow different delivery guarantees: the claim dictates what is compared
	o.sessionDir = o.newDir(time.Now(), "reproduce", runrecord.NewSessionID())
	x, err := r.newExperiment(c, o, base, head)
	if err != nil {
		return "", err
	}
	r.experiment = x
	minPairs := claim.Looks[0]
	fmt.Fprintf(c.stderr, "build      %s\npairs      %d to %d: at most %s\n",
		head, minPairs, x.pairs, about(x.timeFor(x.pairs)))
	return "", session.CheckVacant(o.sessionDir)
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

// newExperiment returns an experiment that measures the two sides of the claim until judge stops it.
func (r *reproduction) newExperiment(c *console, o *abOptions, base, head builds.Source) (*experiment, error) {
	x := &experiment{
		console: c,
		opts:    o,
		model:   presets.Model(),
		pairs:   claim.Looks[len(claim.Looks)-1], // Looks lists the pair counts at which a claim is judged
		arms: []*arm{
			claimArm(verdict.Base, r.claimed.Base, base),
			claimArm(verdict.Head, &r.claimed.Head, head),
		},
		gate: &gate.Gate{Name: "claim", Why: "Whether a claim can be reproduced: " + r.claimed.String()},
	}
	x.stopAfter = r.judge // replaces the stopping rule of matrix ab
	// Only the claimed metric matters, so allow any metric to be missing.
	for _, metric := range runrecord.Metrics() {
		x.spec.AllowMissing = append(x.spec.AllowMissing, string(metric))
	}
	spec, err := x.spec.Resolve()
	if err != nil {
		return nil, err
	}
	x.spec = spec
	return x, nil
}

// measure runs pairs until judge stops the experiment. On success, r.answer or r.obstacle is set.
func (r *reproduction) measure() error {
	x := r.experiment
	release, err := x.openSession()
	// A side is unmeasurable if, for example, its build does not support a setting.
	if _, unmeasurable := errors.AsType[unmeasurableError](err); unmeasurable {
		r.obstacle = textWithHint(err)
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	fmt.Fprintf(x.stderr, "session    %s\n", x.Dir)
	if err := x.measure(); err != nil {
		return err
	}
	switch {
	case x.stop.Soft.Err() != nil:
		r.obstacle = "the command was interrupted"
	case r.answer == claim.Undecided && r.obstacle == "":
		r.obstacle = fmt.Sprintf("after %d pairs the ratio is not certain enough", r.measured.N)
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
	hopeless := pairs >= giveUpAfterPairs && !hasValidTrial(x.records())
	timeToJudge := slices.Contains(claim.Looks, pairs)
	if !timeToJudge && !hopeless {
		return false
	}
	measured, err := claim.New(x.records(), x.description, claim.Choice{Metric: r.claimed.Metric})
	if err != nil {
		// There are too few valid pairs. If more pairs help, a later call clears the obstacle.
		r.obstacle = err.Error()
		lastPair := pairs == x.pairs
		return hopeless || lastPair
	}
	r.measured = measured
	r.obstacle = r.claimed.MissingOffload(measured) // a UDP feature that this machine lacks, if any
	if r.obstacle != "" {
		return true
	}
	r.answer = r.claimed.Judge(measured)
	if r.answer == claim.Undecided {
		x.sayf("%d pairs: %s, not decided yet", pairs, measured.Figure())
		return false
	}
	return true
}

// hasValidTrial reports whether any record is that of a valid trial. Sentinel records do not count:
// they are speed checks of the machine.
func hasValidTrial(records []*runrecord.Record) bool {
	return slices.ContainsFunc(records, func(record *runrecord.Record) bool {
		return record.Valid && record.Kind != verdict.SentinelKind
	})
}
