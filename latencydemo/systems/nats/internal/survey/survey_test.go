package survey

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

func TestLimitsThatCannotBeWatchedAreDoubts(t *testing.T) {
	const flood, acked = workload.LoadFlood, workload.AcksPerMessage
	for name, tt := range map[string]struct {
		c      workload.Case
		maxAge time.Duration
		want   []string
	}{
		"a flood without acks":      {c: workload.Case{Load: flood, Acks: workload.AcksNone}, want: []string{"max_buffered_msgs"}},
		"a flood with acks":         {c: workload.Case{Load: flood, Acks: acked}},
		"a flood of large messages": {c: workload.Case{Load: flood, Acks: acked, Payload: 100_000}, want: []string{"max_buffered_msgs"}},
		"a low rate without acks":   {c: workload.Case{Rate: 1000, Acks: workload.AcksNone}},
		"a short age":               {maxAge: time.Minute, want: []string{"max_age"}},
		"a long age":                {maxAge: 24 * time.Hour},
	} {
		tt.c.Publishers, tt.c.PubConns, tt.c.Streams = 1, 1, 1
		v := newSurvey(&driver.Trial{Case: tt.c, Set: map[string]string{natsserver.SetMaxUnacked: "4000"}}, &driver.Server{})
		info := &jetstream.StreamInfo{Config: jetstream.StreamConfig{Name: "a", MaxAge: tt.maxAge}, State: jetstream.StreamState{Consumers: 1}}
		err := v.follow(t.Context(), info, route{}, nil, nil)
		var got []string
		for _, limit := range []string{"max_buffered_msgs", "max_age"} {
			if strings.Contains(strings.Join(v.always.Doubts, "\n"), limit) {
				got = append(got, limit)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestTransformedFilterMatchesAllThatItCanBecome(t *testing.T) {
	for _, tt := range []struct{ filter, source, destination, want string }{
		{"a.in", "a.>", "b.>", "b.in"},
		{"a.in.*", "", "b.>", "b.a.in.*"},
		{">", "a.*.>", "b.$1.>", "b.*.>"},
		{"a.in", "*.*", "{{wildcard(2)}}.{{ Wildcard(1) }}", "in.a"},
		{"a.in", "a.*", "b.{{partition(3,1)}}.$1", "b.*.in"},
		{"a.i-n", "a.*", "b.{{split(1,-)}}.c", "b.>"},
		{"a.in", "c.>", "b.>", ""},
	} {
		got := route{filter: tt.filter}.transformed(jetstream.SubjectTransformConfig{Source: tt.source, Destination: tt.destination})
		if diff := cmp.Diff(tt.want, got.filter); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt, diff)
		}
	}
}
