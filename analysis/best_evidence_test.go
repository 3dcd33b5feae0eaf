package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

// archive makes up sessions of two commits.
type archive struct {
	developer
	old, new string
	spoil    func(*runrecord.Record) // each trial of head in pairs; may be nil
}

func newArchive(t *testing.T) *archive {
	t.Chdir(t.TempDir())
	return &archive{developer{t: t, now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}, strings.Repeat("a", 40), strings.Repeat("b", 40), nil}
}

func (a *archive) begin(name string, kind store.SessionKind, commit string) *store.Session {
	a.now = a.now.Add(time.Minute)
	s := &store.Session{SessionID: store.NewSessionID(), Kind: kind, StartedAt: a.now, Label: name, Dir: filepath.Join("results", name)}
	s.Grid, s.Trials, s.Build.Commit = &store.SessionGrid{Name: name, Digest: name}, new(5), &commit
	a.check(store.WriteSession(s.Dir, s))
	return s
}

func (a *archive) trial(s *store.Session, commit string, payload int, us float64) *runrecord.Record {
	r := casetest.Latency(workload.Case{Payload: payload}, us)
	r.Schema, r.RunID, r.SessionID = runrecord.Schema, store.NewSessionID(), &s.SessionID
	r.Build.Commit, r.Build.TreeDigest, r.Build.BinarySHA256 = &commit, &commit, &commit
	return r
}

// plain stores so many of five trials, each of which is slower than the one before by the share scatter.
func (a *archive) plain(name, commit string, trials int, us, scatter float64, payloads ...int) string {
	s := a.begin(name, store.SessionKindGrid, commit)
	for _, payload := range payloads {
		for n := range trials {
			r := a.trial(s, commit, payload, us*(1+scatter*float64(n-2)))
			r.Trial = new(n + 1)
			a.check(store.Append(s.RecordsPath(), r))
		}
	}
	return store.ShortID(s.SessionID)
}

// pairs stores a gate on a machine whose speed drifts, in which head takes ratio times as long. set has the settings of head.
func (a *archive) pairs(name string, pairs int, ratio float64, ended bool, set []string, payloads ...int) {
	s := a.begin(name, store.SessionKindAB, a.new)
	if ended {
		s.EndedAt = &a.now
		a.check(store.WriteSession(s.Dir, s))
	}
	arms := []gate.Arm{{Name: "base", Build: runrecord.Build{Commit: &a.old}}, {Name: "head", Build: runrecord.Build{Commit: &a.new}, Set: set}}
	a.check((&gate.Experiment{Kind: gate.KindAB, Arms: arms}).Write(s.Dir))
	for _, payload := range payloads {
		for pair := range pairs + 1 {
			for i, arm := range arms {
				us := 1000 * (1 + 0.25*float64(pair%4)) * (1 + float64(i)*(ratio-1+0.004*float64(pair%3-1)))
				r := a.trial(s, *arm.Build.Commit, payload, us)
				r.Arm, r.Pair = &arm.Name, &pair
				if i > 0 && a.spoil != nil {
					a.spoil(r)
				}
				a.check(store.Append(s.RecordsPath(), r))
			}
		}
	}
}

