package run

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/matrix/internal/cmd"
)

func TestBudgetDropsTrialsEvenly(t *testing.T) {
	g := &grid.Grid{Name: "test", Trials: 5}
	for i := range 4 {
		c, err := workload.Case{Payload: 64 + i}.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		g.Cells = append(g.Cells, workload.PlannedCase{Name: c.Key(), Case: c})
	}
	planOf := func(budget time.Duration) *plan {
		order := cmd.OrderRandom
		return newPlan(newRunner(&cmd.Console{}, optionsOf(t, "--cooldown=1s", "--budget="+budget.String()), &store.Session{Trials: &g.Trials, Order: &order}, g))
	}
	one := planOf(0).duration() / 5
	for _, tt := range []struct {
		budget  time.Duration
		trials  int
		dropped int
	}{
		{0, 5, 0}, {5*one + time.Second, 5, 0}, {5*one - time.Second, 4, 1}, {2*one + one/2, 2, 3}, {one / 2, 1, 4}, {1, 1, 4},
	} {
		p := planOf(tt.budget)
		if p.dropped != tt.dropped || len(p.slots()) != 4*tt.trials {
			t.Errorf("budget %v: %d blocks dropped, %d slots left; want %d and %d", tt.budget, p.dropped, len(p.slots()), tt.dropped, 4*tt.trials)
		}
		for _, b := range p.blocks {
			if len(b) != 4 {
				t.Errorf("budget %v: a block has %d cells", tt.budget, len(b))
			}
		}
	}
}

func optionsOf(t *testing.T, args ...string) *runOptions {
	t.Helper()
	o := &runOptions{}
	if o.Flags = newRunFlags(o); o.Flags.Parse(args) != nil {
		t.Fatalf("cannot parse %q", args)
	}
	return o
}

func TestCooldownIsForWhatOutlivesATrial(t *testing.T) {
	const usual = 500 * time.Millisecond
	for name, tt := range map[string]struct {
		c       workload.Case
		session store.Session
		args    []string
		want    time.Duration
	}{
		"a fresh broker":         {},
		"the user's pause":       {args: []string{"--cooldown=500ms"}, want: usual},
		"a running server":       {c: workload.Case{Topology: workload.TopologyExternal}, want: usual},
		"several machines":       {c: workload.Case{Topology: workload.TopologyCluster}, want: usual},
		"a server that is kept":  {session: store.Session{KeepServer: 2}, want: usual},
		"the user's pause of 0s": {session: store.Session{KeepServer: 2}, args: []string{"--cooldown=0"}},
	} {
		g := &grid.Grid{Cells: []workload.PlannedCase{{}, {Case: tt.c}}}
		if diff := cmp.Diff(tt.want, cooldown(optionsOf(t, tt.args...), &tt.session, g)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
