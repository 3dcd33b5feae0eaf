package workload

import (
	"slices"
	"strings"
)

// assignment sets one benchmark parameter, the factor, to one value, the level.
type assignment struct {
	factor string
	level  string
	where  string // position for error messages
}

// String returns, for example, "payload=256".
func (a assignment) String() string { return a.factor + "=" + a.level }

// combination chooses one level for each factor of a block. It describes one benchmark case.
type combination []assignment

// String returns, for example, "payload=256 batch=64".
func (c combination) String() string {
	var words []string
	for _, a := range c {
		words = append(words, a.String())
	}
	return strings.Join(words, " ")
}

func (c combination) levelsByFactor() map[string]string {
	levels := map[string]string{}
	for _, a := range c {
		levels[a.factor] = a.level
	}
	return levels
}

// combinations returns all combinations of the block's levels. The last factor varies fastest, so
// {payload: [256, 4096], batch: [1, 64]} gives:
//
//	payload=256 batch=1
//	payload=256 batch=64
//	payload=4096 batch=1
//	payload=4096 batch=64
func (b *blockSpec) combinations() []combination {
	all := []combination{nil} // one empty combination, which each factor extends
	for _, f := range b.factors {
		var extended []combination
		for _, prefix := range all {
			for _, level := range f.levels {
				choice := assignment{factor: f.name, level: level, where: f.where}
				extended = append(extended, append(slices.Clone(prefix), choice))
			}
		}
		all = extended
	}
	return all
}
