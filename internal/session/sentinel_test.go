package session

import (
	"testing"
	"time"
)

func TestSentinelProbesBoth(t *testing.T) {
	// Any result above 0 will do, because on a busy machine the probes may hardly get to run.
	r := runSentinel(20 * time.Millisecond)
	if r.err != nil || !(r.cpuRoundsPerSec > 0) || !(r.loopbackBytesPerSec > 0) {
		t.Errorf("%+v: want rounds and bytes a second", r)
	}
	if r := runSentinel(0); r != (sentinelReading{}) {
		t.Errorf("not asked for: %+v", r)
	}
}
