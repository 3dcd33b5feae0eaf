package pause

import "testing"

func TestThreadWaitsAgreeWithTheTotal(t *testing.T) {
	w := openThreadWaits()
	defer w.close()
	before, _ := waitedForCPU()
	sum := w.sinceLastCall()
	sum += w.sinceLastCall()
	if after, _ := waitedForCPU(); len(w.threads) < maxWatchedThreads && (sum < before || sum > after) {
		t.Errorf("waited %v, want %v to %v", sum, before, after)
	}
}
