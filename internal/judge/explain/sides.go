package explain

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
)

// Named returns a copy of case number i in which the arms go by x.Sides.
func (x *Explanation) Named(i int) *Case {
	c := x.Cases[i]
	c.Base, c.Head = x.Sides.Arm(c.Base), x.Sides.Arm(c.Head)
	c.Unvaried = c.Unvaried.Named(c.Base, c.Head)
	if c.Unequal != "" && x.Sides.Named() {
		c.Unequal = c.Trials.unequalPromises(c.Base, c.Head)
	}
	return &c
}

// TellingDifferences returns the differences of the setups. Between two systems, it leaves out the settings that only one has.
func (c *Case) TellingDifferences() []Difference {
	if !c.SystemsDiffer() {
		return c.SetupDifferences
	}
	return slices.DeleteFunc(slices.Clone(c.SetupDifferences), func(d Difference) bool {
		return d.Kind == settingFact && (d.Base == "" || d.Head == "")
	})
}

// SystemsDiffer reports whether the sides are two systems, and not two versions or settings of one.
func (c *Case) SystemsDiffer() bool {
	return slices.ContainsFunc(c.SetupDifferences, func(d Difference) bool { return d.isSystem() })
}

func (d *Difference) isSystem() bool { return d.Kind == caseFact && d.Name == "system" }

// String gives the values of both sides.
func (d *Difference) String() string {
	absent := "unknown"
	switch {
	case d.isSystem():
		absent = workload.SystemFelix.String()
	case d.Kind == caseFact, d.Kind == settingFact && !d.ofSocket:
		absent = bycase.DefaultLevel // the key of a case omits the parameters that have their default value
	}
	return fmt.Sprintf("%s %s: %s -> %s", d.Kind, d.Name, cmp.Or(d.Base, absent), cmp.Or(d.Head, absent))
}
