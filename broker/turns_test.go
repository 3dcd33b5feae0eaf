package broker

import (
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

func TestStreamsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table turnTable
		events := make(chan string, 20)
		join := func(name, tenant string, generation uint64) *streamTurn {
			turn := table.Join(seriesKey{tenant, "w"}, generation, nil, nil, func() { events <- name + " is stopped" })
			go func() {
				if turn.Await(nil) {
					events <- name + " is served"
				} else {
					turn.Leave()
				}
			}()
			synctest.Wait()
			return turn
		}
		first := join("first", "a", 0)
		join("second", "a", 1)
		fourth := join("fourth", "a", 3)
		join("third", "a", 2)
		join("other", "b", 9).Leave()
		first.Leave()
		synctest.Wait()
		fourth.Leave()

		var got []string
		for len(events) > 0 {
			got = append(got, <-events)
		}
		want := []string{"first is served", "first is stopped", "second is stopped", "other is served", "fourth is served"}
		if diff := cmp.Diff(want, got); diff != "" || len(table.series) > 0 {
			t.Errorf("%d series are left; events (-want +got):\n%s", len(table.series), diff)
		}
	})
}
