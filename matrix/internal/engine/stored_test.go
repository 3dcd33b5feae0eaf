package engine

import (
	"go/token"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/secret"
	"felix/presets"
)

func TestAComparisonLoadsAsItWasSaved(t *testing.T) {
	dir := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	rules, err := verdict.Spec{Looks: []int{8, 12}}.Resolve()
	must(err)
	arm := func(name string, edit func(*Arm)) *Arm {
		cases, err := presets.Grid("ci-latency")
		must(err)
		cases.Cells = cases.Cells[:1]
		a := &Arm{Source: builds.Source{File: name}, Settings: []string{"batch=1"}, FullGrid: cases}
		a.Arm = session.Arm{Name: name, Binary: filepath.Join(dir, name), Env: []string{"GOGC=50", "DB_PASS=hunter2x"}}
		edit(a)
		must(a.SetGrid())
		return a
	}
	brokerOnly := func(a *Arm) {
		a.Title = "my " + a.Name
		a.BrokerOnly, a.BenchBuild, a.Broker = true, &runrecord.Build{}, &session.Broker{Binary: a.Binary + "d", Without: []string{"key"}}
	}
	running := func(a *Arm) { a.Target, a.OneProcess = deployment.Target{Broker: "127.0.0.1:1"}, true }
	swept := func(a *Arm) { a.Aside = a.Name == "b" }

	covered := map[string]bool{}
	for _, saved := range []Comparison{
		{
			Kind: gate.KindAB, Arms: Arms{arm("base", brokerOnly), arm("head", brokerOnly)}, Bench: gate.BenchHead, BenchInBase: true,
			Canary: 0.2, Settles: &gate.Settled{Base: "one", Head: "other"}, RepeatArgs: []string{"main"}, Unequal: "acks", Behind: "head lacks a commit", Unjudged: "client",
			Uncommitted: 2,
			Fitted:      []string{"churn"}, RefusedScouts: []verdict.Scout{{Name: "tail", State: verdict.ScoutLeftOut}},
		},
		{
			Kind: gate.KindSweep, Arms: Arms{arm("a", swept), arm("b", swept), arm("c", swept)},
			Range: &gate.Range{Commits: []gate.Commit{{Arm: "a"}, {Arm: "b", Position: 1}, {Arm: "c", Position: 2}}},
		},
		{
			Kind: gate.KindRank, Arms: Arms{arm("a", running), arm("c", running)}, ByCapacity: true, Order: []string{"a", "b", "c"},
			Refused: Arms{{Arm: session.Arm{Name: "b"}, Settings: []string{"acks=none"}, Dropped: "down"}}, Set: []string{"acks=none,all"},
		},
	} {
		saved.Gate, saved.Why, saved.Spec = "gate.yml", "a test", rules
		saved.Schedule = Schedule{
			Pairs: 12, FirstPair: 1, AllPairs: true, Within: 0.02, KeepServer: 2, Seed: 7, Cooldown: time.Second, Sentinel: time.Minute, CoolAlone: true,
			FitsTimers: true,
		}
		if saved.ByCapacity {
			must((*absolute.Limits)(&saved.Spec.Limits).Set("p99 < 5ms"))
		}
		must(saved.describe(dir).Write(dir))
		stored, err := gate.ReadExperiment(dir)
		must(err)
		loaded, err := Load(&store.Session{Dir: dir, KeepServer: saved.KeepServer}, stored)
		must(err)
		for _, a := range saved.Arms {
			a.Env[1], a.Labels = "DB_PASS="+secret.Mask, map[string]string{"DB_PASS": secret.Mask}
		}
		described := cmp.Transformer("described", builds.Source.String) // the session keeps the programs themselves
		unexported := cmp.FilterPath(func(p cmp.Path) bool {
			field, ok := p.Last().(cmp.StructField)
			return ok && !token.IsExported(field.Name())
		}, cmp.Ignore())
		if diff := cmp.Diff(saved, loaded, described, unexported, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-saved +loaded):\n%s", saved.Kind, diff)
		}
		for _, field := range reflect.VisibleFields(reflect.TypeOf(saved)) {
			covered[field.Name] = covered[field.Name] || !reflect.ValueOf(saved).FieldByIndex(field.Index).IsZero()
		}
	}
	for field, isSet := range covered {
		if !isSet {
			t.Errorf("no row sets %s", field)
		}
	}
}
