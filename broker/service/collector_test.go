package service

import (
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRoomForGarbageFollowsWhatIsScanned(t *testing.T) {
	const mib = 1 << 20
	for name, tt := range map[string]struct {
		current       int
		live, scanned uint64
		want          int
	}{
		"a small heap":          {100, 8 * mib, 1 * mib, 100},
		"payloads":              {100, 40 * mib, 1 * mib, 25},
		"very many payloads":    {100, 1000 * mib, 1 * mib, leastGCPercent},
		"idle connections":      {100, 200 * mib, 180 * mib, 100},
		"both":                  {100, 200 * mib, 100 * mib, 50},
		"a small change":        {50, 200 * mib, 110 * mib, 50},
		"the payloads are gone": {25, 8 * mib, 1 * mib, 100},
	} {
		if diff := cmp.Diff(tt.want, nextGCPercent(tt.current, tt.live, tt.scanned)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestTheUsersGOGCStays(t *testing.T) {
	gcPercent := func() int {
		percent := debug.SetGCPercent(defaultGCPercent)
		debug.SetGCPercent(percent)
		return percent
	}
	payloads := make([]byte, 64*leastGarbage) // never touched, so it takes no memory
	runtime.GC()
	for gogc, want := range map[string][]int{"": {leastGCPercent, defaultGCPercent}, "100": {defaultGCPercent, defaultGCPercent}} {
		t.Setenv("GOGC", gogc)
		p := newCollectorPace()
		p.update()
		during := gcPercent()
		p.restore()
		if diff := cmp.Diff(want, []int{during, gcPercent()}); diff != "" {
			t.Errorf("GOGC=%q: the percentage with many payloads, and afterwards (-want +got):\n%s", gogc, diff)
		}
	}
	runtime.KeepAlive(payloads)
	runtime.GC() // for the next test
}
