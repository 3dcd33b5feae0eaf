//go:build unix && !race

package planted_test

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/explain"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

var (
	chosenBars = flag.String("bars", "", "regular expression: try the gate on these plants (default: none)")
	tries      = flag.Int("tries", 0, "tries of each plant (default: as many as its bar has)")
	onlyBuild  = flag.Bool("build", false, "only build what -bars needs; the machine may be busy")
	givenSize  = flag.Float64("size", 0, "size of the plant, as an earlier run has printed it (default: measure it)")
	gateFlags  = flag.String("gate-flags", "", "more flags of matrix ab, which then is not the default gate")
	workDir    = flag.String("keep", "../../.bin/planted", "directory that keeps the builds and the sessions of -bars")
)

// bar is a commit, and what the default gate must say about it.
type bar struct {
	name   string
	broker *smallBroker // nil for Felix

	// The plant: its variable, and the effect that it shall have on the case with one subscriber.
	variable string
	effect   *effect
	ratio    float64 // head/base

	want        verdict.Outcome
	function    string        // the first that the explanation must name; "" if any will do
	within      time.Duration // 0 if any time will do
	tries, need int           // need of so many tries must end like that
	neighbour   bool          // the last try runs beside a program that uses a fifth of one CPU
}

// effect is what a plant changes.
type effect struct {
	name, grid string
	metric     runrecord.Metric
	// The load and the payload tell the grid's case from the scouts and the other cases with one subscriber.
	load    workload.Load
	payload int
	// guess returns the size with which to begin, from a value of base and the ratio that is wanted.
	guess func(base, ratio float64) float64
}

func (e *effect) isMeasuredBy(c workload.Case) bool {
	return c.Fanout == 1 && !c.Reply && c.Load == e.load && c.Payload == e.payload
}

var (
	latency = &effect{"p50", "ci-latency", runrecord.P50, workload.LoadClosed, 256,
		func(ns, ratio float64) float64 { return ns / 1000 * (ratio - 1) }}
	// The broker need not be what limits the rate, so the guess takes a copy for only half as dear as it is.
	rate = &effect{"rate", "ci-saturate", runrecord.DeliveredBytesPerSec, workload.LoadSaturate, 4096,
		func(perSec, ratio float64) float64 { return 2 * copiedPerSec() / perSec * (1/ratio - 1) }}
)

var bars = []bar{
	{name: "harmless", effect: latency, ratio: 1, want: verdict.Pass, within: 6 * time.Minute, tries: 3, need: 3, neighbour: true},
	{
		name: "loop", variable: loopVariable, effect: latency, ratio: 1.15,
		want: verdict.Fail, function: "felix/broker.plantedLoop", within: 6 * time.Minute, tries: 1, need: 1,
	},
	{
		name: "copies", variable: copiesVariable, effect: rate, ratio: 0.85,
		want: verdict.Fail, function: "felix/broker.plantedCopies", within: 6 * time.Minute, tries: 1, need: 1,
	},
	{name: "loss", variable: copiesVariable, effect: rate, ratio: 0.90, want: verdict.Fail, tries: 3, need: 2},
	{
		name: "go-broker", broker: goBroker, variable: loopVariable, effect: latency, ratio: 1.3,
		want: verdict.Fail, function: "main.plantedLoop", tries: 1, need: 1,
	},
	{
		name: "c-broker", broker: cBroker, variable: loopVariable, effect: latency, ratio: 1.3,
		want: verdict.Fail, function: "planted_loop", tries: 1, need: 1,
	},
}

