package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// examinedCase is a case with its usable measurements separated from the rest. A pair is dropped
// unless both trials are valid.
type examinedCase struct {
	paired     *pairing.PairedCase
	gated      []runrecord.Metric // the metrics that the gate judges
	pairs      []*pairing.Pair    // all examined pairs
	validPairs []*pairing.Pair    // the pairs that were not dropped
	drops      CaseDrops          // why the other pairs were dropped
	invalid    pairing.Losses
	isScout    bool // it is one of Spec.Scouts
	scouted    bool // and need not be proved
	isLong     bool // and takes minutes

	withoutFiles bool // see Spec.WithoutFiles

	// What a judge has found.
	open     bool     // something in it has neither passed nor failed
	lingers  bool     // it needs no more pairs to pass, but gets some if there is time
	flaws    []Reason // keep it from passing, whatever its metrics show
	hopeless bool     // more pairs will not mend them
}

// mainMetric returns the primary metric of the case, such as p50 for a latency case.
func (e *examinedCase) mainMetric() runrecord.Metric { return e.paired.Case.ComparedMetrics()[0] }

// examine checks the pairs of a case, not counting the warm-up pair.
func (s *Spec) examine(c *pairing.PairedCase) examinedCase {
	e := examinedCase{paired: c, pairs: c.Complete(), gated: s.gatedIn(c), isScout: s.isScout(c.Case.Key), scouted: s.OnlyScouts(&c.Case)}
	e.isLong, e.withoutFiles = s.isLong(c.Case.Key), s.WithoutFiles
	e.drops = CaseDrops{Case: c.Name, Pairs: len(e.pairs)}
	var invalidInHead stat.Blocks
	for _, p := range e.pairs {
		if p.Head != nil && p.Head.Outcome() == runrecord.Invalid && !invalidInHead.Add(p.Head.ServerID) {
			e.drops.Head.SameServer++
		}
		e.drops.Base.countIfInvalid(p.Base)
		e.drops.Head.countIfInvalid(p.Head)
		if kept := e.invalid.Count(pairing.IsValid(p.Base), pairing.IsValid(p.Head)); kept {
			e.validPairs = append(e.validPairs, p)
		}
	}
	e.drops.Dropped = e.invalid.Lost
	return e
}

// hasStints reports whether some valid pairs share a server process.
func (e *examinedCase) hasStints() bool {
	var blocks stat.Blocks
	return slices.ContainsFunc(e.validPairs, func(p *pairing.Pair) bool { return !blocks.Add(p.Base.ServerID, p.Head.ServerID) })
}

// weigh says whether the losses keep a case from passing, and whether more pairs will not mend that. New pairs replace lost ones,
// so Spec.MaxDropped matters only if none is left, or if one side loses that many more than the other. The rest may then be the
// trials in which that side was lucky.
func (s *Spec) weigh(e *examinedCase, l pairing.Losses) (flaw, hopeless bool) {
	fewer, more := l.Lost-max(l.InBase, l.InHead), l.Lost-min(l.InBase, l.InHead) // the pairs that one side alone has lost
	noneLeft, oneSided := l.Lost == l.Offered, s.exceedsMaxDropped(more-fewer, l.Offered)
	hopeless = s.isExhausted(e) || noneLeft && s.hasWaitedFor(e) || oneSided && stat.BinomialCDF(fewer, fewer+more, 0.5) <= compare.RiskOfOneSidedDrops
	return oneSided || noneLeft && s.exceedsMaxDropped(l.Lost, l.Offered), hopeless
}

// addDropFlaw weighs the dropped pairs of a case, once e.open says what the others have shown.
func (j *judge) addDropFlaw(e *examinedCase) {
	if e.scouted && !e.open && len(e.validPairs) > 0 { // of so few pairs, a single one would be too many
		return
	}
	s := j.spec
	flaw, hopeless := s.weigh(e, e.invalid)
	irreplaceable := e.open && s.isExhausted(e) && s.exceedsMaxDropped(e.invalid.Lost, len(e.pairs))
	if flaw || irreplaceable {
		e.flaws, e.hopeless = append(e.flaws, s.tooManyDropped(e)), e.hopeless || hopeless
	}
}

