package table_test

import (
	"strings"
	"testing"

	"felix/internal/judge/bycase"
	"felix/internal/show/table"
	"felix/internal/testkit/casetest"
)

func TestObscuredPercentileIsLeftOutOrMarked(t *testing.T) {
	for obscured, want := range map[int]string{1: "800.0 us (n=4)", 2: "800.0 us (bench)", 5: "ms (bench)"} {
		var b strings.Builder
		if err := (table.Table{Cases: bycase.Group(casetest.WithObscuredP99(obscured, 5))}).Write(&b); err != nil {
			t.Fatal(err)
		}
		if got := b.String(); !strings.Contains(got, want) || strings.Contains(got, "a percentile with this mark") != (obscured > 1) {
			t.Errorf("%d of 5 trials are obscured: want %q in\n%s", obscured, want, got)
		}
	}
}
