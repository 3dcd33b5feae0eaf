package lag

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
)

func TestTooSlow(t *testing.T) {
	const never = -1
	steady := func(n uint64) func(int) uint64 { return func(int) uint64 { return n } }
	bursts := func(n uint64, everyMs int, between uint64) func(int) uint64 {
		return func(ms int) uint64 {
			if ms%everyMs == 0 {
				return n
			}
			return between
		}
	}
	pausesOnce := func(ms int) uint64 {
		if ms > 700 && ms < 20_000 {
			return 0
		}
		return 3
	}
	for name, tt := range map[string]struct {
		history       uint64
		arrives, read func(ms int) uint64 // messages in that millisecond
		wantMs        int
	}{
		"faster":                          {1e6, steady(2), steady(3), never},
		"as fast":                         {1e6, steady(2), steady(2), never},
		"it never reads":                  {100, steady(2), steady(0), never},
		"faster, with a long pause":       {1000, steady(2), pausesOnce, never},
		"faster than rare bursts":         {1e6, bursts(4000, 5000, 1), steady(2), never},
		"slower":                          {100, steady(2), steady(1), 1500},
		"slower, with a long history":     {1e6, steady(2), steady(1), 4000},
		"slower than bursts":              {100, bursts(3000, 2000, 0), steady(1), 6000},
		"slower than bursts and the rest": {100, bursts(3000, 2000, 1), steady(2), 4500},
	} {
		t.Run(name, func(t *testing.T) {
			var trend Trend
			arrived, read, gotMs := tt.history, uint64(0), never
			for ms := 0; ms < 60_000 && gotMs == never; ms++ {
				n := tt.arrives(ms)
				if n > 0 && trend.TooSlow(time.Duration(ms)*time.Millisecond, arrived, read) {
					gotMs = ms
				}
				arrived += n
				read = min(arrived, read+tt.read(ms))
			}
			if diff := cmp.Diff(tt.wantMs, gotMs); diff != "" {
				t.Errorf("too slow after so many ms (-want +got):\n%s", diff)
			}
		})
	}
}
