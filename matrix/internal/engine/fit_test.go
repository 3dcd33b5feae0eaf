package engine

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/crowded"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/presets"
)

func TestFindReduction(t *testing.T) {
	crowdedCase := workload.PlannedCase{Case: workload.Case{System: workload.SystemNATS, Rate: 4000, IdleConns: 1000, Subjects: 4000, Churn: 100}}
	for _, tt := range []struct {
		name           string
		broken, behind func(c *workload.Case) bool
		want           string // "" if the case does not fit
	}{
		{name: "no wildcards", broken: func(c *workload.Case) bool { return c.Subjects > 0 }, want: "without many subjects"},
		{name: "few connections", broken: func(c *workload.Case) bool { return c.IdleConns > 0 }, want: "without idle connections"},
		{name: "not both", broken: func(c *workload.Case) bool { return c.IdleConns > 0 && c.Churn > 0 }, want: "without churn"},
		{name: "slow", behind: func(c *workload.Case) bool { return c.Rate > 1500 }, want: "at 1/4 of its rate"},
		{
			name: "no wildcards, and slow to connect", want: "without many subjects and at 1/2 of its rate",
			broken: func(c *workload.Case) bool { return c.Subjects > 0 }, behind: func(c *workload.Case) bool { return c.Churn > 50 },
		},
		{
			name: "no wildcards, and too slow for any churn", want: "without many subjects and without churn",
			broken: func(c *workload.Case) bool { return c.Subjects > 0 }, behind: func(c *workload.Case) bool { return c.Churn > 0 },
		},
		{
			name: "no wildcards, and slow", want: "without many subjects and at 1/4 of its rate",
			broken: func(c *workload.Case) bool { return c.Subjects > 0 }, behind: func(c *workload.Case) bool { return c.Rate > 1500 },
		},
		{name: "far too slow", behind: func(*workload.Case) bool { return true }},
		{name: "broken", broken: func(*workload.Case) bool { return true }},
		{name: "no crowd at all", broken: func(c *workload.Case) bool { return len(crowded.IngredientsOf(c)) > 0 }},
	} {
		try := func(r reduction) (obstacle, error) {
			c := r.of(crowdedCase).Case
			if broken := tt.broken != nil && tt.broken(&c); broken || tt.behind != nil && tt.behind(&c) {
				return obstacle{why: tt.name, behind: !broken}, nil
			}
			return obstacle{}, nil
		}
		first, _ := try(reduction{})
		r, fits, err := findReduction(&crowdedCase.Case, first, try)
		if err != nil || fits != (tt.want != "") || fits && r.String() != tt.want {
			t.Errorf("%s: %q, fits %v, %v; want %q", tt.name, r, fits, err, tt.want)
		}
		reduced := r.of(crowdedCase)
		leadsThere := func(other reduction) bool { return new(other.of(crowdedCase)).Key() == reduced.Key() }
		if !slices.ContainsFunc(allReductions(&crowdedCase.Case), leadsThere) {
			t.Errorf("%s: a bisection would not find the case %s", tt.name, reduced.Key())
		}
	}
}

func TestFitStreams(t *testing.T) {
	scouts, err := presets.Grid("ci-scouts")
	if err != nil {
		t.Fatal(err)
	}
	newArms := func() Arms { return Arms{{Arm: session.Arm{Grid: scouts}, FullGrid: scouts}} }
	parallel := slices.IndexFunc(scouts.Cells, func(c workload.PlannedCase) bool { return c.Parallel })
	scouts.Cells[parallel].Scout = true
	for mostStreams, want := range map[int][]string{0: nil, 1: {"scout=several-cpus runs with one stream: refused"}, 8: nil} {
		var d Draft
		d.Arms = newArms()
		err := d.fitStreams(func(i int, r reduction) (obstacle, error) {
			c, err := r.of(scouts.Cells[i]).Case.Resolve()
			if c.Streams > mostStreams {
				return obstacle{why: "refused"}, err
			}
			return obstacle{}, err
		})
		fitted := d.Arms[0].Grid.Cells[parallel]
		if diff := cmp.Diff(want, d.Fitted); diff != "" || err != nil || (fitted.Case.Streams == 1) != (want != nil) {
			t.Errorf("at most %d streams: %s, %v (-want +got):\n%s", mostStreams, fitted.Key(), err, diff)
		}
		if later := newArms(); later.fitAs(fitted.Key()) != nil || later[0].Grid.Cells[parallel].Key() != fitted.Key() {
			t.Errorf("a bisection would not find the case %s", fitted.Key())
		}
	}
}
