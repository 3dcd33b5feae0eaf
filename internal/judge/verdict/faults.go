package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// A fault of the system is a fact, not a sample: after one in head, the gate cannot pass. Every trial counts, also those of the
// warm-up pair and of an incomplete one. Base gets its chance to show the same, and then head is either blamed or in doubt.
const (
	// A case with a fault of head goes on until it has chasePairs, or has been measured for chaseTime since.
	chasePairs = 40
	chaseTime  = 2 * time.Minute

	certainFaults = 5 // in head and none in base: by chance, 1 in 32. Measuring ends at once

	// A valid trial of head is treated like a fault if it is outlierFactor times worse than every trial of base, of which
	// there must be outlierWitnesses.
	outlierFactor    = 3
	outlierWitnesses = 4
)

// Fault counts the faulty trials of one case. Trials that share a server process count as one.
type Fault struct {
	Case   string `json:"cell"`
	Trials int    `json:"trials"` // of each arm
	Head   int    `json:"head"`
	Base   int    `json:"base"`

	// Metric is set if the trials are valid, but beyond Limit in it: several times worse than any of base.
	Metric runrecord.Metric `json:"metric,omitempty"`
	Limit  float64          `json:"limit,omitempty"`
	// Shares is set if the trials are valid, but have more than Shares.Divide of an anomaly that the guarantee allows.
	Shares *evidence.Shares `json:"shares,omitempty"`
	// Unread is set if the trials have no known fault, but their final read has failed. That never blames head.
	Unread bool `json:"unread,omitempty"`

	// These describe the faults of head or, if it has none, those of base.
	Causes []finding.Cause `json:"causes,omitempty"` // in order of first appearance
	RunID  string          `json:"run_id"`           // of the first such trial
	Reason string          `json:"reason,omitempty"` // of that trial
	Output string          `json:"output,omitempty"` // what its server printed last

	onlyHead, onlyBase int     // the discordant pairs
	chased             bool    // base has had its chance
	alpha              float64 // of the gate
}

// Faults is the evidence of all cases.
type Faults []Fault

// findFaults collects the evidence. Outliers are none if the outcome on the measured values says that these cannot be judged.
func findFaults(s *Spec, cases []pairing.PairedCase, o Outcome) (faults Faults) {
	cases = s.bearingEvidence(cases)
	shares := compareShares(s, evidenceOf(cases))
	for i := range cases {
		c := &cases[i]
		if f, found := countFaults(c, (*runrecord.Record).HasFault); found {
			faults = append(faults, f)
		}
		faults = append(faults, higherShares(c, shares)...)
		if f, found := findUnread(c); found {
			faults = append(faults, f)
		}
		if f, found := findOutliers(s, c); found && o != CannotJudge {
			faults = append(faults, f)
		}
	}
	for i := range faults {
		faults[i].alpha = s.Alpha
	}
	return faults
}

// countFaults counts the trials of a case that are faulty, which must accept nil.
func countFaults(c *pairing.PairedCase, faulty func(*runrecord.Record) bool) (f Fault, found bool) {
	if !slices.ContainsFunc(c.Pairs, func(p pairing.Pair) bool { return faulty(p.Base) || faulty(p.Head) }) {
		return Fault{}, false
	}
	var blocks stat.Blocks
	var marks [2][]float64            // 1 for a faulty trial of base, and of head
	var trials [2][]*runrecord.Record // those trials
	var sinceFirst time.Duration
	for _, p := range slices.SortedFunc(slices.Values(c.Pairs), func(a, b pairing.Pair) int { return cmp.Compare(a.Index, b.Index) }) {
		if len(trials[1]) > 0 {
			sinceFirst += p.Duration()
		}
		blocks.Add(cmp.Or(p.Base, &noTrial).ServerID, cmp.Or(p.Head, &noTrial).ServerID)
		for arm, r := range []*runrecord.Record{p.Base, p.Head} {
			mark := 0.0
			if faulty(r) {
				mark, trials[arm] = 1, append(trials[arm], r)
			}
			marks[arm] = append(marks[arm], mark)
		}
	}
	f = Fault{Case: c.Name, Trials: blocks.Len(), chased: blocks.Len() > chasePairs || sinceFirst >= chaseTime}
	base, head := blocks.Reduce(marks[0], slices.Max), blocks.Reduce(marks[1], slices.Max)
	for i := range base {
		b, h := int(base[i]), int(head[i])
		f.Base, f.Head, f.onlyBase, f.onlyHead = f.Base+b, f.Head+h, f.onlyBase+b&^h, f.onlyHead+h&^b
	}
	f.describe(trials[min(f.Head, 1)])
	return f, true
}

