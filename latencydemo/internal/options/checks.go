package options

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/felix/settings"
	"felix/internal/plan/omb"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/latencydemo/internal/trial/runplan"
)

// validate rejects flags that are wrong or contradict each other, and returns a *cli.UsageError for
// the first mistake. A check step only inspects o. A read step also fills in fields of o, on which
// later steps may depend.
func (o *Options) validate() error {
	steps := []func() error{
		o.readWords,
		func() error { return o.ReadWorkload(o.Flags, omb.SearchByTrials) },
		o.readTarget,
		o.checkRemove,
		o.CheckJSON,
		o.checkJudging,
		o.checkLabel,
		o.checkRepeat,
		o.readLockHeld,
		o.readAgainst,
		o.readSizes,
		o.checkPprof,
		o.readCluster,
		o.readHeld,
		o.readSettings,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// readWords parses the positional arguments, whose syntax is: [cluster] [probe NAME].
func (o *Options) readWords() error {
	words := o.Flags.Args()
	if len(words) > 0 && words[0] == clusterWord {
		if o.Flags.Changed("topology") && o.Workload.Topology != workload.TopologyCluster {
			return cli.Usagef("leave --topology out",
				"--topology %s cannot be used on several machines", o.Workload.Topology)
		}
		o.Workload.Topology = workload.TopologyCluster
		words = words[1:]
	}
	if len(words) == 0 {
		return nil
	}
	return o.readProbe(words)
}

// readProbe parses the words "probe NAME", which measure a minimal stand-in instead of the broker.
func (o *Options) readProbe(words []string) error {
	const (
		flagsHint = "flags start with --; latencydemo --help-all lists them"
		probeHint = "write it as: latencydemo probe relay --payload 4096 --batch 64"
	)
	switch {
	case words[0] != workload.ProbeWord:
		return cli.Usagef(flagsHint, "unexpected argument %q", words[0])
	case len(words) == 1:
		return cli.Usagef(probeHint, "probe needs a name: raw, relay, echo or echo-relay")
	case len(words) > 2:
		return cli.Usagef(flagsHint, "unexpected argument %q", words[2])
	}
	name := words[1]
	if err := o.Workload.Probe.Set(name); err != nil || o.Workload.Probe == workload.ProbeNone {
		return cli.Usagef(probeHint, "probe %q: want raw, relay, echo or echo-relay", name)
	}
	return nil
}

// CheckJSON rejects --json and --dry-run where they cannot be honoured.
func (o *Options) CheckJSON() error {
	switch {
	case o.Check && o.DryRun:
		return cli.Usagef("leave one of them out", "--check cannot be used with --dry-run, which connects to nothing")
	case !o.Flags.Changed("json"):
		return nil
	case o.JSONOut == "":
		return cli.Usagef("give a file, or - for stdout", "--json is empty")
	case o.DryRun && !o.JSONToStdout():
		return cli.Usagef("use --json - to print the plan as JSON",
			"--json %s cannot be used with --dry-run, which makes no record", o.JSONOut)
	}
	return nil
}

// checkJudging rejects --limit and --report where there is no result for them.
func (o *Options) checkJudging() error {
	switch {
	case o.Check && (len(o.Limits) > 0 || o.Report):
		return cli.Usagef("leave --check out", "--check measures nothing for a --limit or a --report")
	case o.Against != workload.ProbeNone && len(o.Limits) > 0:
		return cli.Usagef("hold the case to its limit with --trials N", "--limit cannot be used with --against, which gives ratios")
	}
	return nil
}

func (o *Options) checkLabel() error {
	if o.Label != "" && o.Session == "" && !o.Report && !o.SearchesCapacity() {
		return cli.Usagef("add --session DIR", "--label names a session, but none is kept")
	}
	return nil
}

// checkRepeat checks --trials and --same-process.
func (o *Options) checkRepeat() error {
	switch {
	case o.Repeat < 1:
		return cli.Usagef("leave it out for one trial", "--trials %d: want at least 1", o.Repeat)
	case o.SameProcess && o.Repeat == 1:
		return cli.Usagef("add --trials N, or leave --same-process out", "--same-process needs --trials 2 or more")
	}
	return nil
}

// readSizes completes o.Sizes and validates the --canary flags, which slow a trial on purpose.
func (o *Options) readSizes() error {
	o.Sizes.SetFrom(o.GivenSizes)
	canary := o.Sizes.Canary
	const hint = "leave it out to run at full speed"
	switch {
	case o.Flags.Changed("canary-rate") && canary.Rate <= 0:
		return cli.Usagef(hint, "--canary-rate %v: want messages per second, more than 0", canary.Rate)
	case o.Flags.Changed("canary-delay") && canary.Delay <= 0:
		return cli.Usagef(hint, "--canary-delay %v: want more than 0", canary.Delay)
	case o.Flags.Changed("canary-pause") && canary.Pause <= 0:
		return cli.Usagef(hint, "--canary-pause %v: want more than 0", canary.Pause)
	}
	return nil
}

// checkPprof rejects --pprof in a comparison, because profiling distorts the figures. It also rejects
// --pprof if one profile would cover several trials, or if there is no output directory.
func (o *Options) checkPprof() error {
	switch {
	case len(o.pprof) == 0:
		return nil
	case o.Against != workload.ProbeNone:
		return cli.Usagef("profile the case and the probe in runs of their own",
			"--pprof %s cannot be used with --against %s: profiling would distort the ratios", &o.pprof, o.Against)
	case o.SameProcess && slices.ContainsFunc(o.pprof, runplan.Profile.Accumulates):
		return cli.Usagef("leave --same-process out, or use only cpu and trace",
			"--pprof %s with --same-process: heap, block and mutex profiles would include earlier trials", &o.pprof)
	case o.OutDir == "" && o.Session == "" && !o.Report:
		return cli.Usagef("add --session DIR, --out DIR or --report", "--pprof %s needs a directory for its files", &o.pprof)
	}
	return nil
}

// readSettings loads the settings of the --config file and the environment.
func (o *Options) readSettings() error {
	layers, err := settings.LayersFor(o.config, o.environ)
	if err != nil {
		return cli.Usagef("give a YAML file of settings with --config", "%w", err)
	}
	o.Layers = layers
	return nil
}

// lookupEnv is like os.LookupEnv, but searches environ. If name occurs more than once, the last value wins.
func lookupEnv(environ []string, name string) (value string, ok bool) {
	for _, variable := range environ {
		if v, found := strings.CutPrefix(variable, name+"="); found {
			value, ok = v, true
		}
	}
	return value, ok
}

// readHeld takes over the server that the session of this trial keeps up, if there is one.
func (o *Options) readHeld() error {
	line, ok := lookupEnv(o.environ, session.HeldEnv)
	if !ok {
		return nil
	}
	if err := json.Unmarshal([]byte(line), &o.held); err != nil {
		return cli.Usagef("unset it: it belongs to matrix --keep-server", "%s: %w", session.HeldEnv, err)
	}
	return nil
}

// readAgainst checks --against and --pairs. These flags compare the broker with a probe, a minimal
// program that does the same job. In a comparison, --transport applies to the probe only, so
// readAgainst moves its value to AgainstTransport.
func (o *Options) readAgainst() error {
	switch {
	case o.Against == workload.ProbeNone && o.Flags.Changed("against"):
		return cli.Usagef("name a probe, as in --against relay --pairs 10",
			"--against none: want raw, relay, echo or echo-relay")
	case o.Against == workload.ProbeNone && o.Flags.Changed("pairs"):
		return cli.Usagef("name the probe, as --against relay, or repeat the case alone with --trials N",
			"--pairs %d needs --against", o.Pairs)
	case o.Against == workload.ProbeNone:
		return nil
	case o.Workload.Probe != workload.ProbeNone:
		return cli.Usagef(fmt.Sprintf("leave out the words probe %s", o.Workload.Probe),
			"--against %s cannot be used with probe %s: it compares a case with a probe", o.Against, o.Workload.Probe)
	case o.Pairs < 1:
		return cli.Usagef("add --pairs 10, or more for a narrower interval",
			"--against %s needs --pairs, at least 1", o.Against)
	case o.diagnose:
		return cli.Usagef("diagnose the case in a run of its own",
			"--diagnose cannot be used with --against %s: it would slow the case alone", o.Against)
	case o.Sizes.TraceWrites:
		return cli.Usagef("trace the case in a run of its own",
			"--trace-writes cannot be used with --against %s: it would slow the case alone", o.Against)
	case o.Flags.Changed("trials"):
		return cli.Usagef("set the number of trials with --pairs",
			"--trials %d cannot be used with --against %s", o.Repeat, o.Against)
	}
	o.AgainstTransport = o.Workload.Transport
	o.Workload.Transport = workload.TransportQUIC // the broker supports only QUIC
	return nil
}
