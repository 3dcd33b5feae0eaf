package main

import (
	"html"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

// writeArms writes a session in which each arm passes its name to one command, in a variable. edit may change each record.
func writeArms(t *testing.T, kind string, edit func(*gate.Arm, *runrecord.Record), names ...string) (dir string) {
	t.Helper()
	const serve = `redis-server my.conf --port {port} --dir {dir} --appendfsync "$FSYNC"`
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindAB, StartedAt: time.Now()}
	s.Command = []string{"matrix", kind, "--target", "redis.yml", "--results", "./out"}
	x := gate.Experiment{Kind: kind, ArmFactors: []string{"system.cap"}, Spec: verdict.Spec{Looks: []int{8, 10}}}
	var all []*runrecord.Record
	for i, name := range names {
		level := []string{"everysec", "always", "no"}[i]
		arm := gate.Arm{Name: name, Set: []string{"env.FSYNC=" + level}, Serve: serve, Target: &deployment.Target{Serve: serve}}
		for round := range 9 {
			c := workload.Case{System: workload.SystemRedis, Payload: 1024, Rate: 2000}
			r := casetest.Latency(c, 200+float64(round), casetest.NoAnomalies)
			r.SessionID, r.Arm, r.Pair = &s.SessionID, &name, &round
			r.Build.Commit, r.Build.QuicGo, r.Versions = nil, new("v0.67.0"), &runrecord.Versions{Server: new("redis 7.0.15")}
			r.Config = runrecord.Config{System: map[string]runrecord.Setting{
				"appendfsync": {Value: level, From: runrecord.ToldByServer}, "appendonly": {Value: "yes", From: runrecord.ToldByServer},
			}}
			arm.From, arm.Grid = "binary latencydemo", &grid.Grid{Cells: []workload.PlannedCase{{Case: r.Case.Case}}}
			edit(&arm, r)
			all = append(all, r)
		}
		x.Arms = append(x.Arms, arm)
	}
	dir = writeSession(t, t.TempDir(), s, all)
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func wordsOf(page string) string {
	return html.UnescapeString(strings.Join(strings.Fields(tags.ReplaceAllString(page, " ")), " "))
}

func TestPageSaysWhatWasCompared(t *testing.T) {
	for kind, names := range map[string][]string{gate.KindAB: {"base", "head"}, gate.KindRank: {"a", "b", "c"}} {
		_, page := reportOn(t, writeArms(t, kind, func(*gate.Arm, *runrecord.Record) {}, names...))
		_, body, _ := strings.Cut(page, "<main")
		body, _, _ = strings.Cut(body, "</main>")
		top, _, _ := strings.Cut(body, "<table>")
		wantAll(t, "the top of "+kind, wordsOf(top), "redis 7.0.15 · messages of 1 KiB, 2000 msg/s",
			names[0]+" env.FSYNC=everysec; the server reports appendfsync=everysec "+names[1]+" env.FSYNC=always; the server reports appendfsync=always")
		wantAll(t, "the page of "+kind, wordsOf(body),
			"Server of "+names[1]+" redis 7.0.15 reports appendfsync=always appendonly=yes", "It needs redis.yml and my.conf.")
		for _, absent := range []string{"quic-go", "Commit"} {
			if strings.Contains(body, absent) {
				t.Errorf("the page of %s has %q", kind, absent)
			}
		}
	}
}

func TestPageWithoutCountedTrialsNamesThePlannedLoad(t *testing.T) {
	onlyWarmUp := func(_ *gate.Arm, r *runrecord.Record) { r.Pair = new(0) }
	_, page := reportOn(t, writeArms(t, gate.KindRank, onlyWarmUp, "a", "b"))
	wantAll(t, "the page", wordsOf(page), "redis · messages of 1 KiB, 2000 msg/s", "a env.FSYNC=everysec b env.FSYNC=always")
}

func TestPageOfAnOlderSessionShowsWhatTheServerReallyHad(t *testing.T) {
	_, page := reportOn(t, writeArms(t, gate.KindAB, func(a *gate.Arm, r *runrecord.Record) {
		a.Set = []string{strings.Replace(a.Set[0], "env.FSYNC", "system.appendfsync", 1)}
		r.Config.System["appendfsync"] = runrecord.Setting{Value: "everysec", From: runrecord.ToldByServer}
	}, "base", "head"))
	wantAll(t, "the page", wordsOf(page), "base system.appendfsync=everysec head system.appendfsync=always; the server reports appendfsync=everysec")
}

func TestFirstLinesNameWhatNobodyGot(t *testing.T) {
	onOneServer := func(_ *gate.Arm, r *runrecord.Record) { r.Command = []string{"--broker", "redis://127.0.0.1"} }
	for kind, names := range map[string][]string{gate.KindAB: {"base", "head"}, gate.KindRank: {"a", "b", "c"}} {
		got, _ := printed(t, exitOK, "gate", writeArms(t, kind, onOneServer, names...))
		_, caveats, _ := strings.Cut(got, " - ")
		if want := "env.FSYNC has reached neither the server nor the clients"; !strings.HasPrefix(caveats, want) {
			t.Errorf("%s: want %q first:\n%s", kind, want, got)
		}
	}
}
