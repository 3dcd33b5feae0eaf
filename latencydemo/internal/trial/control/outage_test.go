package control

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/internal/trial/runplan"
)

// Each letter is a second: m has a message, x cuts a subscriber off, b brings it back, s is a stall, and a dot is nothing.
// At p, a publisher finds its connection ended, and has a new one at once. At c, its library connects by itself.
func TestWhereOutagesBeginAndEnd(t *testing.T) {
	const second = int64(time.Second)
	for seconds, want := range map[string][][2]int64{
		"mm........mm":                       nil,
		"mmx.bm":                             {{2, 4}},
		"mmxmmbm":                            {{2, 5}}, // other subscribers go on
		"mm...x.bm":                          {{1, 7}}, // the connection was silent before
		"mmxb....m":                          {{2, 8}}, // the server accepts clients before it delivers
		"mmxbmxbm":                           {{2, 6}},
		"mmxbmmmmxbm":                        {{2, 3}, {8, 9}},
		"mm....ssm":                          {{1, 8}},
		"mmxbmpmpm":                          {{2, 3}},
		"mmxbppppm":                          {{2, 7}},
		"mmpm":                               {{2, 2}},
		"mm......cm":                         {{1, 9}},
		"mm.cm":                              nil,
		"mmxb":                               {{2, 3}},
		"mmxb....":                           {{2, 0}},
		"mm" + strings.Repeat(".", 35) + "m": {{1, 37}},
	} {
		w, f := NewOutageWatch(&runplan.Plan{Spec: runplan.Spec{Sizes: runplan.Sizes{IdleTimeout: 5 * time.Second}}}, 0), Flow{}
		for i, event := range seconds {
			now := int64(i) * second
			switch f.Stalled = event == 's'; event {
			case 'm':
				f.Arrived++
			case 'x':
				f.Subs.Count, f.Subs.Away, f.Subs.LostAt = f.Subs.Count+1, 1, now
			case 'p':
				f.Pubs.Count, f.Pubs.LostAt, f.Pubs.BackAt = f.Pubs.Count+1, now, now
			case 'c':
				f.ConnectedAt = now
			case 'b':
				f.Subs.Away, f.Subs.BackAt = 0, now
			}
			w.Update(now, f)
		}
		w.End(int64(len(seconds)) * second)
		var got [][2]int64
		for _, o := range w.All {
			got = append(got, [2]int64{o.From / second, o.BackAt / second})
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", seconds, diff)
		}
	}
}
