package claim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/plan/casekey"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Choice selects the one figure of a session to publish as a claim.
//
// A session is a directory of benchmark results. It can cover several workloads, called cases, and
// several metrics. It can also compare several builds or configurations, called arms.
type Choice struct {
	Metric runrecord.Metric // empty selects the main metric of the case
	Words  []string         // words that the case's key must contain, such as fanout=10, or a whole key
	Arms   string           // the two arms to compare, such as "fix/before"; empty means "head/base"
}

// ChoiceError reports that a Choice matches no figure of the session, or more than one.
type ChoiceError struct{ error }

func choiceErrorf(format string, args ...any) error {
	return ChoiceError{fmt.Errorf(format, args...)}
}

// New builds a claim from the records of a session, one record per trial. Invalid trials are
// ignored. The session may hold:
//   - a comparison of arms by "matrix ab". The experiment describes the arms, and is nil for the
//     other two kinds.
//   - a comparison by "latencydemo --against" of a case with a probe, a minimal relay that
//     replaces the broker.
//   - unpaired trials, which give an absolute figure rather than a ratio.
func New(records []*runrecord.Record, experiment *gate.Experiment, choice Choice) (*Claim, error) {
	all, err := comparisons(records, experiment, choice.Arms)
	if err != nil {
		return nil, err
	}
	chosen, err := chooseCase(all, choice.Words)
	if err != nil {
		return nil, err
	}
	return chosen.claim(choice.Metric)
}

// chooseCase returns the only comparison that matches the words.
func chooseCase(all []comparison, words []string) (*comparison, error) {
	var keys []string
	var chosen []comparison
	for _, c := range all {
		keys = append(keys, c.key)
		if c.matches(words) {
			chosen = append(chosen, c)
		}
	}
	if len(chosen) != 1 {
		return nil, choiceErrorf("%d cases match, want one of:\n  %s",
			len(chosen), strings.Join(keys, "\n  "))
	}
	return &chosen[0], nil
}

// claim computes the claim of one metric from the valid pairs. An empty metric selects the main
// metric of the case.
func (c *comparison) claim(metric runrecord.Metric) (*Claim, error) {
	valid := c.validPairs()
	if len(valid) == 0 {
		return nil, fmt.Errorf("%s: no valid trial%s", c.key, c.firstReason())
	}
	first := valid[0]
	if metric == "" {
		metric = first.Head.Case.ComparedMetrics()[0]
	}
	out, err := c.emptyClaim(metric, *first)
	if err != nil {
		return nil, err
	}
	fair := pairing.WithFairRates(c.pairs, valid)
	if fair, err = withoutObscured(fair, metric); err != nil {
		return nil, fmt.Errorf("%s: %w", c.key, err)
	}
	for _, pair := range fair {
		out.addPair(*pair)
	}
	out.compute()
	switch {
	case out.N == 0:
		return nil, choiceErrorf("%s: no trial has a value of %s", c.key, metric)
	case out.Base != nil && out.N < stat.FewestPairs:
		return nil, fmt.Errorf("%s: %d valid pairs: want at least %d, because fewer give no 95 %% interval",
			c.key, out.N, stat.FewestPairs)
	}
	return out, out.check()
}

// validPairs returns the pairs in which every side has a valid trial. Of pairs that share a server process it returns only
// the last, because the values of a claim must be independent.
func (c *comparison) validPairs() []*pairing.Pair {
	needsBase := c.base != ""
	var valid []*pairing.Pair
	var blocks stat.Blocks
	for _, p := range slices.Backward(c.pairs) {
		if !pairing.IsValid(p.Head) || needsBase && !pairing.IsValid(p.Base) {
			continue
		}
		if blocks.Add(p.Head.ServerID, cmp.Or(p.Base, p.Head).ServerID) {
			valid = append(valid, &p)
		}
	}
	slices.Reverse(valid)
	return valid
}

