package harm

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/finding"
	"felix/latencydemo/driver"
)

func TestSmallLoads(t *testing.T) {
	const fit, endless = 1000 - Markers, 5000
	stored := driver.Footprint{PerMessage: 15_000, PerConn: 250_000, Fixed: 500_000}
	lasting, buffered := stored, stored
	lasting.Lasting, buffered.FreedByDelivery = true, true
	type outcome struct {
		Said string // the code of the refusal, or of the first notice
		Sent int64  // by publishers that never end
	}
	small, refused := finding.CodeSmallLoad.String(), outcome{Said: "refused: " + finding.CodeNotRuledOut.String()}
	for name, tt := range map[string]struct {
		f                   driver.Footprint
		load                Load
		further             driver.Look
		unchecked, delivers bool
		want                outcome
		text                string
	}{
		"the largest":       {f: stored, load: Load{MostMessages: fit}, want: outcome{small, fit}, text: "at most 16.0 MB"},
		"one more":          {f: stored, load: Load{MostMessages: fit + 1}, want: refused, text: "which is 992 messages"},
		"accepted":          {f: stored, load: Load{MostMessages: fit + 1}, unchecked: true, want: outcome{finding.CodeNotRuledOut.String(), endless}},
		"its check":         {f: stored, load: Load{MostMessages: fit + 1, OfCheck: 1}, want: outcome{finding.CodeNotRuledOut.String(), fit}},
		"too large a check": {f: stored, load: Load{MostMessages: fit + 1, OfCheck: fit + 1}, want: refused},
		"messages of a mix": {f: stored, load: Load{Skew: 2}, want: outcome{small, 500 - Markers}},
		"two at once":       {f: stored, load: Load{Beside: 2}, want: outcome{small, 466 - Markers}},
		"what stays":        {f: lasting, want: outcome{small, fit}},
		"again and again":   {f: lasting, load: Load{Repeated: true}, want: refused},
		"another doubt":     {f: stored, further: driver.Look{Doubts: []string{"others write"}}, want: refused, text: "others write"},
		"a known lack": {
			f: stored, load: Load{Messages: 1}, further: driver.Look{Rooms: []driver.Room{{PerMessage: 1}}},
			want: outcome{Said: "refused: " + finding.CodeNoRoom.String()},
		},
		"readers keep up":    {f: buffered, load: Load{MostMessages: endless, PerSecond: fit}, delivers: true, want: outcome{small, endless}},
		"readers get stuck":  {f: buffered, load: Load{MostMessages: endless, PerSecond: fit}, want: outcome{small, fit}},
		"too high a rate":    {f: buffered, load: Load{MostMessages: endless, PerSecond: fit + 1}, want: refused},
		"a rate, but stored": {f: stored, load: Load{MostMessages: endless, PerSecond: 1}, want: refused},
	} {
		synctest.Test(t, func(t *testing.T) {
			look := tt.further
			look.DoubtSpace("a disk fills", "nobody tells", "", tt.f)
			tt.load.Conns = 2
			g := NewGuard(t.Context(), tt.load, Site{AllowUnchecked: tt.unchecked, Survey: looking(func() driver.Look { return look })})
			defer g.Close(t.Context())
			var got outcome
			var text string
			if notices, err := g.Admit(); err != nil {
				got.Said, text = "refused: "+finding.CodeOf(err).String(), err.Error()
			} else {
				got.Said, text = notices[0].Code.String(), notices[0].Text
				for ; got.Sent < endless && (g.Take(1) || g.Await(t.Context(), 1, time.Now())); got.Sent++ {
					if g.Settle(1); tt.delivers {
						g.Deliver(1, got.Sent+1)
					}
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" || !strings.Contains(text, tt.text) {
				t.Errorf("%s: %q, want %q in it; outcome (-want +got):\n%s", name, text, tt.text, diff)
			}
		})
	}
}
