package suspect

import (
	"cmp"
	"maps"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/plan/grid"
	"felix/internal/plan/runsize"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// trials holds the records of an investigation as pairs.
type trials struct {
	main       runrecord.Metric
	byHead     map[string]series   // by the key of head
	ofCase     []*runrecord.Record // of the unchanged case under its own load
	undersized int
}

// series is the pairs of one comparison, in their order.
type series []*pairing.Pair

// trialsOf pairs each trial of a change with the trial of the unchanged case that has its number. In sessions without arms, several
// changes share that trial.
func trialsOf(g *grid.Grid, records []*runrecord.Record) *trials {
	planned, key := runrecord.CaseOfPlan(&g.Cells[0]), g.Cells[0].Key()
	t := &trials{main: planned.ComparedMetrics()[0], byHead: map[string]series{}}
	bases, heads := map[int]*runrecord.Record{}, map[int]map[string]*runrecord.Record{}
	for _, r := range records {
		if r.Trial == nil || r.Interrupted {
			continue
		}
		if r.Valid && onlyFilled(r) {
			t.undersized++
		}
		if arm := optional.OrZero(r.Arm); arm == pairing.Head || arm == "" && r.Case.Key != key {
			if heads[*r.Trial] == nil {
				heads[*r.Trial] = map[string]*runrecord.Record{}
			}
			heads[*r.Trial][r.Case.Key] = r
			continue
		}
		if bases[*r.Trial] = r; r.Case.Key == key {
			t.ofCase = append(t.ofCase, r)
		}
	}
	for _, number := range slices.Sorted(maps.Keys(bases)) {
		for key, head := range heads[number] {
			t.byHead[key] = append(t.byHead[key], &pairing.Pair{Index: number, Base: bases[number], Head: head})
		}
	}
	return t
}

// onlyFilled reports whether r has only measured how fast buffers fill. Sessions that have allowed that call it valid.
func onlyFilled(r *runrecord.Record) bool {
	grade := runsize.Grade(r.SizeGrade)
	return grade == runsize.GradeUndersized || grade == runsize.GradeBufferAbsorbed
}

func counts(r *runrecord.Record) bool { return pairing.IsValid(r) && !onlyFilled(r) }

// usable returns the pairs whose trials count, without those in slices if the slices have favoured a side.
func (s series) usable() series {
	valid := slices.DeleteFunc(slices.Clone(s), func(p *pairing.Pair) bool { return !counts(p.Base) || !counts(p.Head) })
	var evidence pairing.SliceEvidence
	for _, p := range valid {
		evidence.Add(p.Base, p.Head)
	}
	if evidence.Unfair(pairing.Base, pairing.Head) == "" {
		return valid
	}
	return slices.DeleteFunc(valid, func(p *pairing.Pair) bool { return p.Head.Slices != nil })
}

// obstacle returns why the last pairs have no figure, if they have used up the retries. A series that has had a figure gets more of
// them, since it is then the machine that spoils a few pairs in a row. Unfair slices cost none: ordinary pairs follow them.
func (s series) obstacle(retries int) (why string) {
	allowed, inARow := retries, 0
	for _, p := range s {
		spoilt := p.Head
		if counts(spoilt) {
			spoilt = p.Base
		}
		switch {
		case counts(spoilt):
			allowed, inARow = retries+stat.FewestTrials, 0
		case !spoilt.Has(finding.CodeUnfairSlices):
			if inARow++; inARow > allowed {
				why = cmp.Or(Obstacle(measured([]*runrecord.Record{spoilt})), spoilt.SizeGrade, "no result")
			}
		}
	}
	if inARow <= allowed {
		return ""
	}
	return why
}

// compare returns the sequential comparison of a metric. risk is that of a change which does not exist.
func (s series) compare(m runrecord.Metric, risk float64) compare.Cell {
	return sampleOf(pairing.Judged(s, m), m).At(compare.Level{Within: compare.RiskOfRulingOut, Risk: risk})
}

// asMeasured returns the comparison of a number of pairs that was fixed beforehand.
func (s series) asMeasured(m runrecord.Metric) compare.Cell {
	return sampleOf(pairing.Read(s, m.Value), m).ByItself()
}

func sampleOf(v pairing.Values, m runrecord.Metric) compare.Sample {
	s := v.Sample(compare.Pairs)
	s.Unit, s.HigherIsBetter = m.Unit(), m.HigherIsBetter()
	return s
}

func (s series) sides() (base, head []*runrecord.Record) {
	for _, p := range s {
		base, head = append(base, p.Base), append(head, p.Head)
	}
	return base, head
}
