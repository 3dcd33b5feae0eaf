package session

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cli/failures"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session/builds"
	"felix/internal/small/optional"
)

// This file serves only the latencydemo of an older release or commit, which says in words what today's gives as values. Nothing
// else in the package reads the words of a latencydemo's errors or plans.

// EqualiseLoops makes all sides wait for acks only if one is too old to wait for deliveries. It reports whether any case changed.
func EqualiseLoops(ctx context.Context, arms ...*Arm) (changed bool) {
	isLone := func(c workload.PlannedCase) bool { return c.Case.Lone }
	isTooOld := func(a *Arm) bool { return slices.ContainsFunc(a.Grid.Cells, isLone) && a.lacksLoneMessages(ctx) }
	if !slices.ContainsFunc(arms, isTooOld) {
		return false
	}
	for _, a := range arms {
		a.Grid.WaitForAcksOnly()
		a.caseByKey = nil // the keys have changed
	}
	return true
}

// lacksLoneMessages reports whether the arm's latencydemo, without flags, plans a loop that waits for acks only. It reads the key
// in the plan as text, which every latencydemo prints. An error is left to the dry runs of the cases.
func (a *Arm) lacksLoneMessages(ctx context.Context) bool {
	plan, _, err := builds.Query(ctx, a.Binary, a.Environ(), "--dry-run")
	return err == nil && casekey.ParseKey(plan).Level(workload.LoneFactor) == ""
}

// readOldWords completes p from its output. A launcher that passes no variables on makes every latencydemo look old.
func (p *Printed) readOldWords() {
	p.Complaint = oldComplaint(p.Output, false)
	if !p.Failure.Found() {
		p.Failure = finding.OldFailure(p.Output)
	}
}

// oldComplaint returns the last line of output that begins with latencydemo's name and is no hint, and the last hint. With
// anyLine, the name need not be there, which suits a dry run: it prints nothing but its error.
func oldComplaint(output []byte, anyLine bool) (c failures.Complaint) {
	for line := range strings.Lines(string(output)) {
		text, named := strings.CutPrefix(line, builds.BenchFile+": ")
		if text = strings.TrimSpace(text); text == "" || !named && !anyLine {
			continue
		}
		if hint, isHint := strings.CutPrefix(text, "hint: "); isHint {
			c.Hint = hint
		} else {
			c.Message = text
		}
	}
	return c
}

// refusesPlanAsJSON reports whether a dry run has failed only because the latencydemo prints its plan as text.
func refusesPlanAsJSON(stderr string) bool { return strings.Contains(stderr, "--dry-run with --json") }

// oldPlan parses the output of latencydemo --dry-run for the workload c. The text supplies the
// settings and the "lossless" line. The rest of the plan comes from c.
func oldPlan(text string, c *workload.PlannedCase) runrecord.Plan {
	p := runrecord.Plan{Case: plannedCase(c), Config: oldConfig(text)}
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, "lossless "); ok {
			p.Lossless = runrecord.Lossless(strings.TrimSpace(value))
		}
	}
	if p.Case.SendWindow == 0 {
		p.Case.SendWindow = oldConnWindow(p.Config)
	}
	return p
}

// plannedCase returns the part of a plan that follows from the workload alone.
func plannedCase(c *workload.PlannedCase) runrecord.Case {
	sizes := &c.Sizes
	planned := runrecord.Case{
		Key:           c.Key(),
		Case:          c.Case,
		Total:         optional.NonZero(sizes.Total),
		Warmup:        sizes.Warmup,
		WarmupNs:      int64(sizes.WarmupTime),
		SendWindow:    sizes.SendWindow,
		MaxDeliveries: cmp.Or(sizes.MaxDeliveries, workload.DefaultMaxDeliveries),
		IdleTimeoutNs: int64(sizes.IdleTimeout),
		Seed:          optional.OrZero(sizes.Seed),
	}
	if sizes.Duration > 0 {
		planned.DurationNs = new(int64(sizes.Duration))
	}
	return planned
}

// oldSetting matches a setting in a dry run, for example:
//
//	broker     log_capacity = 9  (flag --broker-set)
var oldSetting = regexp.MustCompile(
	`^(?P<section>broker|client|transport) +(?P<key>\S+) = (?P<value>.*)  \((?P<origin>.*)\)$`)

// oldConfig collects the settings in the output of a dry run. It ignores all other lines.
func oldConfig(text string) runrecord.Config {
	sections := map[string]map[string]runrecord.Setting{"broker": {}, "client": {}, "transport": {}}
	for line := range strings.Lines(text) {
		m := oldSetting.FindStringSubmatch(strings.TrimRight(line, "\n"))
		if m == nil {
			continue
		}
		group := func(name string) string { return m[oldSetting.SubexpIndex(name)] }
		section := sections[group("section")]
		section[group("key")] = runrecord.Setting{Value: oldValue(group("value")), From: group("origin")}
	}
	return runrecord.Config{
		Broker:    sections["broker"],
		Client:    sections["client"],
		Transport: sections["transport"],
	}
}

// oldValue converts the printed value of a setting. Numbers and booleans stay strings, which is
// enough for comparing values.
func oldValue(text string) any {
	switch text {
	case "map[]":
		return map[string]any{}
	case "[]":
		return []any{}
	}
	return text
}

// oldConnWindow returns the connection receive window in config, or 0 if the setting is missing or
// not a number.
func oldConnWindow(config runrecord.Config) int64 {
	text, _ := config.Transport["conn_recv_window"].Value.(string)
	window, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return window
}
