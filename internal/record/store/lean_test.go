package store_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

func TestLeanRecordsLackOnlyIntervalsAndSubscribers(t *testing.T) {
	s := write(t, t.TempDir(), gridSession(store.NewSessionID(), time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)))
	for i := range 4 {
		var r runrecord.Record
		fill(reflect.ValueOf(&r).Elem())
		r.Schema, r.RunID, r.SessionID = runrecord.Schema, fmt.Sprint("run-", i), &s.SessionID
		r.Host.Facts, r.Env = fmt.Appendf(nil, `{"cores":%d}`, i/2), map[string]string{"FELIX_TOKEN": "a secret"}
		r.Config.Broker = map[string]runrecord.Setting{"log_capacity": {Value: i % 2}}
		r.Conns = append(r.Conns, make([]runrecord.Conn, i)...)
		if err := store.Append(s.RecordsPath(), &r); err != nil {
			t.Fatal(err)
		}
	}
	want, err := store.NewSessionReader(t.Errorf).All(s, store.RecordsFile)
	if err != nil || len(want) != 4 {
		t.Fatalf("%d records, %v", len(want), err)
	}
	for _, r := range want {
		r.Intervals, r.Subscribers = nil, store.SummaryOf(r).Subscribers
	}
	got, err := store.NewSessionReader(t.Errorf).Lean(s)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