// The default gate must come to the right verdict in time, and name the function.
func TestBars(t *testing.T) {
	if *chosenBars == "" {
		racetest.Elsewhere(t, "measures for two hours: run scripts/task gate:planted")
	}
	only, err := regexp.Compile(*chosenBars)
	if err != nil {
		t.Fatalf("-bars: %v", err)
	}
	chosen := slices.DeleteFunc(slices.Clone(bars), func(b bar) bool { return !only.MatchString(b.name) })
	// The word broken stands for all broken heads.
	heads := slices.DeleteFunc(slices.Clone(brokenHeads), func(b brokenHead) bool {
		return !only.MatchString(b.name) && !only.MatchString("broken")
	})
	effects, mistakes := mistakeRows(only, "effect/"), mistakeRows(only, "gate/")
	lasting := lastingRows(only)
	if len(chosen)+len(heads)+len(effects)+len(mistakes)+len(lasting) == 0 {
		t.Fatalf("-bars %s: no such bar; bars_test.go, broken_test.go, mistakes_test.go and long_test.go in matrix/planted list them", only)
	}
	p := keptPlantation(t)
	if slices.ContainsFunc(slices.Concat(effects, mistakes), func(m mistakeRow) bool { return m.inFelix }) {
		p.head(&sized)
	}
	sides := map[string][]string{}
	for _, b := range chosen {
		sides[b.name] = p.sides(&b)
	}
	if *onlyBuild {
		return
	}
	for _, m := range effects {
		p.row("effect/"+m.String(), m.showEffect)
	}
	p.score(mistakes)
	for _, m := range lasting {
		p.row("gate/"+m.String(), m.check)
	}
	for _, b := range heads {
		t.Run(b.name, func(t *testing.T) { b.check(t, *p) })
	}
	for _, b := range chosen {
		t.Run(b.name, func(t *testing.T) {
			g := gardener{plantation: *p, bar: b, sides: sides[b.name]}
			g.T = t
			g.check()
		})
	}
}

// sides builds what the bar needs, and returns the flags of matrix ab that name base and head.
func (p *plantation) sides(b *bar) []string {
	if b.broker != nil {
		return []string{"--repo", p.repository(b.broker), "--build", b.broker.build, "--serve", b.broker.serve,
			"--system", "redis", "--bin", p.file("latencydemo"), "good", "slow"}
	}
	return []string{"--base", p.file("latencydemo"), "--head", p.head(&sized)}
}

// gardener tries one bar.
type gardener struct {
	plantation
	bar
	sides []string
}

func (g *gardener) check() {
	size, n, met := g.size(), cmp.Or(*tries, g.tries), 0
	for try := 1; try <= n; try++ {
		flags := strings.Fields(*gateFlags)
		if g.function == "" {
			flags = append(flags, "--no-explain")
		}
		beside, stop := context.WithCancel(g.Context())
		if g.neighbour && try == n {
			fmt.Printf("%-9s try %d runs beside bursts of a fifth of one CPU\n", g.name, try)
			go burst(beside)
		}
		v := g.compare(fmt.Sprint("try-", try), size, flags...)
		stop()

		session, took := v.session, v.took.Round(time.Second)
		function := g.namedFunction(session)
		_, ratio := g.measured(session)
		fmt.Printf("%-9s try %d: %s after %d pairs in %v; %s %+.1f %% (nominal %+.0f %%); function %s\n",
			g.name, try, v.Outcome, v.Pairs, took, g.effect.name, 100*(ratio-1), 100*(g.ratio-1), cmp.Or(function, "none"))

		switch {
		case g.want == verdict.Pass && v.Outcome == verdict.Fail:
			g.Errorf("a harmless commit has failed: %q", v.Reasons)
		case g.want == verdict.Fail && v.Outcome == verdict.Pass && v.Pairs < verdict.DefaultMaxPairs:
			g.Errorf("a regression has passed early, after %d pairs", v.Pairs)
		case v.Outcome == g.want && function == g.function && (g.within == 0 || took <= g.within):
			met++
		}
	}
	if need := max(1, n*g.need/g.tries); met < need {
		g.Errorf("%d of %d tries met the bar, want %d: %s, function %q, within %v", met, n, need, g.want, g.function, g.within)
	}
}

// burst uses a fifth of one CPU until ctx ends, in bursts of 20 to 400 ms. To the gate, this test is another program.
func burst(ctx context.Context) {
	for ctx.Err() == nil {
		busy := 20*time.Millisecond + rand.N(380*time.Millisecond)
		for began := time.Now(); time.Since(began) < busy; {
			continue
		}
		select {
		case <-time.After(4 * busy):
		case <-ctx.Done():
		}
	}
}

