package thin_test

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/thin"
	_ "felix/internal/testkit/hermetic"
)

func TestListsStayBoundedAndKeepTheRare(t *testing.T) {
	type period struct {
		ns, rare int64
		work     float64
	}
	rules := thin.Rules[period]{
		Ns:      func(p *period) int64 { return p.ns },
		Join:    func(a, b period) period { return period{a.ns + b.ns, a.rare + b.rare, a.work + b.work} },
		Figures: []func(*period) float64{func(p *period) float64 { return p.work / float64(p.ns) }},
	}
	const n, ns = 80_000, 100
	random := rand.New(rand.NewPCG(1, 2))
	for name, tt := range map[string]struct {
		usual     func(i int) float64
		rareEvery int
		most      int
	}{
		"an even load":      {func(int) float64 { return 0.1 }, 1001, thin.Usual},
		"waves":             {func(i int) float64 { return float64(i % 40 / 30) }, 1001, thin.Usual * 5 / 4},
		"a step":            {func(i int) float64 { return float64(2 * i / n) }, 1001, thin.Usual},
		"ten thousand rare": {func(int) float64 { return 0.1 }, 8, thin.Most},
		"wild noise":        {func(int) float64 { return 3 * random.Float64() }, 1001, thin.Most},
	} {
		var list []period
		type counts struct{ Ns, RareAlone int64 }
		var want, got counts
		for i := range n {
			p := period{ns: ns, work: ns * (tt.usual(i) + random.Float64()/20)}
			if i%tt.rareEvery == 7 {
				p.rare, p.work = 1, 5*ns
			}
			want = counts{want.Ns + ns, want.RareAlone + p.rare}
			if list = rules.Append(list, p, thin.Full); cap(list) > tt.most {
				t.Fatalf("%s: room for %d periods, want at most %d", name, cap(list), tt.most)
			}
		}
		for _, p := range list {
			if got.Ns += p.ns; p.ns == ns {
				got.RareAlone += p.rare
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