func TestTwoCommitsHaveOneAnswer(t *testing.T) {
	racetest.Heavy(t)
	const calm, wild = 0.002, 0.2
	// Each story returns what the answer must match.
	for name, story := range map[string]func(a *archive) string{
		"two complete sessions, and a gate that has only begun": func(a *archive) string {
			before, after := a.plain("before", a.old, 5, 1000, calm, 64), a.plain("after", a.new, 5, 1500, calm, 64)
			a.pairs("begun", 1, 1, false, nil, 64, 128, 256)
			return `^after is worse than before.* 50.0 % higher .*from the sessions ` + before + ` and ` + after + ` .*2 cases with too few valid pairs`
		},
		"a newer session that was stopped": func(a *archive) string {
			a.plain("before", a.old, 5, 1000, calm, 64)
			after := a.plain("after", a.new, 5, 1500, calm, 64)
			a.plain("stopped", a.new, 2, 1000, calm, 64)
			return `^after is worse than before.* and ` + after
		},
		"only pairs": func(a *archive) string {
			a.pairs("gate", 12, 1.036, true, nil, 64)
			return `^\S+ is worse than .* 3.6 % higher.* from the pairs in gate`
		},
		"pairs, and newer sessions that cannot tell": func(a *archive) string {
			a.pairs("gate", 12, 1.036, true, nil, 64)
			a.plain("before", a.old, 5, 1000, wild, 64, 128)
			a.plain("after", a.new, 5, 1000, wild, 64, 128)
			return `^after is worse than before.* 3.6 % higher.* from the pairs in gate, the others from the sessions`
		},
		"pairs that clear one case of two": func(a *archive) string {
			a.plain("before", a.old, 5, 1000, wild, 64, 128)
			a.plain("after", a.new, 5, 1000, wild, 64, 128)
			a.pairs("gate", 12, 1, true, nil, 64)
			return `^after is at most 0.\d % worse than before \(p50\) in 1 case that pairs have decided, but p50 could be from`
		},
		"a finished gate, and a newer one that is not": func(a *archive) string {
			a.pairs("older", 12, 1.2, true, nil, 64)
			a.pairs("finished", 12, 1.3, true, nil, 64)
			a.pairs("killed", 12, 1.4, false, nil, 64)
			return ` 30.0 % higher.* from the pairs in finished`
		},
		"the commits of a gate, named in the other order": func(a *archive) string {
			a.pairs("gate", 12, 1.25, true, nil, 64)
			a.old, a.new = a.new, a.old
			return `^\S+ is better than .* 20.0 % lower.* from the pairs in gate`
		},
		"a decided case in an older gate, which a newer one has only begun": func(a *archive) string {
			a.pairs("older", 12, 1.2, true, nil, 64, 128)
			a.pairs("newer", 2, 1, true, nil, 64)
			return ` 4 of 4 figures come from the pairs in older `
		},
		"pairs that differ in a setting too": func(a *archive) string {
			a.plain("before", a.old, 5, 1000, calm, 64)
			a.plain("after", a.new, 5, 1000, calm, 64)
			a.pairs("tuned", 12, 2, true, []string{"env.GOGC=10"}, 64)
			return `^before and after are equal within`
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newArchive(t)
			want := story(a)
			a.runs(fmt.Sprintf("compare %.9s %.9s", a.old, a.new), 0, want)
		})
	}
}

func TestFaultsInPairsCountBesideSoundSessions(t *testing.T) {
	a := newArchive(t)
	a.plain("before", a.old, 5, 1000, 0.002, 64)
	a.plain("after", a.new, 5, 1000, 0.002, 64)
	a.spoil = func(r *runrecord.Record) { r.Valid, r.Reasons = false, []string{"shortfall: 3"} }
	a.pairs("gate", 8, 1, true, nil, 64)
	a.runs(fmt.Sprintf("compare %.9s %.9s", a.old, a.new), 1, `^after is worse than before: .* 8 of 13 trials of head`)
}

func TestTheWorstHeadComesFirst(t *testing.T) {
	a := newArchive(t)
	for name, us := range map[string]float64{"before": 1000, "better": 500, "equal": 1000, "worse": 1500, "worst": 3000} {
		a.plain(name, a.old, 5, us, 0.002, 64)
	}
	out, _ := printed(t, exitOK, "compare", "--format", "json", "results/before", "results/better", "results/worse", "results/equal", "results/worst")
	var got []string
	for _, match := range regexp.MustCompile(`"session_label": ?"(\w+)"`).FindAllStringSubmatch(out, -1) {
		got = append(got, match[1])
	}
	if diff := cmp.Diff(strings.Fields("before worst before worse before equal before better"), got); diff != "" {
		t.Error(diff)
	}
}

// Sessions of one build fell into one series, although the user had told them apart.
func TestExportsCarryTheLabels(t *testing.T) {
	a := newArchive(t)
	a.plain("before", a.old, 5, 1000, 0.002, 64)
	a.plain("after", a.old, 5, 1500, 0.002, 64)
	a.runs("export all --bench - --tracker out", 0, `label before .*/label=before .*label after .*/label=after `)
	a.runs("export all --bencher -", 0, `label=after".*label=before"`)
	a.runs("export after --tracker out", 0, "")
	text, err := os.ReadFile("out/smaller-is-better.json")
	if a.check(err); !strings.Contains(string(text), "label after") || strings.Contains(string(text), "label=") {
		t.Errorf("want the label beside an unchanged name:\n%s", text)
	}
}
