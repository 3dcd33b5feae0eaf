package grid

import (
	"cmp"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
)

// label returns what is stored of a level: itself, unless it is the value of a variable and may be a secret.
func (s *gridSpec) label(factor, level string) string {
	name, isVariable := strings.CutPrefix(factor, workload.VariablePrefix)
	if !isVariable {
		return level
	}
	var all []string
	without := false // some case has no such variable
	for _, b := range s.blocks {
		inEach := false
		for _, f := range b.factors {
			before := len(all)
			for _, level := range f.levels {
				for _, effect := range s.levels.effectsOf(assignment{factor: f.name, level: level}) {
					if effect.factor == factor {
						all = append(all, effect.level)
					}
				}
			}
			inEach = inEach || len(all)-before == len(f.levels)
		}
		without = without || !inEach
	}
	for _, suspect := range optional.OrZero(s.investigation).suspects {
		for _, change := range suspect.changes {
			if change.factor == factor {
				all = append(all, change.level)
			}
		}
	}
	if without {
		all = append(all, "")
	}
	return cmp.Or(secret.Labels(name, all)[level], level)
}
