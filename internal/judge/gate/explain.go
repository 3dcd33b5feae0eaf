package gate

import (
	"fmt"
	"slices"

	"felix/internal/judge/explain"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// Explain analyses a finished A/B benchmark to find out why head is slower than base. base and head
// name two of the arms, the program versions that session s compared.
//
// Regressions for which the benchmark failed are taken as established. If the session has CPU
// profiles, the explanation also names the functions responsible. Skipped input is reported through
// logf. knownWorse names further metrics in which head is known to be worse, as a ranking has found.
func Explain(s *store.Session, base, head string, logf func(format string, args ...any), knownWorse ...runrecord.Metric) (*explain.Explanation, error) {
	experiment, err := ReadExperiment(s.Dir)
	if err != nil {
		return nil, err
	}
	records, err := ReadRecords(s, logf)
	if err != nil {
		return nil, err
	}
	in := &explainInput{session: s, experiment: experiment, base: base, head: head, logf: logf}
	if err := in.checkArms(); err != nil {
		return nil, err
	}
	if err := in.addTrials(records); err != nil {
		return nil, err
	}
	if err := in.addProfiles(); err != nil {
		return nil, err
	}
	if err := in.addAblations(); err != nil {
		return nil, err
	}
	for i := range in.cases {
		in.cases[i].KnownWorse = slices.Clone(knownWorse)
	}
	if experiment.Kind == KindRank { // it has no gate, and takes no profiles
		return explain.Explain(base, head, in.cases), nil
	}
	in.addVerdict(Judge(experiment, experiment.Spec, records))

	explanation := explain.Explain(base, head, in.cases)
	explanation.Sides = experiment.Sides()
	if len(explanation.Cases) == 0 || !experiment.Spec.IsLongCase(explanation.Cases[0].Name) {
		explanation.ProfileCommand = "matrix ab --explain --resume " + s.Dir // the command that would add CPU profiles
	}
	return explanation, nil
}

// explainInput collects from a session what package explain needs to compare two arms.
type explainInput struct {
	session    *store.Session
	experiment *Experiment
	base, head string // names of the arms
	logf       func(format string, args ...any)

	cases []explain.Trials // the result; a case holds the trials of one workload
}

// checkArms returns an error unless the session has both arms.
func (in *explainInput) checkArms() error {
	arms := in.experiment.ArmNames()
	for _, name := range []string{in.base, in.head} {
		if !slices.Contains(arms, name) {
			return fmt.Errorf("%s has no arm %q: want two of %v", in.session.Dir, name, arms)
		}
	}
	return nil
}

// ExplanationFile is the name of the file in which a session that has explained its verdict keeps the explanation.
const ExplanationFile = "explanation.json"

// FurtherFile is the name of the session's file with the pairs that a failed case has got after the verdict. They explain it,
// and do not affect it.
const FurtherFile = "further.jsonl"

// addTrials groups the records into cases, and pairs the trials of base and head in each.
func (in *explainInput) addTrials(records []*runrecord.Record) error {
	x := in.experiment
	cases, err := pairing.Rounds(x.Counted(records), x.ArmNames(), x.ArmFactors...)
	if err != nil {
		return err
	}
	further, err := store.NewSessionReader(in.logf).All(in.session, FurtherFile)
	if err != nil {
		return err
	}
	for i := range cases {
		pairs := cases[i].Between(in.base, in.head)
		ofOtherCase := func(r *runrecord.Record) bool { return pairing.CaseName(r, x.ArmFactors...) != pairs.Name }
		more, _ := pairing.ByNumber(slices.DeleteFunc(slices.Clone(further), ofOtherCase), in.base, in.head, pairing.ArmOf)
		pairs.Pairs = append(pairs.Pairs, more...)
		in.cases = append(in.cases, explain.PairsOf(&pairs))
	}
	return nil
}

// caseNamed returns the case with the given name, or nil if there is none.
func (in *explainInput) caseNamed(name string) *explain.Trials {
	for i := range in.cases {
		if in.cases[i].Name == name {
			return &in.cases[i]
		}
	}
	return nil
}

// addProfiles attaches the CPU profiles of base and head to their cases. It skips unreadable profiles.
func (in *explainInput) addProfiles() error {
	records, err := store.NewSessionReader(in.logf).All(in.session, store.ProfiledFile)
	if err != nil {
		return err
	}
	for _, r := range records {
		c := in.caseNamed(pairing.CaseName(r, in.experiment.ArmFactors...))
		if c == nil || r.Arm == nil || !r.Valid && !explain.FellBehind(r) {
			continue
		}
		c.Profiled = append(c.Profiled, r)
		profiles := explain.ReadProfiles(in.session, []*runrecord.Record{r}, in.logf)
		switch *r.Arm {
		case in.base:
			c.BaseProfiles = append(c.BaseProfiles, profiles...)
		case in.head:
			c.HeadProfiles = append(c.HeadProfiles, profiles...)
		}
	}
	return nil
}

// addVerdict adds the findings of the pass/fail check, but only if it answered the same question:
// is the second of two arms worse than the first? A verdict on more arms is reached differently.
//
// Every case that the verdict names exists in in.cases, because both come from the same records.
func (in *explainInput) addVerdict(result Result) {
	v, ok := result.(TwoArms)
	if !ok || in.base != in.experiment.Arms[0].Name {
		return
	}
	for _, m := range v.Figures() {
		c := in.caseNamed(m.Case)
		c.Judged = append(c.Judged, m)
	}
	if m := v.ClearestChange(); m != nil && v.Outcome != verdict.Fail {
		in.caseNamed(m.Case).Headlined = true
	}
	for _, m := range v.Metrics {
		if m.Metric != m.Metric.Plain() { // the trials have no counters of their long slices
			continue
		}
		if m.Outcome == verdict.Fail {
			c := in.caseNamed(m.Case)
			c.KnownWorse = append(c.KnownWorse, m.Metric)
		}
	}
	for _, l := range v.BrokenLimits() {
		c := in.caseNamed(l.Case)
		c.BrokenLimits = append(c.BrokenLimits, l.Limit)
	}
	for _, f := range v.Faults {
		if c := in.caseNamed(f.Case); f.Head > 0 && f.Shares == nil && !f.Unread && len(c.HeadInvalid) > 0 && v.Faults.BlameHead() {
			c.OnlyHeadInvalid = true
		}
	}
	for _, mode := range v.Modes {
		if mode.Regression {
			extraCase := slowVersusFast(in.caseNamed(mode.Case), mode.SlowTrials, in.experiment.Sides().Arm(in.head))
			in.cases = append(in.cases, extraCase)
		}
	}
}

// slowVersusFast returns a comparison of head's slow trials with head's fast trials. It explains an
// intermittent regression, in which only some trials are slow and the median hardly moves.
func slowVersusFast(c *explain.Trials, rule pairing.SlowTrials, head string) explain.Trials {
	mainMetric := c.Case.ComparedMetrics()[0]
	var slow, fast []*runrecord.Record
	for i, r := range c.Head {
		if _, isSlow := rule.In(mainMetric.Value(c.Base[i]), mainMetric.Value(r)); isSlow {
			slow = append(slow, r)
		} else {
			fast = append(fast, r)
		}
	}
	return explain.Trials{
		Name:       c.Name,
		Case:       c.Case,
		BaseName:   "its fast trials",
		HeadName:   "the slow trials of " + head,
		Base:       fast,
		Head:       slow,
		KnownWorse: []runrecord.Metric{mainMetric},
	}
}
