package compare

import (
	"testing"

	"felix/internal/cells"
	"felix/internal/cells/cellstest"
	"felix/internal/runrecord"
)

func TestObscuredPercentileIsNotCompared(t *testing.T) {
	m := Matched{Base: &cells.Group(cellstest.WithObscuredP99(0, 8))[0], Head: &cells.Group(cellstest.WithObscuredP99(8, 8))[0]}
	for _, r := range m.compareUnpaired(cells.NewSpeedEffects()) {
		if (r.Finding == NotJudged) != (r.Metric == runrecord.P99) {
			t.Errorf("%s: %s, want only p99 not judged", r.Label, r.Finding)
		}
	}
}