// size returns the size at which the plant has its nominal effect on this machine. It corrects a guess by short comparisons.
func (g *gardener) size() float64 {
	switch {
	case g.variable == "":
		return 0
	case *givenSize > 0:
		return *givenSize
	}
	const rounds, tolerance = 3, 0.15
	cost := func(ratio float64) float64 { // the time that is added, which grows with the size
		if g.ratio < 1 {
			ratio = 1 / ratio
		}
		return ratio - 1
	}
	base, _ := g.briefly("base", 0, 3)
	size := g.effect.guess(base, g.ratio)
	for round := 1; round <= rounds; round++ {
		_, ratio := g.briefly(fmt.Sprint("size-", round), size, 4)
		fmt.Printf("%-9s sizing: %s=%.3g changes %s by %+.1f %%\n", g.name, g.variable, size, g.effect.name, 100*(ratio-1))
		share := min(3, max(0.4, cost(ratio)/cost(g.ratio)))
		if math.Abs(share-1) < tolerance {
			size /= math.Sqrt(share) // as much of the rest is noise
			break
		}
		size /= share
	}
	fmt.Printf("%-9s -size %.3g\n", g.name, size)
	return size
}

// briefly measures a few pairs of the case with one subscriber.
func (g *gardener) briefly(name string, size float64, pairs int) (base, ratio float64) {
	// The verdict is not used. matrix refuses a gate that cannot fail, hence the large alpha.
	gate := filepath.Join(g.cwd, "sizing.yml")
	g.write(gate, fmt.Sprintf("grids: [%s]\nonly: [fanout=1]\nmetrics: [%s]\nlooks: [%d]\nalpha: 0.45\n",
		g.effect.grid, string(g.effect.metric), pairs), 0o644)
	session := g.compare(name, size, "--gate", gate, "--no-explain", "--sentinel", "0").session
	if base, ratio = g.measured(session); math.IsNaN(ratio) {
		g.Fatalf("no valid pair in %s", session)
	}
	return base, ratio
}

// compare runs matrix ab with a plant of this size.
func (g *gardener) compare(name string, size float64, flags ...string) *gateRun {
	g.env = nil
	if g.variable != "" {
		g.env = []string{fmt.Sprint(g.variable, "=", size)}
	}
	return g.ab(g.name+"-"+name, slices.Concat(g.sides, flags)...)
}

// measured returns the median of base, and that of head/base, over the pairs with one subscriber in the effect's case.
func (g *gardener) measured(session string) (base, ratio float64) {
	f, err := os.Open(filepath.Join(session, store.RecordsFile))
	if err != nil {
		g.Fatal(err)
	}
	defer f.Close()
	values := map[string]map[int]float64{"base": {}, "head": {}} // by arm and pair
	caseKeys := map[string]bool{}
	add := func(r *runrecord.Record) error {
		if r.Valid && g.effect.isMeasuredBy(r.Case.Case) {
			values[*r.Arm][*r.Pair] = g.effect.metric.Value(r)
			caseKeys[r.Case.Key] = true
		}
		return nil
	}
	if err := store.Read(f, session, add, nil); err != nil {
		g.Fatal(err)
	}
	if len(caseKeys) > 1 {
		g.Fatalf("want the pairs of one case in %s, got those of %q", session, slices.Sorted(maps.Keys(caseKeys)))
	}
	var bases, ratios []float64
	for pair, b := range values["base"] {
		if h, ok := values["head"][pair]; ok {
			bases, ratios = append(bases, b), append(ratios, h/b)
		}
	}
	return stat.Median(bases), stat.Median(ratios)
}

// namedFunction returns the first function of the session's explanation, or "".
func (g *gardener) namedFunction(session string) string {
	if _, err := os.Stat(filepath.Join(session, "explanation.json")); err != nil {
		return ""
	}
	var x explain.Explanation
	g.readJSON(session, "explanation.json", &x)
	if len(x.Cases) == 0 || x.Cases[0].Code == nil || len(x.Cases[0].Code.Functions) == 0 {
		return ""
	}
	return x.Cases[0].Code.Functions[0].Name
}

func (p *plantation) readJSON(session, name string, v any) {
	text, err := os.ReadFile(filepath.Join(session, name))
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		p.Fatalf("%s: %v", name, err)
	}
}

// copiedPerSec measures how many bytes of a batch this machine copies in a second.
func copiedPerSec() float64 {
	const copies = 10_000
	from, to := slices.Repeat([]byte{1}, 64<<10), make([]byte, 64<<10)
	began := time.Now()
	for range copies {
		copy(to, from)
	}
	return copies * float64(len(from)) / time.Since(began).Seconds()
}
