package session

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/noise"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

func TestClimbIsLearnedOnce(t *testing.T) {
	const s = time.Second
	base, head := &Arm{Name: "base"}, &Arm{Name: "head"}
	climbed := func(a *Arm, climb time.Duration) Done {
		r := &runrecord.Record{Valid: true}
		r.Rates.Lead = &runrecord.Lead{ClimbNs: new(int64(climb))}
		return Done{Trial: Trial{Arm: a}, Record: r}
	}
	invalid, otherCase := climbed(head, 0), climbed(head, 0)
	invalid.Record.Valid, otherCase.Case = false, 1
	for _, tt := range []struct {
		name  string
		done  []Done
		want  time.Duration
		known bool
	}{
		{"the first trial", nil, 0, false},
		{"one side has yet to run", []Done{climbed(base, 0)}, 0, false},
		{"both are level at once", []Done{climbed(base, 0), climbed(head, 0)}, 0, true},
		{"one climb may be the machine's", []Done{climbed(base, 0), climbed(head, 2*s)}, 0, false},
		{"and was", []Done{climbed(base, 0), climbed(head, 2*s), climbed(head, 0)}, 0, true},
		{"the slower starter counts for both", []Done{climbed(base, 0), climbed(head, 9*s), climbed(head, 7*s)}, 7 * s, true},
		{"an invalid trial", []Done{climbed(base, 0), invalid}, 0, false},
		{"a side that is never valid", []Done{climbed(base, 0), invalid, invalid, invalid}, 0, true},
		{"another case", []Done{climbed(base, 0), otherCase}, 0, false},
	} {
		if got, known := longestClimb(tt.done, 0, []*Arm{base, head}); got != tt.want || known != tt.known {
			t.Errorf("%s: %v, known %v; want %v, %v", tt.name, got, known, tt.want, tt.known)
		}
	}
}

func TestCommonRestFollowsAnUnevenPair(t *testing.T) {
	pair := func(index int, base, head float64) (trials []Done) {
		for name, rate := range map[string]float64{"base": base, "head": head} {
			r := slicedRecord(1)
			r.Case.Load, r.Case.Payload, r.Case.Fanout, r.Rates.DeliveredBytesPerSec = workload.LoadSaturate, 4096, 10, &rate
			trials = append(trials, Done{Trial: Trial{Arm: &Arm{Name: name}, Pair: index}, Record: r})
		}
		return trials
	}
	drift := slices.Concat(pair(1, 1400e6, 1450e6), pair(2, 920e6, 900e6))
	if rest := commonRest(drift, 0); rest != 0 {
		t.Errorf("a rest of %v, although only the machine has changed", rest)
	}
	uneven := slices.Concat(pair(0, 920e6, 1450e6), drift)
	disturbed := pair(0, 920e6, 1450e6)
	for _, d := range disturbed {
		d.Record.Host.Noise = &runrecord.Noise{Grade: string(noise.Contaminated)}
	}
	if rest := commonRest(disturbed, 0); rest != 0 {
		t.Errorf("a rest of %v, although other work explains the pair", rest)
	}
	if rest, other := commonRest(uneven, 0), commonRest(uneven, 1); rest < 500*time.Millisecond || other != 0 {
		t.Errorf("rests of %v, and of %v in another case; want one in which Redis trims its buffers, and none", rest, other)
	}
}

func TestRestEndsIfTheOrderIsNotTheCause(t *testing.T) {
	type pair struct{ faster, last string }
	for name, tt := range map[string]struct {
		pairs []pair
		rests bool
	}{
		"one pair":                 {[]pair{{"head", "base"}}, true},
		"the last is faster":       {[]pair{{"head", "head"}, {"base", "base"}}, true},
		"one order so far":         {[]pair{{"head", "head"}, {"head", "head"}}, true},
		"head in both orders":      {[]pair{{"head", "head"}, {"head", "base"}}, false},
		"and then base is as fast": {[]pair{{"head", "head"}, {"head", "base"}, {"base", "base"}}, true},
	} {
		var done []Done
		for i, p := range tt.pairs {
			for _, arm := range []string{"base", "head"} {
				r := slicedRecord(1)
				r.Case.Load, r.Case.Payload, r.Case.Fanout = workload.LoadSaturate, 4096, 10
				r.Rates.DeliveredBytesPerSec, r.Order = new(900e6), new(2*i)
				if arm == p.faster {
					*r.Rates.DeliveredBytesPerSec = 1400e6
				}
				if arm == p.last {
					*r.Order++
				}
				done = append(done, Done{Trial: Trial{Arm: &Arm{Name: arm}, Pair: i}, Record: r})
			}
		}
		if diff := cmp.Diff(tt.rests, commonRest(done, 0) > 0); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestExplainingTrialsShareTheirProfile(t *testing.T) {
	for file, want := range map[string][]string{"": nil, store.ProfiledFile: {SharedProfileEnv + "=1"}} {
		if diff := cmp.Diff(want, (&Session{Config: &Config{File: file}}).lessons(Trial{Arm: &Arm{}})); diff != "" {
			t.Errorf("trials in %q (-want +got):\n%s", file, diff)
		}
	}
}

func TestALevelStartIsLearnedForAllCases(t *testing.T) {
	base, head := &Arm{Name: "base"}, &Arm{Name: "head"}
	climbed := func(a *Arm, climb time.Duration) Done {
		r := &runrecord.Record{Valid: true}
		r.Rates.Lead = &runrecord.Lead{ClimbNs: new(int64(climb))}
		return Done{Trial: Trial{Arm: a}, Record: r}
	}
	for name, tt := range map[string]struct {
		done []Done
		want []string
	}{
		"both are level":          {[]Done{climbed(base, 0), climbed(head, 0)}, []string{ClimbEnv + "=0s"}},
		"one has climbed":         {[]Done{climbed(base, 0), climbed(head, time.Second)}, nil},
		"one side has yet to run": {[]Done{climbed(base, 0)}, nil},
	} {
		s := Session{Config: &Config{Arms: []*Arm{base, head}}, Done: tt.done}
		if diff := cmp.Diff(tt.want, s.lessons(Trial{Arm: head, Slot: Slot{Case: 1}})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestUsualLeadIsThatOfTheFirstValidPair(t *testing.T) {
	pair := func(index, streams int, valid bool, base, head int64) (trials []Done) {
		for name, lead := range map[string]int64{"base": base, "head": head} {
			r := slicedRecord(1)
			r.Valid, r.Case.Streams, r.Rates.Lead.MeanBytes = valid || name == "base", streams, lead
			trials = append(trials, Done{Trial: Trial{Arm: &Arm{Name: name}, Pair: index}, Record: r})
		}
		return trials
	}
	for name, tt := range map[string]struct {
		done []Done
		want int64
	}{
		"the first pair":           {nil, 0},
		"the faster side has room": {slices.Concat(pair(1, 1, true, 100, 300), pair(2, 1, true, 50, 900)), 300},
		"after an invalid pair":    {slices.Concat(pair(1, 1, false, 100, 1), pair(2, 1, true, 200, 150)), 200},
		"many streams":             {pair(1, 200, true, 100, 300), 0},
	} {
		if diff := cmp.Diff(tt.want, usualLead(tt.done, 0)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
