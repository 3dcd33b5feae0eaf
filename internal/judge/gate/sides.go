package gate

import (
	"path/filepath"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/small/phrase"
)

// Sides names base and head as the user has, or by their systems if these differ, or else by their targets. It returns the zero value
// if the experiment compares unnamed versions or settings of one server, or more than two arms.
func (x *Experiment) Sides() contrast.Sides {
	if titles := x.sidesBy(func(a *Arm) string { return a.Title }); titles.Named() {
		return titles
	}
	if systems := x.systems(); systems.Named() {
		return systems
	}
	return x.sidesBy((*Arm).targetName)
}

func (x *Experiment) systems() contrast.Sides { return x.sidesBy((*Arm).system) }

// sidesBy returns the names that nameOf gives to the two arms, if it tells them apart.
func (x *Experiment) sidesBy(nameOf func(*Arm) string) contrast.Sides {
	if x.Kind != KindAB || !slices.Equal(x.ArmNames(), []string{pairing.Base, pairing.Head}) {
		return contrast.Sides{}
	}
	base, head := nameOf(&x.Arms[0]), nameOf(&x.Arms[1])
	if base == "" || head == "" || base == head {
		return contrast.Sides{}
	}
	return contrast.Sides{Base: base, Head: head}
}

// system returns the system of all cases of the arm, or "" if there is not exactly one.
func (a *Arm) system() string {
	if a.Grid == nil {
		return ""
	}
	var systems []string
	for i := range a.Grid.Cells {
		systems = append(systems, a.Grid.Cells[i].Case.System.String())
	}
	if systems = phrase.Distinct(systems); len(systems) != 1 {
		return ""
	}
	return systems[0]
}

// targetName returns the name of the arm's target file, or else the address of its server, or "".
func (a *Arm) targetName() string {
	if a.Target != nil && a.Target.File != "" {
		return filepath.Base(a.Target.File)
	}
	return a.runsAt()
}
