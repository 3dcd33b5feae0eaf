package workload

import (
	"maps"
	"slices"

	"felix/internal/plan/advice"
)

// given returns the fewest levels that make the resolved case c.
func (c *PlannedCase) given() advice.Change {
	var given advice.Change
	minimal := c.Case.withoutDerived()
	for i := range Factors {
		if f := &Factors[i]; f.args(&minimal) != nil {
			given = append(given, advice.Edit{Factor: f.Name, Level: f.Level(&minimal)})
		}
	}
	for _, s := range Sections {
		settings := *s.SettingsOf(&minimal)
		for _, key := range slices.Sorted(maps.Keys(settings)) {
			given = append(given, advice.Edit{Factor: s.Name + "." + key, Level: settings[key]})
		}
	}
	for _, option := range c.Sizes.options() {
		if level := option.field.text(); level != "" {
			given = append(given, advice.Edit{Factor: option.key, Level: level})
		}
	}
	return given
}

// Gives reports whether the command of the resolved case c sets a factor or one of SizeKeys.
func (c *PlannedCase) Gives(factor string) bool {
	mayBeInflight := factor == "inflight" && c.Case.WaitsForAcksOnly() // --inflight 1 makes the same case as --load closed
	return mayBeInflight || c.given().Touches(factor)
}

// Changed returns the resolved case c with a change. What had followed from a changed factor is derived again.
func (c *PlannedCase) Changed(change advice.Change) (PlannedCase, error) {
	kept := slices.DeleteFunc(c.given(), func(e advice.Edit) bool { return change.Touches(e.Factor) })
	edits := slices.DeleteFunc(slices.Concat(kept, change), func(e advice.Edit) bool { return e.Level == "" })
	next := *c
	next.Case, next.Sizes = NewCase(), Sizes{}
	for _, e := range edits {
		var err error
		switch {
		case e.Factor == "payload_file" && !change.Touches(e.Factor): // the file may be on another machine
			next.Case.PayloadFile = c.Case.PayloadFile
		case slices.Contains(SizeKeys, e.Factor):
			err = next.Sizes.Set(e.Factor, e.Level)
		default:
			err = next.Set(e.Factor, e.Level)
		}
		if err != nil {
			return next, FactorErrorf(e.Factor, "%s: %w", e.Level, err)
		}
	}
	var err error
	next.Case, err = next.Case.ResolveGiven(func(factor string) bool { return edits.Touches(factor) })
	return next, err
}

// Accepts reports whether a change turns the resolved case c into another valid one.
func (c *PlannedCase) Accepts(change advice.Change) bool {
	next, err := c.Changed(change)
	return err == nil && next.takesItsLength() && !slices.Equal(next.given(), c.given())
}

// takesItsLength reports whether the kind of the resolved case c allows its total and its duration.
func (c *PlannedCase) takesItsLength() bool {
	takes := func(use Use) bool { return c.Case.Burst == 0 && Refuses(&c.Case, use) == nil }
	return (c.Sizes.Total == 0 || takes(UseTotal)) && (c.Sizes.Duration == 0 || takes(UseDuration))
}