// firstReason returns why the first invalid trial is invalid, as a suffix for an error message, or
// "" if no reason is known.
func (c *comparison) firstReason() string {
	for _, p := range c.pairs {
		for _, r := range []*runrecord.Record{p.Head, p.Base} {
			if r != nil && !r.Valid && len(r.Reasons) > 0 {
				return ": " + r.Reasons[0]
			}
		}
	}
	return ""
}

// emptyClaim returns a claim that has no values yet, only the conditions under which the first
// pair was measured.
func (c *comparison) emptyClaim(metric runrecord.Metric, first pairing.Pair) (*Claim, error) {
	head, err := c.side(c.head, first.Head)
	if err != nil {
		return nil, err
	}
	out := &Claim{
		Schema:     Schema,
		Metric:     metric,
		Head:       head,
		Host:       first.Head.Host,
		Method:     first.Head.Method,
		MeasuredAt: first.Head.StartedAt,
	}
	out.Host.Noise, out.Host.Throttling = nil, nil // they apply to the first trial only
	if first.Base == nil {
		return out, nil
	}

	if !first.MeasuredAlike(metric) {
		return nil, fmt.Errorf("%s makes no claim: %s", metric.Label(), runrecord.MeasuringChanged)
	}
	probe := first.Base.Case.Probe
	if probe.Hops() == 1 {
		return nil, fmt.Errorf("probe %s has one hop, and a broker has two: compare with relay or echo-relay", probe)
	}
	base, err := c.side(c.base, first.Base)
	if err != nil {
		return nil, err
	}
	out.Base = &base
	if probe == workload.ProbeNone { // a probe has no delivery guarantees to compare
		out.Unequal = runrecord.PromiseDifference(first.Base.PromiseAs(c.base), first.Head.PromiseAs(c.head))
	}
	if c.experiment == nil { // as latencydemo --against has printed it
		level := pairing.LevelBesideProbe(first.Head.Case.Case, probe, metric)
		out.Sequential = &Levels{level.Within, level.Risk}
	}
	return out, nil
}

// addPair adds the trials of a pair to their sides, unless one of them has no value of the metric.
func (c *Claim) addPair(p pairing.Pair) {
	if !stat.Positive(value(c.Metric, p.Head)) || p.Base != nil && !stat.Positive(value(c.Metric, p.Base)) {
		return
	}
	c.Head.add(c.Metric, p.Head)
	if p.Base != nil {
		c.Base.add(c.Metric, p.Base)
	}
}

// add appends the value and the ID of a trial.
func (s *Side) add(m runrecord.Metric, r *runrecord.Record) {
	s.Values = append(s.Values, value(m, r))
	s.Runs = append(s.Runs, r.RunID)
}

// value returns the metric of a trial.
func value(m runrecord.Metric, r *runrecord.Record) float64 {
	if m.Info().Kind == runrecord.LatencyMetric && r.Case.Probe.Echo() {
		return m.Value(r) / 2 // an echo probe measures round trips, but the latency through a broker is one-way
	}
	return m.Value(r)
}

// comparison holds the trials of one case. If nothing was compared, base is "" and each pair has
// only its Head.
type comparison struct {
	key        string // identifies the case
	head, base string // names of the sides
	pairs      []pairing.Pair
	experiment *gate.Experiment // nil unless arms were compared
}

// matches reports whether every word occurs in the key or equals the whole key.
func (c *comparison) matches(words []string) bool {
	filters := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w == c.key })
	return casekey.ParseKey(c.key).WithDefaults(filters).Passes(filters)
}

// comparisons returns the comparisons of a session, one for each case.
func comparisons(records []*runrecord.Record, experiment *gate.Experiment, arms string) ([]comparison, error) {
	if experiment != nil {
		if err := checkRepeatable(experiment); err != nil {
			return nil, err
		}
		return betweenArms(records, experiment, arms)
	}
	if arms != "" {
		return nil, choiceErrorf("arms %s: the session has no arms", arms)
	}
	ended := slices.DeleteFunc(slices.Clone(records), func(r *runrecord.Record) bool { return r.Interrupted })
	if slices.ContainsFunc(ended, func(r *runrecord.Record) bool { return r.Pair != nil }) {
		return withProbes(ended)
	}
	return singleTrials(ended)
}