// tooManyDropped says how many pairs of a case were dropped, and why.
func (s *Spec) tooManyDropped(e *examinedCase) Reason {
	d := &e.drops
	format, args := "%d of %d pairs dropped, more than %s", []any{d.Dropped, d.Pairs, percent(s.MaxDropped)}
	if why := d.Base.String(); why != "" {
		format, args = format+"; %s: %s", append(args, BaseSide, why)
	}
	if why := d.Head.String(); why != "" {
		format, args = format+"; %s: %s", append(args, HeadSide, why)
	}
	if hint := e.commonestHint(); hint != "" {
		format, args = format+"; hint: %s", append(args, hint)
	}
	return Reason{Code: CodeDropped, Case: d.Case}.Saying(format, args...)
}

// commonestHint says what to do about most of the trials that were dropped through no fault of the server, or returns "".
func (e *examinedCase) commonestHint() string {
	trials := map[string]int{}
	for _, p := range e.pairs {
		for _, r := range []*runrecord.Record{p.Base, p.Head} {
			if r != nil && !pairing.IsValid(r) && !r.HasFault() {
				trials[r.MainFinding().Hint]++
			}
		}
	}
	return cmp.Or(phrase.MostFrequentFirst(trials)...)
}

// exceedsMaxDropped reports whether dropped/total is above s.MaxDropped.
func (s *Spec) exceedsMaxDropped(dropped, total int) bool {
	const tolerance = 1e-9 // absorbs rounding errors
	return float64(dropped) > s.MaxDropped*float64(total)+tolerance
}

// CaseDrops counts the pairs that were dropped from one case, and says why.
type CaseDrops struct {
	Case    string   `json:"cell"`
	Pairs   int      `json:"pairs"`   // pairs examined
	Dropped int      `json:"dropped"` // pairs dropped
	Base    ArmDrops `json:"base"`    // the causes in base
	Head    ArmDrops `json:"head"`    // the causes in head
}

// ArmDrops counts the trials of one arm that are not valid measurements.
type ArmDrops struct {
	Invalid     int            `json:"invalid"`     // ended normally but failed a check
	Failed      int            `json:"failed"`      // left no result: crashed, killed or timed out
	Interrupted int            `json:"interrupted"` // stopped from outside, for example by Ctrl-C
	Missing     int            `json:"missing"`     // never ran, or left no record
	Reasons     map[string]int `json:"reasons"`     // number of trials by reason; see runrecord.Record.ReasonKinds

	// SameServer counts those of head's Invalid whose server process has had an invalid trial before.
	SameServer int `json:"same_server,omitempty"`
}

// countIfInvalid adds r to the matching counter, unless r is a valid measurement.
func (a *ArmDrops) countIfInvalid(r *runrecord.Record) {
	if r == nil {
		a.Missing++
		return
	}
	switch r.Outcome() {
	case runrecord.Interrupted:
		a.Interrupted++
	case runrecord.Failed:
		a.Failed++
		a.countReasons(r)
	case runrecord.Invalid:
		a.Invalid++
		a.countReasons(r)
	}
}

func (a *ArmDrops) countReasons(r *runrecord.Record) {
	if a.Reasons == nil {
		a.Reasons = map[string]int{}
	}
	for _, reason := range r.ReasonKinds() {
		a.Reasons[reason]++
	}
}

// String lists the reasons, the most frequent first: "unaccounted x5, shortfall x2".
func (a *ArmDrops) String() string {
	var out []string
	for _, reason := range phrase.MostFrequentFirst(a.Reasons) {
		out = append(out, fmt.Sprintf("%s x%d", reason, a.Reasons[reason]))
	}
	if a.Interrupted > 0 {
		out = append(out, fmt.Sprintf("interrupted x%d", a.Interrupted))
	}
	if a.Missing > 0 {
		out = append(out, fmt.Sprintf("no record x%d", a.Missing))
	}
	return strings.Join(out, ", ")
}
