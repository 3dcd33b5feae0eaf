package role

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/transport"
	"felix/latencydemo/internal/measure"
)

func TestLongSeriesHaveLinesOfTheirOwn(t *testing.T) {
	const long = 50_000
	result := func() *Result {
		series := func(b byte, n int) measure.ReceiverResult {
			return measure.ReceiverResult{Series: bytes.Repeat([]byte{b}, n)}
		}
		return &Result{
			Senders:   []measure.SenderResult{{Series: series(1, long).Series, Completed: new(series(2, long))}},
			Receivers: []ReceiverResult{{ReceiverResult: series(3, 5)}, {ReceiverResult: series(4, long)}},
			Conns:     slices.Repeat([]transport.Timeline{{}, {Samples: slices.Repeat([]transport.ConnStats{{PacketsSent: 6}}, 100)}}, 9),
			Replies:   &Replies{Receivers: []measure.ReceiverResult{series(5, long)}},
		}
	}
	var got *Result
	var before []SeriesLine
	for sent := range result().AsLines() {
		text, err := json.Marshal(sent)
		var l Line
		if err == nil {
			err = json.Unmarshal(text, &l)
		}
		if err != nil || len(text) > 2*long {
			t.Fatalf("a line of %d bytes: %v", len(text), err)
		}
		if got = l.Result; got == nil {
			before = append(before, *l.Series)
		}
	}
	got.Restore(before)
	if diff := cmp.Diff(result().Conns, got.Conns); diff != "" {
		t.Errorf("connections (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(result().series(), got.series()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