// checkRepeatable fails if the experiment was set up in a way that a claim cannot describe.
func checkRepeatable(experiment *gate.Experiment) error {
	if experiment.Bench == gate.BenchHead || experiment.BenchInBase {
		return errors.New("head's bench measured both sides, as with --bench head, which a claim cannot repeat: " +
			"measure it with --bench own")
	}
	if slices.ContainsFunc(experiment.Arms, func(a gate.Arm) bool { return a.Serve != "" }) {
		return errors.New("the session measured servers of --serve or of another repository, which a claim cannot repeat: " +
			"share its report instead")
	}
	return nil
}

// betweenArms returns the comparisons of matrix ab.
func betweenArms(records []*runrecord.Record, experiment *gate.Experiment, arms string) ([]comparison, error) {
	names := experiment.ArmNames()
	head, base := pairing.Head, pairing.Base
	if arms != "" {
		head, base, _ = strings.Cut(arms, "/")
	}
	if !slices.Contains(names, head) || !slices.Contains(names, base) || head == base {
		return nil, choiceErrorf("arms %s/%s: want two of %s", head, base, strings.Join(names, ", "))
	}
	cases, err := pairing.Rounds(experiment.Counted(records), names, experiment.ArmFactors...)
	if err != nil {
		return nil, err
	}
	var all []comparison
	for i := range cases {
		pairs := cases[i].Between(base, head).Pairs
		all = append(all, comparison{
			key:        cases[i].Name,
			head:       head,
			base:       base,
			pairs:      slices.DeleteFunc(pairs, isWarmUp),
			experiment: experiment,
		})
	}
	return all, nil
}

func isWarmUp(p pairing.Pair) bool { return p.Discarded }

// withProbes returns the comparisons of latencydemo --against, one for each command line. The probe is the base, and the case
// itself is the head.
func withProbes(records []*runrecord.Record) (all []comparison, _ error) {
	if slices.ContainsFunc(records, func(r *runrecord.Record) bool { return r.Pair == nil }) {
		return nil, errors.New("the session has both pairs and single runs: measure each comparison in a session of its own")
	}
	armOf := func(r *runrecord.Record) string {
		if r.Case.Probe == workload.ProbeNone {
			return pairing.Head
		}
		return pairing.Base
	}
	for len(records) > 0 {
		var c comparison
		var own, others []*runrecord.Record
		for _, r := range records {
			switch {
			case !slices.Equal(r.Command, records[0].Command):
				others = append(others, r)
			case armOf(r) == pairing.Head:
				c.key, c.head, own = r.Case.Key, "case", append(own, r)
			default:
				c.base, own = r.Case.Probe.String(), append(own, r)
			}
		}
		var repeated bool
		if c.pairs, repeated = pairing.ByNumber(own, pairing.Base, pairing.Head, armOf); repeated {
			return nil, fmt.Errorf("the session has two comparisons of %s: measure each one in a session of its own", c.key)
		}
		if c.base == "" { // the comparison would be mistaken for unpaired trials
			return nil, fmt.Errorf("%s: no trial of the probe has ended", c.key)
		}
		all, records = append(all, c), others
	}
	return all, nil
}

// singleTrials groups unpaired trials by case. Each group becomes a comparison without a base.
// The selection of trials matches the tables of the analysis command.
func singleTrials(records []*runrecord.Record) ([]comparison, error) {
	byID := map[string]*runrecord.Record{}
	for _, r := range records {
		byID[r.RunID] = r
	}
	var all []comparison
	for _, measured := range bycase.Group(records) {
		if len(measured.Perturbed) > 0 { // something slowed the trials down, such as a profiler
			continue
		}
		if slices.ContainsFunc(all, func(c comparison) bool { return c.key == measured.Key }) {
			return nil, fmt.Errorf("%s was measured with several builds, settings or hosts: "+
				"measure each in a session of its own, or name its runs", measured.Key)
		}
		c := comparison{key: measured.Key, head: measured.Kind}
		for _, t := range measured.Trials {
			if !t.Superseded { // a superseded trial was noisy and has been repeated on a quiet machine
				c.pairs = append(c.pairs, pairing.Pair{Head: byID[t.RunID]})
			}
		}
		all = append(all, c)
	}
	if len(all) == 0 && len(records) > 0 {
		return nil, fmt.Errorf("all trials were perturbed (%s): measure without that",
			strings.Join(records[0].Perturbed, ", "))
	}
	return all, nil
}

