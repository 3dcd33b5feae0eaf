package validity

import (
	"testing"

	"felix/internal/plan/workload"
)

func TestEveryRunKindHasItsRules(t *testing.T) {
	for _, kind := range workload.RunKinds {
		if _, found := kindRules[kind]; !found {
			t.Errorf("the kind %s has no row", kind.Name)
		}
	}
}
