package grid

import (
	"slices"
	"strings"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
)

// Level is what a flag of the case says.
type Level struct {
	Factor string // as a grid spells it, or one of workload.SizeKeys
	Text   string // "" for the default
}

// Single returns a grid that has no file. After Choose it has one case: the default case, as the Choice changes it. An error
// of that case comes without a position.
func Single(name string) *Grid {
	return &Grid{Name: name, Trials: DefaultTrials, spec: &gridSpec{blocks: []blockSpec{{}}}}
}

func (s *gridSpec) isSingle() bool { return s.file == "" }

// Spelling says where the user makes a change: among the flags if one of them is concerned, or if there is no file.
func (g *Grid) Spelling(change advice.Change) advice.Spelling {
	if g.spec == nil || g.spec.isSingle() || slices.ContainsFunc(g.spec.flags, func(l Level) bool { return change.Touches(l.Factor) }) {
		return advice.AsFlags
	}
	return advice.AsGrid
}

// withFlags returns a copy of the spec with the flags, and without the factors that they replace.
func (s *gridSpec) withFlags(flags []Level) *gridSpec {
	next := *s
	next.flags = slices.Concat(s.flags, flags)
	next.blocks = slices.Clone(s.blocks)
	added := gridSpec{flags: flags}
	for i, block := range s.blocks {
		next.blocks[i].factors = slices.DeleteFunc(slices.Clone(block.factors), func(f factorSpec) bool { return added.flagsReplace(f.name) })
	}
	return &next
}

// flagsReplace reports whether a flag takes the place of the factor. --payload also replaces the factors that would override it.
func (s *gridSpec) flagsReplace(factor string) bool {
	givesSize := factor == "payload_mix" || factor == "payload_file"
	return slices.ContainsFunc(s.flags, func(l Level) bool { return l.Factor == factor || l.Factor == "payload" && givesSize })
}

// applyFlags sets the levels of the flags in case. A size does not become part of its key, because it is the same in all cases.
func (s *gridSpec) applyFlags(planned *workload.PlannedCase) (origins, error) {
	setBy := origins{}
	for _, l := range s.flags {
		flag := "--" + strings.ReplaceAll(l.Factor, "_", "-")
		set := planned.Set
		if slices.Contains(workload.SizeKeys, l.Factor) {
			set = planned.Sizes.Set
		} else {
			setBy[l.Factor] = assignment{factor: l.Factor, level: l.Text, where: flag, ofFlag: true}
		}
		if l.Text == "" {
			continue
		}
		if err := set(l.Factor, l.Text); err != nil {
			return nil, errorIn(flag, "", "%v", err)
		}
	}
	return setBy, nil
}
