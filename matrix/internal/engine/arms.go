package engine

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/casekey"
	"felix/internal/plan/crowded"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Arms are the sides of a comparison. All have the same number of cases, and cases are compared by index.
type Arms []*Arm

// Head returns the last arm, whose build is recorded in the session. With --bench head, its latencydemo measures all arms.
func (s Arms) Head() *Arm { return s[len(s)-1] }

func (s Arms) hasRepo() bool { return s.Head().Repo != "" }

// ManyArms reports whether each of three or more arms is compared with every other, instead of head with base.
func (s Arms) ManyArms() bool { return len(s) > 2 && !s[1].Aside }

// ArmFactors returns the sorted names of the settings in which the arms differ. For example, if a
// case has the key "payload=256 batch=1" in base and "payload=256 batch=8" in head, the result is
// ["batch"].
func (s Arms) ArmFactors() []string {
	var factors []string
	for i := range s[0].Grid.Cells {
		var keys []casekey.Key
		for _, a := range s {
			keys = append(keys, casekey.ParseKey(a.Grid.Cells[i].Key()))
		}
		factors = append(factors, casekey.Differing(keys...)...)
	}
	slices.Sort(factors)
	return slices.Compact(factors)
}

// CaseName returns the name of a case without the settings in which the arms differ, which would be true of one side only.
func (s Arms) CaseName(caseIndex int) string {
	name, differing := s[0].Grid.Cells[caseIndex].Name, s.ArmFactors()
	ofOneSide := func(word string) bool { return slices.Contains(differing, casekey.ParseTerm(word).Factor) }
	return cmp.Or(strings.Join(slices.DeleteFunc(strings.Fields(name), ofOneSide), " "), name)
}

// indexOfReportedCase returns the index of the case that reports call name, or -1. Such a name omits the
// settings in which the arms differ.
func (s Arms) indexOfReportedCase(name string) int {
	return slices.Index(s.ReportedNames(), name)
}

func (s Arms) ReportedNames() (names []string) {
	differing := s.ArmFactors()
	for _, c := range s[0].Cases() {
		names = append(names, pairing.CaseName(&runrecord.Record{Case: c}, differing...))
	}
	return names
}

func isScout(c workload.PlannedCase) bool { return c.IsShortScout() }
func isLong(c workload.PlannedCase) bool  { return c.Long }

// Scouts returns the scouts, which are the last of the cases.
func (s Arms) Scouts() (loads []verdict.ScoutLoad) {
	for i, name := range s.ReportedNames() {
		if !s[0].Grid.Cells[i].Scout {
			continue
		}
		load := verdict.ScoutLoad{Name: s.CaseName(i), Case: name, Proved: s[0].Grid.Cells[i].Proved}
		if c := &s[0].Grid.Cells[i]; c.Long {
			load.Lasts = c.Sizes.Duration
		}
		for _, a := range s {
			load.Keys = slices.Compact(append(load.Keys, a.Grid.Cells[i].Key()))
		}
		loads = append(loads, load)
	}
	return loads
}

// DropUnlikeCases leaves out the scouts, the long cases and the cost cases that are not the same for all arms, if other cases remain.
func (s Arms) DropUnlikeCases() error {
	if s.differIn(isLong) {
		if err := s.DropLong("which is not the same for all sides"); err != nil {
			return err
		}
	}
	if s.differIn(isScout) {
		if err := s.DropScouts("which are not the same for all sides"); err != nil {
			return err
		}
	}
	return s.dropUnlikeCostCases()
}

// differIn reports whether the arms have different cases of a kind.
func (s Arms) differIn(isOfKind func(workload.PlannedCase) bool) bool {
	casesOf := func(a *Arm) []workload.PlannedCase {
		return slices.DeleteFunc(slices.Clone(a.FullGrid.Cells), func(c workload.PlannedCase) bool { return !isOfKind(c) })
	}
	alike := func(a, b workload.PlannedCase) bool { return a.Why == b.Why && a.Case.System == b.Case.System }
	return slices.ContainsFunc(s, func(a *Arm) bool { return !slices.EqualFunc(casesOf(s[0]), casesOf(a), alike) })
}

// DropLong leaves out the long cases, unless there are no others.
func (s Arms) DropLong(why string) error {
	base := s[0].FullGrid
	if base.Cells[0].Long {
		return nil
	}
	if slices.ContainsFunc(base.Cells, isLong) {
		base.LeftOut = append(base.LeftOut, "the long case, "+why)
	}
	return s.ChangeCases(func(cases []workload.PlannedCase) []workload.PlannedCase { return slices.DeleteFunc(cases, isLong) })
}

// DropScouts leaves out the short scouts, unless there are no other cases.
func (s Arms) DropScouts(why string) error {
	base := s[0].FullGrid
	if base.Cells[0].Scout {
		return nil
	}
	if slices.ContainsFunc(base.Cells, isScout) {
		base.LeftOut = append(base.LeftOut, "the scouts, "+why)
	}
	return s.ChangeCases(func(cases []workload.PlannedCase) []workload.PlannedCase { return slices.DeleteFunc(cases, isScout) })
}

