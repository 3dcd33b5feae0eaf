package gate

import (
	"fmt"
	"path/filepath"
	"slices"

	"felix/internal/record/store"
)

// check returns an error for a value that matrix does not write. Fields that older versions leave out may be empty.
func (x *Experiment) check() error {
	switch {
	case x.Kind != "" && !slices.Contains([]string{KindAB, KindAA, KindSweep, KindRank}, x.Kind):
		return fmt.Errorf("kind %q: want %s, %s, %s or %s", x.Kind, KindAB, KindAA, KindSweep, KindRank)
	case x.ByCapacity && (x.Kind != KindRank || len(x.Spec.Limits) != 1):
		return fmt.Errorf("by_capacity: want kind %s and one limit", KindRank)
	case (x.Kind == KindSweep) != (x.Range != nil):
		return fmt.Errorf("kind %q: want a range in a sweep, and only there", x.Kind)
	case x.Bench != "" && x.Bench != BenchOwn && x.Bench != BenchHead:
		return fmt.Errorf("bench %q: want %s or %s", x.Bench, BenchOwn, BenchHead)
	case x.Canary < 0:
		return fmt.Errorf("canary %v: want at least 0", x.Canary)
	}
	if err := x.Within.Check(); err != nil {
		return fmt.Errorf("within %v: %w", x.Within, err)
	}
	rules := x.Spec
	rules.Waivers = nil // the verdict checks them, because they may expire
	if _, err := rules.Resolve(); err != nil {
		return fmt.Errorf("spec: %w", err)
	}
	names := x.ArmNames()
	for i := range x.Arms {
		if slices.Contains(names[:i], names[i]) {
			return fmt.Errorf("two arms have the name %q", names[i])
		}
		if err := x.Arms[i].check(&x.Arms[0]); err != nil {
			return fmt.Errorf("arm %q: %w", names[i], err)
		}
	}
	if x.Range != nil {
		if err := x.Range.check(names); err != nil {
			return err
		}
	}
	if x.Plan == nil {
		return nil
	}
	if len(x.Spec.Looks) == 0 && x.Spec.MaxPairs == 0 {
		return fmt.Errorf("spec: looks %v: want at least one, or max_pairs", x.Spec.Looks)
	}
	return x.Plan.check()
}

func (a *Arm) check(first *Arm) error {
	if !filepath.IsLocal(a.Name) { // it is a part of file names
		return fmt.Errorf("name %q: want letters, digits, '-', '_' and '.'", a.Name)
	}
	if a.Grid == nil || first.Grid == nil {
		return nil
	}
	if len(a.Grid.Cells) != len(first.Grid.Cells) {
		return fmt.Errorf("%d cases, but %s has %d", len(a.Grid.Cells), first.Name, len(first.Grid.Cells))
	}
	for i := range a.Grid.Cells {
		if err := a.Grid.Cells[i].Check(); err != nil {
			return fmt.Errorf("case %d: %w", i+1, err)
		}
	}
	return nil
}

func (p *Plan) check() error {
	switch {
	case p.Pairs < 1 || p.Pairs > store.MaxTrials:
		return fmt.Errorf("pairs %d: want 1 to %d", p.Pairs, store.MaxTrials)
	case p.CooldownNs < 0:
		return fmt.Errorf("cooldown_ns %d: want at least 0", p.CooldownNs)
	case p.SentinelNs < 0:
		return fmt.Errorf("sentinel_ns %d: want at least 0", p.SentinelNs)
	}
	return nil
}