var noTrial runrecord.Record

func (f *Fault) describe(trials []*runrecord.Record) {
	f.RunID, f.Output = trials[0].RunID, trials[0].LastOutput()
	_, f.Reason = trials[0].Why()
	for _, r := range trials {
		if cause, _ := r.Why(); cause != "" && !slices.Contains(f.Causes, cause) {
			f.Causes = append(f.Causes, cause)
		}
	}
}

// findOutliers counts the valid trials of head that are several times worse than every trial of base, and than the best of
// head: a head that is worse throughout is a matter for the tests and the waivers. Tail latencies do not count, because one
// pause of the machine multiplies them.
func findOutliers(s *Spec, c *pairing.PairedCase) (f Fault, found bool) {
	if s.isLong(c.Case.Key) { // none of its metrics has a ratio
		return Fault{}, false
	}
	for _, m := range s.Gated(&c.Case) {
		if m.Info().Kind == runrecord.LatencyMetric && m != c.Case.ComparedMetrics()[0] && m != runrecord.AckP50 {
			continue
		}
		speed := func(r *runrecord.Record) (speed float64, known bool) {
			if !pairing.IsValid(r) || !stat.Positive(m.Judged(r)) || isWarmUpOfServer(r) {
				return 0, false
			}
			return m.Speed(m.Value(r)), true
		}
		var base []float64
		bestOfHead := 0.0
		for _, p := range c.Pairs {
			if b, known := speed(p.Base); known {
				base = append(base, b)
			}
			h, _ := speed(p.Head)
			bestOfHead = max(bestOfHead, h)
		}
		if len(base) < outlierWitnesses {
			continue
		}
		tolerated := s.marginIn(c.Case.Key, m).slowest(m, m.Speed(slices.Min(base)))
		limit := min(min(slices.Min(base), bestOfHead)/outlierFactor, tolerated)
		if f, found = countFaults(c, func(r *runrecord.Record) bool { v, known := speed(r); return known && v < limit }); found {
			f.Metric, f.Limit = m, m.Speed(limit)
			return f, true
		}
	}
	return Fault{}, false
}

// isWarmUpOfServer reports whether r is the first trial on a server that outlives it, and may have been cold only then.
func isWarmUpOfServer(r *runrecord.Record) bool {
	return r.Pair != nil && *r.Pair == 0 && (r.Nodes != nil || r.ServerID != "")
}

// InHead reports whether head has any fault.
func (fs Faults) InHead() bool {
	return slices.ContainsFunc(fs, func(f Fault) bool { return f.Head > 0 })
}

// BreakHead reports whether head has a fault that no noise explains. Noise can make one trial slow, but it loses no message.
func (fs Faults) BreakHead() bool {
	return slices.ContainsFunc(fs, func(f Fault) bool { return f.Head > 0 && f.Metric == "" && f.Shares == nil })
}

// Found adds up the cases, apart for each kind of evidence: one kind in base does not excuse another in head.
func (fs Faults) Found() evidence.Found {
	const kinds = 2 // of evidence that the exact test can blame head for: faults and outliers
	var found evidence.Found
	for _, f := range fs {
		found.Level = compare.FaultsOfAlpha * cmp.Or(f.alpha, DefaultAlpha) / kinds
		t := &found.Faults
		switch {
		case f.Shares != nil:
			found.Shares = append(found.Shares, *f.Shares)
			continue
		case f.Unread:
			t = &found.Unread
		case f.Metric != "":
			t = &found.Outliers
		}
		t.Head, t.Base, t.OnlyHead, t.OnlyBase = t.Head+f.Head, t.Base+f.Base, t.OnlyHead+f.onlyHead, t.OnlyBase+f.onlyBase
	}
	return found
}

// inTotal reports whether something holds for all trials with a fault, or for all outliers.
func (fs Faults) inTotal(holds func(evidence.Count) bool) bool {
	found := fs.Found()
	return holds(found.Faults) || holds(found.Outliers)
}

// weight weighs all cases together. What is suspect in one case stays so, whatever base shows in the others.
func (fs Faults) weight() evidence.Weight {
	if !fs.InHead() {
		return evidence.Clear
	}
	return max(evidence.Suspect, fs.Found().Weight())
}

// BlameHead reports whether the evidence makes head guilty.
func (fs Faults) BlameHead() bool { return fs.weight() == evidence.Guilty }