// LengthenScouts fits the saturating scouts to a running server, which may have to do without slices. In one short trial, its
// buffers would then take up so much of the messages that it seems to fall behind.
func LengthenScouts(cases []workload.PlannedCase) []workload.PlannedCase {
	const shortest = 2 * time.Second
	for i := range cases {
		if c := &cases[i]; c.Scout && c.Case.Load == workload.LoadSaturate && c.Sizes.Duration > 0 {
			c.Sizes.Duration = max(c.Sizes.Duration, shortest)
		}
	}
	return cases
}

func (s Arms) dropCase(caseIndex int) error {
	return s.ChangeCases(func(cases []workload.PlannedCase) []workload.PlannedCase {
		return slices.Delete(cases, caseIndex, caseIndex+1)
	})
}

// costKeys returns the keys of the cost cases of all arms.
func (s Arms) costKeys() (keys []string) {
	for _, a := range s {
		for i := range a.Grid.Cells {
			if c := &a.Grid.Cells[i]; c.Cost {
				keys = append(keys, c.Key())
			}
		}
	}
	return keys
}

// dropUnlikeCostCases leaves out the cost cases if the arms have different ones, as when only one of their systems stores.
func (s Arms) dropUnlikeCostCases() error {
	ordinary := func(c workload.PlannedCase) bool { return !c.Cost }
	costCases := func(a *Arm) []workload.PlannedCase {
		return slices.DeleteFunc(slices.Clone(a.FullGrid.Cells), ordinary)
	}
	alike := func(a, b workload.PlannedCase) bool {
		return a.Case.System == b.Case.System || slices.Equal(crowded.IngredientsOf(&a.Case), crowded.IngredientsOf(&b.Case))
	}
	unlikeBase := func(a *Arm) bool { return !slices.EqualFunc(costCases(s[0]), costCases(a), alike) }
	if !slices.ContainsFunc(s, unlikeBase) || !slices.ContainsFunc(s[0].Grid.Cells, ordinary) {
		return nil
	}
	return s.dropCostCases("which are not the same for all sides")
}

func (s Arms) dropCostCases(why string) error {
	base := s[0].FullGrid
	base.LeftOut = append(base.LeftOut, "the crowded cases, "+why)
	return s.ChangeCases(func(cases []workload.PlannedCase) []workload.PlannedCase {
		return slices.DeleteFunc(cases, func(c workload.PlannedCase) bool { return c.Cost })
	})
}

func (s Arms) reduce(caseIndex int, r reduction) error {
	return s.ChangeCases(func(cases []workload.PlannedCase) []workload.PlannedCase {
		cases[caseIndex] = r.of(cases[caseIndex])
		return cases
	})
}

// ChangeCases gives each arm what change makes of a copy of its cases.
func (s Arms) ChangeCases(change func([]workload.PlannedCase) []workload.PlannedCase) error {
	return s.Each(func(a *Arm) error { return a.setCases(change(slices.Clone(a.FullGrid.Cells))) })
}

// Check rejects arms with different numbers of cases, and identical arms unless they are alike on purpose.
func (s Arms) Check(alike bool) error {
	base := s[0]
	for _, a := range s[1:] {
		if len(a.Grid.Cells) != len(base.Grid.Cells) {
			return cli.Usagef("set only factors that the gate's grids do not vary, or choose one level with --only",
				"%s has %d cases, but %s has %d: a setting of one replaces a factor that the grid varies",
				base.Name, len(base.Grid.Cells), a.Name, len(a.Grid.Cells))
		}
	}
	differ := slices.ContainsFunc(s[1:], func(a *Arm) bool { return !a.sameAs(base) })
	if differ || alike {
		return nil
	}
	if s.ManyArms() {
		return cli.Usagef("give the arms different settings, as --arm NAME:k=v",
			"all arms are the same: %s", base.Text())
	}
	return cli.Usagef("use matrix aa to measure a build against itself",
		"base and head are the same: %s", base.Text())
}

// Each calls f for one arm after the other, up to the first error.
func (s Arms) Each(f func(*Arm) error) error {
	for _, a := range s {
		if err := f(a); err != nil {
			return err
		}
	}
	return nil
}

// OfSession returns the arms in the form in which a session runs them.
func (s Arms) OfSession() (arms []*session.Arm) {
	for _, a := range s {
		arms = append(arms, &a.Arm)
	}
	return arms
}

// Without returns the arms other than a.
func (s Arms) Without(a *Arm) Arms {
	return slices.DeleteFunc(slices.Clone(s), func(other *Arm) bool { return other == a })
}

// Cells returns the cases of all arms that have not been dropped.
func (s Arms) Cells() (cells []workload.PlannedCase) {
	for _, a := range s {
		if a.Dropped == "" && a.FullGrid != nil {
			cells = append(cells, a.FullGrid.Cells...)
		}
	}
	return cells
}
