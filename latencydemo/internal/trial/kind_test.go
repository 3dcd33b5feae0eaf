package trial

import (
	"testing"

	"felix/internal/plan/workload"
)

func TestEveryRunKindHasARow(t *testing.T) {
	for _, kind := range workload.RunKinds {
		if hook, found := kindHooks[kind]; !found {
			t.Errorf("the kind %s has no row", kind.Name)
		} else if hook != nil && kind.Joins {
			t.Errorf("the kind %s joins another, so its hook would never start", kind.Name)
		}
	}
}
