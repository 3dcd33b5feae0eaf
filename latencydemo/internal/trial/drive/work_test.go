package drive

import (
	"testing"
	"time"
)

// Timers are late, which must not add to the mean. Neither an idle time nor a hiccup before it may let messages pass for free.
func TestWorkTakesItsTimeInTheMean(t *testing.T) {
	const messages, us = 1000, time.Microsecond
	for _, tt := range []struct {
		why                      string
		each, late, idle, hiccup time.Duration // the hiccup is that of the first message, after which the subscriber is idle
	}{
		{why: "a full queue", each: 5000 * us, late: 70 * us},
		{why: "lone messages", each: 500 * us, late: 70 * us, idle: time.Second},
		{why: "shorter than a wake-up", each: 20 * us, late: 70 * us},
		{why: "after a hiccup", each: 100 * us, late: 70 * us, hiccup: 15_000 * us},
	} {
		now, late := int64(time.Hour), tt.late+tt.hiccup
		w := newWorker(tt.each, 1, func() int64 { return now }, func(d time.Duration) { now += int64(d + late) })
		w.started.Store(true)
		w.work(t.Context(), now)
		now, late = now+int64(time.Second), tt.late
		var worked time.Duration
		for range messages {
			began := now
			w.work(t.Context(), began)
			worked += time.Duration(now - began)
			now += int64(tt.idle)
		}
		if want := messages * tt.each; (worked - want).Abs() > maxWakeUp {
			t.Errorf("%s: %d messages took %v, want %v", tt.why, messages, worked, want)
		}
	}
}

func TestWorkerKeepsItsLongestSpells(t *testing.T) {
	now := int64(time.Hour)
	w := newWorker(5*time.Millisecond, spellsOfAll, func() int64 { return now }, func(d time.Duration) { now += int64(d) })
	w.started.Store(true)
	for _, burst := range []int{2, 100, 2, 3, 2, 2, 3, 2, 2, 2, 3} {
		for range burst {
			w.work(t.Context(), now)
		}
		now += int64(time.Second)
	}
	spells := w.result()
	if first := time.Duration(spells[0].ToNs - spells[0].FromNs); len(spells) > w.maxSpells || first != 500*time.Millisecond {
		t.Errorf("spells %v: want at most %d, and first that of 500 ms", spells, w.maxSpells)
	}
}
