package absolute_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
)

func TestALimitOnTheRecovery(t *testing.T) {
	limit, err := absolute.ParseLimit("recovery < 2s at rate=100:3s+2k:1000ms")
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]bool{"rate=100:3s,2000:1s": true, "rate=100:3s,2000:2s": false, "rate=575": false} {
		if got := limit.Selects(&runrecord.Case{Key: key}); got != want {
			t.Errorf("selects %s: %t", key, got)
		}
	}
	for name, tt := range map[string]struct {
		runrecord.Recovery
		want evidence.Outcome
	}{
		"at once":             {runrecord.Recovery{Bursts: 3, MedianNs: new(int64(0))}, evidence.Pass},
		"too slow":            {runrecord.Recovery{Bursts: 3, MedianNs: new(int64(3e9))}, evidence.Fail},
		"not within the load": {runrecord.Recovery{Bursts: 1, MedianNs: new(int64(1e9)), Unfinished: 1}, evidence.Fail},
		"unknown":             {runrecord.Recovery{Unknown: runrecord.RecoveryNoCalm}, evidence.CannotJudge},
	} {
		if got, shown := limit.Hold([]*runrecord.Record{{Steps: &runrecord.Steps{Recovery: tt.Recovery}}}); got != tt.want {
			t.Errorf("%s: %v, %s", name, got, shown)
		}
	}
}

func TestARecoveryCountsItsBursts(t *testing.T) {
	limit, err := absolute.ParseLimit("recovery < 2s")
	if err != nil {
		t.Fatal(err)
	}
	_, shown := limit.Hold([]*runrecord.Record{{Steps: &runrecord.Steps{Recovery: runrecord.Recovery{Bursts: 3, MedianNs: new(int64(50e6))}}}})
	if diff := cmp.Diff("50.0 ms, n=3 bursts", shown); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
