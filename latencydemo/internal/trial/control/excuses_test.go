package control

import (
	"testing"

	"felix/internal/plan/workload"
)

func TestEveryRunKindHasItsExcuses(t *testing.T) {
	for _, kind := range workload.RunKinds {
		if _, found := kindExcuses[kind]; !found {
			t.Errorf("the kind %s has no row", kind.Name)
		}
	}
}
