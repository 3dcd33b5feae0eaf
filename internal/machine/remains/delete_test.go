package remains

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDelete(t *testing.T) {
	type outcome struct{ Deleted, Spared, Listed bool }
	deleted, spared := outcome{Deleted: true}, outcome{Spared: true}
	madeUp, named := Object{Name: "latencydemo-1"}, Object{Name: "orders", Named: true, Identity: "1"}
	for _, tt := range []struct {
		name   string
		object Object
		seen   Sighting
		err    error
		exempt bool
		want   outcome
	}{
		{name: "a name of the run's", object: madeUp, want: deleted},
		{name: "that, without the right to ask", object: madeUp, seen: Sighting{Unasked: "no right"}, want: deleted},
		{name: "that, in use", object: madeUp, seen: Sighting{UsedBy: "a group"}, want: spared},
		{name: "a name of the user's", object: named, seen: Sighting{Identity: "1"}, want: deleted},
		{name: "replaced", object: named, seen: Sighting{Identity: "2"}, want: spared},
		{name: "replaced by one without a mark", object: named, want: spared},
		{name: "in use", object: named, seen: Sighting{Identity: "1", UsedBy: "a group"}, want: spared},
		{name: "without the right to ask", object: named, seen: Sighting{Identity: "1", Unasked: "no right"}, want: spared},
		{name: "listed without an identity", object: Object{Name: "orders", Named: true}, want: spared},
		{name: "gone", object: named, seen: Sighting{Gone: true}},
		{name: "no answer", object: madeUp, err: errors.New("timeout"), want: outcome{Listed: true}},
		{name: "an end of a path", object: Object{End: true}, want: spared},
		{name: "that, on the run's own server", object: Object{End: true}, exempt: true, want: deleted},
	} {
		var got outcome
		l := &List{exempt: tt.exempt}
		l.Add(tt.object)
		err := l.Delete(tt.object, func() (Sighting, error) { return tt.seen, tt.err }, func() error { got.Deleted = true; return nil })
		got.Spared, got.Listed = len(l.Spared()) > 0, len(l.All()) > 0
		if diff := cmp.Diff(tt.want, got); diff != "" || err != tt.err {
			t.Errorf("%s: %v (-want +got):\n%s", tt.name, err, diff)
		}
	}
}