// side returns a Side with the configuration needed to repeat the trial r on another machine.
// The caller adds the values.
func (c *comparison) side(name string, r *runrecord.Record) (Side, error) {
	if err := cmp.Or(
		checkNoFileSettings("broker", r.Config.Broker),
		checkNoFileSettings("client", r.Config.Client),
		checkNoFileSettings("transport", r.Config.Transport),
		checkSetupStandsAlone(r),
	); err != nil {
		return Side{}, err
	}
	sizes, found := c.sizesInGrid(name, r.Case.Key)
	if !found {
		sizes = sizesOfTrial(r)
	}
	s := Side{
		Name:  name,
		Case:  r.Case.Case,
		Sizes: sizes,
		Env:   r.Env,
		Build: r.Build,
	}
	if len(r.Config.Sockets) > 0 {
		s.GSO = r.Config.Sockets[0].GSO
		s.GRO = r.Config.Sockets[0].GRO
	}
	return s, nil
}

// checkNoFileSettings fails if a setting of the component was read from a YAML file.
func checkNoFileSettings(component string, settings map[string]runrecord.Setting) error {
	for key, s := range settings {
		if strings.HasPrefix(s.From, "yaml ") {
			return fmt.Errorf("%s comes from a file (%s), which other machines lack: use --%s-set %s=… instead",
				key, s.From, component, key)
		}
	}
	return nil
}

// checkSetupStandsAlone fails if the setup of r may depend on a flag that is no part of the case.
func checkSetupStandsAlone(r *runrecord.Record) error {
	if r.Case.Setup == "" {
		return nil
	}
	for _, arg := range r.Command {
		if flag, _, _ := strings.Cut(arg, "="); flag == "--stream" || flag == "--target" {
			return fmt.Errorf("a claim cannot repeat --setup with %s: measure without it, and let the command prepare {stream}", flag)
		}
	}
	return nil
}

// sizesInGrid returns the size parameters, such as the duration, that the experiment requested for
// one case of an arm.
func (c *comparison) sizesInGrid(armName, caseKey string) (sizes workload.Sizes, found bool) {
	if c.experiment == nil {
		return workload.Sizes{}, false
	}
	for _, arm := range c.experiment.Arms {
		if arm.Name != armName || arm.Grid == nil {
			continue
		}
		for _, planned := range arm.Grid.Cells {
			if planned.Key() == caseKey {
				return planned.Sizes, true
			}
		}
	}
	return workload.Sizes{}, false
}

// sizesOfTrial derives the requested size parameters from what the trial did. Zero fields mean the
// default.
func sizesOfTrial(r *runrecord.Record) workload.Sizes {
	sizes := workload.Sizes{
		Warmup:          r.Case.Warmup,
		WarmupTime:      time.Duration(r.Case.WarmupNs),
		Total:           optional.OrZero(r.Case.Total),
		Duration:        time.Duration(optional.OrZero(r.Case.DurationNs)),
		AllowUndersized: r.SizeGrade == string(runsize.GradeUndersized),
	}
	if r.Case.MaxDeliveries != workload.DefaultMaxDeliveries {
		sizes.MaxDeliveries = r.Case.MaxDeliveries
	}
	for _, s := range r.Config.Transport {
		if s.From == "flag --send-window" {
			sizes.SendWindow = r.Case.SendWindow
		}
	}
	return sizes
}
