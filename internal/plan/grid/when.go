package grid

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"felix/internal/plan/workload"
)

// abilities are what the key `when` of a block can ask of a system.
var abilities = map[string]func(workload.System) bool{
	"felix":      func(s workload.System) bool { return s == workload.SystemFelix },
	"subjects":   func(s workload.System) bool { return s.Traits().Subjects },
	"stores":     func(s workload.System) bool { return s.Traits().Stores },
	"groups":     func(s workload.System) bool { return s.Traits().Groups },
	"backlog":    func(s workload.System) bool { return s.Traits().Stores || s.Traits().Sessions },
	limitAbility: func(s workload.System) bool { return s.Traits().StoreLimit != "" },
}

// limitAbility also gives the cases of a block that demands it the system's Traits.StoreLimit.
const limitAbility = "limit"

var errOtherSystem = errors.New("the block is for another system")

// condition holds the abilities that the system of a block must have, as true, or must lack.
type condition map[string]bool

func (d document) parseCondition(when entry) (condition, error) {
	entries, err := d.mapping(when.value, when.key, slices.Sorted(maps.Keys(abilities)))
	if err != nil {
		return nil, err
	}
	c := condition{}
	for _, e := range entries {
		if c[e.key], err = d.parseBool(e); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// adapt reports whether the system meets the condition. If so, it gives the case what the condition implies.
func (when condition) adapt(c *workload.Case, system workload.System, namedStream bool) bool {
	for ability, wanted := range when {
		if has := abilities[ability](system) && (ability != limitAbility || !namedStream); has != wanted {
			return false
		}
	}
	if name, value, _ := strings.Cut(system.Traits().StoreLimit, "="); when[limitAbility] && c.SystemSet[name] == "" {
		set := map[string]string{name: value}
		maps.Copy(set, c.SystemSet)
		c.SystemSet = set
	}
	return true
}
