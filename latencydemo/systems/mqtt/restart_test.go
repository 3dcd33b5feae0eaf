package mqtt

import (
	"testing"
	"time"
)

func TestUptimeTellsARestart(t *testing.T) {
	for _, tt := range []struct {
		before, passed, after int // in seconds
		want                  bool
	}{{500, 22, 522, false}, {500, 22, 521, false}, {0, 22, 22, false}, {500, 22, 11, true}, {11, 200, 190, true}} {
		before := statistics{uptime: time.Duration(tt.before) * time.Second}
		after := statistics{at: before.at.Add(time.Duration(tt.passed) * time.Second), uptime: time.Duration(tt.after) * time.Second}
		if got := after.restartedSince(before); got != tt.want {
			t.Errorf("%+v: restarted %t", tt, got)
		}
	}
}
