package harm

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// looking is a driver.Survey.
type looking func() driver.Look

func (f looking) Look(context.Context) (driver.Look, error) { return f(), nil }
func (looking) Close()                                      {}

func TestDoubtsRefuse(t *testing.T) {
	const memory, disk = "the bench cannot rule out that memory fills, because a", "the bench cannot rule out that a disk fills, because b"
	var withRight, without driver.Look
	withRight.DoubtUnless("memory fills", "a", "allow +info")
	without.Doubt("a disk fills", "b")
	full := driver.Look{Rooms: []driver.Room{{Name: "memory", PerMessage: 1}}}
	type outcome struct {
		Code     finding.Code
		Said     []string
		Hint     string
		Recorded int
	}
	for name, tt := range map[string]struct {
		near, far driver.Look
		unchecked bool
		want      outcome
	}{
		"none": {},
		"a right": {near: withRight, want: outcome{
			finding.CodeNotRuledOut, []string{memory}, "allow +info; or accept the risk with --allow-unchecked", 1,
		}},
		"no right": {far: without, want: outcome{
			finding.CodeNotRuledOut, []string{disk},
			"no right or setting settles that: use a server that nobody else needs, and accept the risk with --allow-unchecked", 1,
		}},
		"both": {near: without, far: withRight, want: outcome{
			finding.CodeNotRuledOut, []string{disk + "; nor that memory fills, because a"},
			"allow +info; no right or setting settles the rest, so you must also accept the risk with --allow-unchecked", 2,
		}},
		"accepted": {withRight, without, true, outcome{Said: []string{memory, disk}, Recorded: 2}},
		"known harm": {without, full, true, outcome{
			finding.CodeNoRoom, []string{"the load would make the writes of others fail: it needs at least 0 kB, and memory can spare 0 kB"}, "make room", 1,
		}},
	} {
		survey := Together(looking(func() driver.Look { return tt.near }), looking(func() driver.Look { return tt.far }))
		g := NewGuard(t.Context(), Load{Messages: 1}, Site{Survey: survey, AllowUnchecked: tt.unchecked})
		notices, err := g.Admit()
		got := outcome{Code: finding.CodeOf(err), Recorded: len(g.Close(t.Context()))}
		if err != nil {
			got.Said, got.Hint = []string{err.Error()}, cli.HintFor(err)
		} else if len(notices) > 0 {
			got.Said = phrase.Each(notices, func(f finding.Finding) string { return f.Text })
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// A stream of 1000 messages holds only those of the bench, as far as the driver has seen.
func TestLoadKeepsToWhatIsChecked(t *testing.T) {
	const total = 5000
	for name, tt := range map[string]struct {
		doubts, unchecked bool // from the second look on
		batch, want       int64
		why               string
	}{
		"checked":                   {want: total},
		"a doubt":                   {doubts: true, want: 500, why: "cannot rule out that others write"},
		"an accepted doubt":         {doubts: true, unchecked: true, want: total},
		"a batch that replaces all": {batch: 1000, why: "faster than the bench can look"},
		"such a batch, accepted":    {batch: 1000, unchecked: true, want: total},
	} {
		synctest.Test(t, func(t *testing.T) {
			var looks atomic.Int64
			g := NewGuard(t.Context(), Load{Batch: max(1, tt.batch)}, Site{AllowUnchecked: tt.unchecked, Survey: looking(func() (look driver.Look) {
				look.Rooms = []driver.Room{{Name: "orders", WhenFull: driver.DropsOld, Size: 1000, PerMessage: 1, OnlyBench: true}}
				if looks.Add(1) > 1 && tt.doubts {
					look.Doubt("others write", "a")
				}
				return look
			})})
			var sent int64
			batch := max(1, tt.batch)
			for ; sent < total && (g.Take(batch) || g.Await(t.Context(), batch, time.Now())); sent += batch {
				g.Settle(batch)
			}
			g.Close(t.Context())
			if diff := cmp.Diff(tt.want, sent); diff != "" || (g.Err() != nil) != (tt.why != "") || tt.why != "" && !strings.Contains(g.Err().Error(), tt.why) {
				t.Errorf("%s: %v, want %q; messages (-want +got):\n%s", name, g.Err(), tt.why, diff)
			}
		})
	}
}