// GuiltyShares returns the first shares that make head guilty, or nil.
func (fs Faults) GuiltyShares() *evidence.Shares {
	for _, f := range fs {
		if f.Shares != nil && f.Shares.Weight == evidence.Guilty {
			return f.Shares
		}
	}
	return nil
}

// LeaveNoFigures reports whether head is to blame, and only for trials that ended without figures to explain, or for
// shares, which no profile explains.
func (fs Faults) LeaveNoFigures() bool {
	hasFigures := func(c finding.Cause) bool { return c != finding.CauseNoStart && c != finding.CauseCrash }
	return fs.BlameHead() && !slices.ContainsFunc(fs, func(f Fault) bool {
		return f.Head > 0 && (f.Metric != "" || slices.ContainsFunc(f.Causes, hasFigures))
	})
}

// certain reports whether head is to blame, whatever base may still show.
func (fs Faults) certain() bool {
	return fs.GuiltyShares() != nil || fs.inTotal(func(t evidence.Count) bool { return t.Head >= certainFaults && t.Base == 0 })
}

// wanted returns the cases that need more pairs, given the outcome on the measured values and those that it has not decided.
// While one of those goes alone, the faulty cases wait: if it fails, base needs no chance to show their faults. Otherwise a
// higher share goes alone, because it needs many pairs whatever the other cases show.
func (fs Faults) wanted(o Outcome, undecided []string, alone bool) (cases []string) {
	headLeads := fs.inTotal(func(t evidence.Count) bool { return t.OnlyHead > t.OnlyBase })
	if o == Fail || fs.certain() || o == CannotJudge && !headLeads {
		return nil
	}
	if o == Continue {
		if alone {
			return undecided
		}
		cases = undecided
	}
	for _, f := range fs {
		if f.Head == 0 || f.chased {
			continue
		}
		if f.Shares != nil {
			return []string{f.Case}
		}
		if !slices.Contains(cases, f.Case) {
			cases = append(cases, f.Case)
		}
	}
	return cases
}

// overrule returns the final outcome and its reasons, given those on the measured values.
func (fs Faults) overrule(o Outcome, reasons []Reason) (Outcome, []Reason) {
	var first []Reason
	for _, f := range fs {
		if f.Head > 0 {
			first = append(first, f.reason(CodeFault))
			if f.Output != "" && len(first) == 1 {
				first = append(first, Reason{Code: CodeFault}.Saying("the server's last output: %s", outputLine(f.Output)))
			}
		}
	}
	switch final := evidence.Decide(fs.weight(), o); {
	case final == Fail && o != Fail:
		return Fail, first
	case final == Inconclusive && o == Pass:
		return Inconclusive, append(first,
			Reason{Code: CodeFault}.Saying("too few to blame %s, but no pass: the measured values are within their margins", HeadSide))
	}
	return o, append(first, reasons...)
}

// mended returns a note for each case in which only base has faults.
func (fs Faults) mended() (notes []Reason) {
	for _, f := range fs {
		if f.Head == 0 {
			notes = append(notes, f.reason(CodeMended))
		}
	}
	return notes
}

func (f *Fault) reason(code Code) Reason {
	about := Reason{Code: code, Case: f.Case, Metric: f.Metric}
	if f.Shares != nil {
		return about.Saying("%s", f.Shares)
	}
	if f.Metric != "" {
		return about.Saying("%s is over %d times worse than in any trial of %s: %d of %d trials of %s, %d of %s",
			f.Metric.Label(), outlierFactor, BaseSide, f.Head, f.Trials, HeadSide, f.Base, BaseSide)
	}
	var causes []string
	for _, cause := range f.Causes {
		causes = append(causes, string(cause))
	}
	return about.Saying("%s: %d of %d trials of %s, %d of %s; first: %s",
		strings.Join(causes, ", "), f.Head, f.Trials, HeadSide, f.Base, BaseSide, f.Reason)
}

// outputLine returns the part of a server's output that tells most, on one line: the start of a Go panic, or else the end.
func outputLine(output string) string {
	const maxLines, maxRunes = 4, 360
	lines := slices.DeleteFunc(strings.Split(output, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	from := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
	})
	if from < 0 {
		from = max(0, len(lines)-maxLines)
	}
	lines = lines[from:min(len(lines), from+maxLines)]
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%.*s", maxRunes/len(lines), strings.TrimSpace(line))
	}
	return strings.Join(lines, " | ")
}
