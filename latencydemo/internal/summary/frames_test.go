package summary

import (
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

func TestSharedFrames(t *testing.T) {
	for _, tt := range []struct {
		batch    int
		perFrame float64
		want     string
	}{
		{1, 0, ""},
		{1, 1, ""},
		{1, 48.26, "frames 48.3 messages shared a frame on average: the client joins those that wait; n=900"},
		{64, 64, ""},
	} {
		s := summary{Page: display.NewPage(io.Discard), run: new(runrecord.Record)}
		s.run.Case.Batch, s.run.Rates.MessagesPerFrame, s.run.Counts.Published = tt.batch, tt.perFrame, 900
		s.sharedFrames()
		if diff := cmp.Diff(tt.want, strings.Join(strings.Fields(s.String()), " ")); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
