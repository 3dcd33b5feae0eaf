package run

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
)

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
