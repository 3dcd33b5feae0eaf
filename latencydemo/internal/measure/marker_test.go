package measure_test

import (
	"testing"

	"felix/latencydemo/internal/measure"
)

// A check beside a running trial made that trial invalid, by a message "of another run".
func TestMarkersAreNotCounted(t *testing.T) {
	if origin, ok := measure.ParseMarker(measure.Marker(7)); origin != 7 || !ok {
		t.Errorf("ParseMarker = %d, %v; want 7", origin, ok)
	}
	r := newReceiver(t, "s", 2, 2, 64)
	r.Mark(start)
	r.RecordBatch([][]byte{measure.Marker(0), append(measure.Marker(0), 0)}, start)
	if got := r.Result(); got.Foreign != 1 || got.Corrupt != 0 || got.Delivered != 0 {
		t.Errorf("%d foreign, %d corrupt, %d delivered; want only the longer one as foreign", got.Foreign, got.Corrupt, got.Delivered)
	}
}
