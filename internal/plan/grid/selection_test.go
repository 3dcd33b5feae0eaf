package grid_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
)

func TestSelect(t *testing.T) {
	for _, tt := range []struct {
		why       string
		set, only []string
		want      []string // names of the cases
		err       string
	}{
		{why: "one named level", only: []string{"preset=P4"},
			want: []string{"batch=1 payload=0 preset=P4", "batch=1 payload=4096 preset=P4"}},
		{why: "several narrow further", only: []string{"preset=P1", "batch=1", "payload=4096"},
			want: []string{"batch=1 payload=4096 preset=P1"}},
		{why: "a factor that a named level decides", only: []string{"publishers=4"},
			want: []string{"batch=1 payload=0 preset=P4", "batch=1 payload=4096 preset=P4"}},
		{why: "a setting, however it is spelled", only: []string{"broker.subscriber_queue_capacity=8"},
			want: []string{"batch=64 payload=256 preset=P1 broker.subscriber_queue_capacity=8"}},
		{why: "a factor at its default", only: []string{"encoding=binary", "batch=64"},
			want: []string{"batch=64 payload=256 preset=P1 broker.subscriber_queue_capacity=8", "batch=64 payload=256 preset=P1 broker.subscriber_queue_capacity=512"}},
		{why: "levels in place of the block's", set: []string{"payload=1024"}, only: []string{"batch=1"},
			want: []string{"batch=1 preset=P1", "batch=1 preset=P4"}},
		{why: "a new factor", set: []string{"encoding=binary,json"}, only: []string{"preset=P4", "payload=0"},
			want: []string{"batch=1 payload=0 preset=P4 encoding=binary", "batch=1 payload=0 preset=P4 encoding=json"}},
		{why: "what cannot be is left out by an only", set: []string{"inflight=8"}, only: []string{"batch=1", "preset=P1"},
			want: []string{"payload=0 preset=P1", "payload=4096 preset=P1"}},
		{why: "what cannot be", set: []string{"inflight=8"}, err: "--inflight 8"},
		{why: "what a preset decides", set: []string{"publishers=2"}, err: "set twice"},
		{why: "a level nobody has", only: []string{"payload=4069"}, err: "there are 0, 4096, 256 (nearest: 4096)"},
		{why: "a factor nobody has", only: []string{"broker.log_capacity=9"}, err: "no case has the factor"},
		{why: "a named level nobody knows", set: []string{"preset=P5"}, err: `preset "P5"`},
		{why: "a typo", set: []string{"palyoad=1"}, err: "nearest: payload"},
		{why: "a typo", only: []string{"presets=P1"}, err: "nearest: preset"},
		{why: "no level", set: []string{"payload="}, err: "factor=level"},
		{why: "no factor", only: []string{"P1"}, err: "factor=level"},
		{why: "an empty level", only: []string{"preset=P1,"}, err: "level is empty"},
		{why: "one level twice", set: []string{"rate=1000,1e3"}, err: "given twice"},
		{why: "different sizes for one case", set: []string{"batch=64", "broker.subscriber_queue_capacity=8", "payload=64"}, err: "different sizes"},
	} {
		g := parse(t, example)
		before := g.Digest
		err := g.Select(tt.set, tt.only)
		if tt.err != "" {
			if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("%s: error %v lacks %q", tt.why, err, tt.err)
			}
			if g.Digest != before || len(g.Cells) != 6 {
				t.Errorf("%s: the grid changed in spite of the error", tt.why)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", tt.why, err)
			continue
		}
		if d := cmp.Diff(tt.want, names(g)); d != "" {
			t.Errorf("%s: %s", tt.why, d)
		}
		if g.Digest == before || g.Digest != grid.Digest(g.Cells) {
			t.Errorf("%s: the digest is not that of the cases", tt.why)
		}
	}
}

// If a set makes several cases the same, only one of them is kept.
func TestSetMergesWhatBecomesTheSame(t *testing.T) {
	g := parse(t, "why: w\nblocks:\n  - base: {batch: 1}\n    factors: {payload: [0, 64]}\n  - base: {batch: 64, payload: 0}")
	if err := g.Select([]string{"batch=8"}, nil); err != nil {
		t.Fatal(err)
	}
	if want := []string{"payload=0", "payload=64"}; !slices.Equal(names(g), want) {
		t.Errorf("cases are %q, want %q", names(g), want)
	}
}

// A question is asked only while its factor, and no other, has several levels.
func TestSetLeavesOutQuestions(t *testing.T) {
	for set, want := range map[string]int{"acks=none": 1, "batch=8": 0, "payload=64,128": 0, "batch=8 payload=64,128": 0} {
		g := parse(t, "why: w\nblocks:\n  - why: q\n    base: {payload: 64}\n    factors: {batch: [2, 4]}\n    answers: {flat: f}")
		if err := g.Select(strings.Fields(set), nil); err != nil || len(g.Questions) != want {
			t.Errorf("--set %s: %d questions, %v; want %d", set, len(g.Questions), err, want)
		}
	}
}

func TestSetAsksAboutItsFactors(t *testing.T) {
	for set, want := range map[string][]string{
		"acks=none":         {"Does the result depend on batch? 2 4"},
		"batch=8":           nil,
		"batch=8 procs=1,2": {"Does the result depend on procs? 1 2"},
		"procs=1,2":         {"Does the result depend on procs, at batch=2? 1 2", "Does the result depend on procs, at batch=4? 1 2"},
	} {
		g := parse(t, "why: w\nblocks:\n  - base: {payload: 64}\n    factors: {batch: [2, 4]}")
		if err := g.Select(strings.Fields(set), nil); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, q := range g.Sweeps {
			got = append(got, q.Text+" "+strings.Join(q.Levels, " "))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("--set %s (-want +got):\n%s", set, diff)
		}
	}
}

// A later set does not bring back cases that an only has excluded.
func TestSetAfterOnly(t *testing.T) {
	g := parse(t, example)
	if err := errors.Join(g.Select(nil, []string{"preset=P4"}), g.Select([]string{"payload=64,128"}, nil)); err != nil {
		t.Fatal(err)
	}
	if want := []string{"batch=1 payload=64 preset=P4", "batch=1 payload=128 preset=P4"}; !slices.Equal(names(g), want) {
		t.Errorf("cases are %q, want %q", names(g), want)
	}
}

// A level that only spells another names its case, which has the key of the other.
func TestRateMaxIsASaturatingLoad(t *testing.T) {
	want := parse(t, "why: w\nblocks:\n  - base: {load: saturate}").Cells[0]
	inFile := parse(t, "why: w\nblocks:\n  - factors: {rate: [1000, -1]}")
	bySet := parse(t, "why: w\nblocks:\n  - base: {rate: 1000}")
	if err := bySet.Select([]string{"rate=500,max"}, []string{"rate=-1"}); err != nil {
		t.Fatal(err)
	}
	for _, got := range []workload.PlannedCase{inFile.Cells[1], bySet.Cells[0]} {
		if got.Name != "rate=max" || got.Key() != want.Key() || !slices.Equal(got.Args(), want.Args()) {
			t.Errorf("case %q has the key %q and the arguments %q, want those of %q", got.Name, got.Key(), got.Args(), want.Key())
		}
	}
}
