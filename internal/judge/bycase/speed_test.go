package bycase_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

func restlessMachine() casetest.Machine {
	return casetest.Machine{Rand: rand.New(rand.NewPCG(1, 2)), Speed: 1, Varies: 0.12, Power: 2, Rest: 0.03}
}

func withoutSpeed(records []*runrecord.Record) (bare []*runrecord.Record) {
	for _, r := range records {
		r := new(*r)
		r.Speed, bare = nil, append(bare, r)
	}
	return bare
}

func TestMachineMakesNoTrialSlow(t *testing.T) {
	records := restlessMachine().Trials(20, 100, 256)
	c, bare := bycase.Group(records)[0], bycase.Group(withoutSpeed(records))[0]
	if bare.SlowModes.K == 0 || bare.Publishable || bycase.MachineSummary([]bycase.MeasuredCase{bare}) != "" {
		t.Fatalf("without a speed: %d slow trials and the marks %v, want some of both", bare.SlowModes.K, bare.Marks)
	}
	if c.SlowModes.K != 0 || !c.Publishable || !slices.Contains(c.Caveats, bycase.CaveatMachine) {
		t.Errorf("%d slow trials, marks %v, caveats %v, want only the caveat machine", c.SlowModes.K, c.Marks, c.Caveats)
	}
	if c.Main != bare.Main {
		t.Errorf("figure %+v, want the measured %+v", c.Main, bare.Main)
	}
	if text := bycase.MachineSummary([]bycase.MeasuredCase{c}); !strings.Contains(text, "explains differences of up to") {
		t.Errorf("summary %q does not say by how much", text)
	}
}

func TestSlowModeStandsOutFromTheMachine(t *testing.T) {
	const n, oneIn = 24, 4
	m := restlessMachine()
	var records []*runrecord.Record
	for i := range n {
		us := 100.0
		if i%oneIn == 0 {
			us *= 2
		}
		records = append(records, m.Trial(workload.Case{Payload: 256}, us))
	}
	wrong := func(c bycase.MeasuredCase) (count int) {
		for i := range c.Trials {
			if c.Trials[i].Slow != (i%oneIn == 0) {
				count++
			}
		}
		return count
	}
	c, bare := bycase.Group(records)[0], bycase.Group(withoutSpeed(records))[0]
	if wrong(c) != 0 || wrong(bare) == 0 || c.Publishable {
		t.Errorf("%d trials are marked wrongly, and %d without a speed, want 0 and some; marks %v", wrong(c), wrong(bare), c.Marks)
	}
}

// Four trials are too few for a slope of their own.
func TestSimilarCasesLendTheirSlope(t *testing.T) {
	m := restlessMachine()
	timed := m
	timed.Power = 0
	records := slices.Concat(m.Trials(4, 100, 64), timed.Trials(4, 1000, 128), m.Trials(5, 100, 256, 512, 1024, 2048))
	if alone := bycase.Group(records[:4])[0]; alone.Machine.Moved != 1 {
		t.Errorf("alone: the machine has moved the figures by %v, want no correction", alone.Machine.Moved)
	}
	list := bycase.Group(records)
	if got := list[0].Machine; got.Moved == 1 || got.Spread >= list[0].Main.Spread {
		t.Errorf("among similar cases: %+v, want less spread than the measured %v", got, list[0].Main.Spread)
	}
	if got := list[1].Machine; got.Moved != 1 || got.Spread != list[1].Main.Spread {
		t.Errorf("a case that a timer bounds: %+v, want no correction", got)
	}
}
