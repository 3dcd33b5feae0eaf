package pause

import "testing"

func TestThreadWaitsAgreeWithTheTotal(t *testing.T) {
	w := openThreadWaits(maxWatchedThreads)
	defer w.close()
	before, _ := waitedForCPU()
	sum := w.sinceLastCall().sum
	sum += w.sinceLastCall().sum
	after, _ := waitedForCPU()
	if least, most := before.since(nil).sum, after.since(nil).sum; len(w.threads) < maxWatchedThreads && (sum < least || sum > most) {
		t.Errorf("waited %v, want %v to %v", sum, least, most)
	}
}
