package options

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/runplan"
)

// Plan returns what the planner makes of o. If it refuses the flags of the case, the hint names those without which the run
// can be valid.
func (o *Options) Plan(stderr io.Writer, planner func(*Options, io.Writer) (*runplan.Plan, error)) (*runplan.Plan, error) {
	asGiven := *o // the planner may change o
	p, err := planner(o, stderr)
	refusal, isUsage := errors.AsType[*cli.UsageError](err)
	if !isUsage || o.Reading != nil || o.HasParent() { // or else the flags are not the user's
		return p, err
	}
	var given []string
	o.Flags.Visit(func(flag *pflag.Flag) {
		if caseflags.Is(flag) {
			given = append(given, strings.ReplaceAll(flag.Name, "-", "_"))
		}
	})
	blamed := workload.BlamedFactor(err)
	ways := advice.ByRemoval(given, blamed, func(change advice.Change) bool {
		fewer, err := asGiven.without(change)
		if err != nil {
			return false
		}
		p, err := planner(fewer, io.Discard)
		return err == nil && fewer.Undersized(p) == "" && !p.Case.OutrunsSubscribers()
	})
	// A hint of the refusal's own may know a better way, but beside another fault it would only lead to the next refusal.
	least := ways.Change()
	otherFault := len(least) > 1 || blamed != "" && !slices.ContainsFunc(ways, func(w advice.Way) bool { return w.Change.Touches(blamed) })
	if least != nil && (otherFault || slices.Contains([]string{"", runplan.FlagsHint, runplan.SystemsHint}, refusal.Hint)) {
		return nil, &cli.UsageError{Err: err, Hint: ways.Hint(advice.AsFlags)}
	}
	return nil, err
}

// without returns o as it would be without some flags of the case. It reads no file again.
func (o *Options) without(change advice.Change) (*Options, error) {
	fewer := *o
	fewer.leftOut, fewer.GivenSizes, fewer.Sizes.ConnStats, fewer.Sizes.TraceEvery = change, workload.Sizes{}, 0, 0
	f := cli.NewFlagSet("")
	caseflags.AddAll(f, &fewer.Workload, &fewer.GivenSizes)
	var kept []string
	f.VisitAll(func(flag *pflag.Flag) { kept = append(kept, flag.Name) })
	removed := append(phrase.Each(change, func(e advice.Edit) string { return strings.ReplaceAll(e.Factor, "_", "-") }), "payload-file")
	if err := f.Parse(WithoutFlags(o.Flags, OnlyFlags(o.Flags, o.Args, kept...), removed...)); err != nil {
		return nil, err
	}
	c, old := &fewer.Workload, &o.Workload // these may also come from words and from the server
	c.System, c.Probe, c.Setup = old.System, old.Probe, old.Setup
	if !change.Touches("topology") {
		c.Topology = old.Topology
	}
	if !change.Touches("system_set") {
		c.SystemSet = old.SystemSet
	}
	if !change.Touches("payload_file") {
		c.PayloadFile = old.PayloadFile
	}
	fewer.Sizes.SetFrom(fewer.GivenSizes)
	return &fewer, nil
}
