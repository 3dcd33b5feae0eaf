package bycase_test

import (
	"fmt"
	"slices"
	"testing"

	"felix/internal/judge/bycase"
)

func TestInOrder(t *testing.T) {
	list := []bycase.MeasuredCase{{ID: "1", Key: "x"}, {ID: "2", Key: "b"}, {ID: "3", Key: "a"}, {ID: "4", Key: "b"}, {ID: "5", Key: "y"}}
	bycase.SortByKeys(list, []string{"a", "b", "c", "a"})
	var got []string
	for _, c := range list {
		got = append(got, c.ID+c.Key)
	}
	if want := "[3a 2b 4b 1x 5y]"; fmt.Sprint(got) != want {
		t.Errorf("SortByKeys = %v, want %s", got, want)
	}
}

// The name of a case must always have its system, also if other factors at their default are left out.
func TestShortNamesHaveTheSystem(t *testing.T) {
	got, _ := bycase.ShortNames([]string{"payload=256 fanout=1 system=felix", "payload=256 fanout=10 system=nats", "payload=1024 fanout=1 rate=2000 system=jetstream"})
	if want := []string{"system=felix", "fanout=10 system=nats", "payload=1024 rate=2000 system=jetstream"}; !slices.Equal(got, want) {
		t.Errorf("names %q, want %q", got, want)
	}
}
