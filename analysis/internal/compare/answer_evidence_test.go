package compare_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
)

// Four publishers have twice the rate of one. Each world has one cause for that, which only its own evidence may accept.
func TestACauseNeedsItsEvidence(t *testing.T) {
	type state struct{ user, kernel, cwnd, buffered float64 } // CPUs, bytes, and a share
	slow := state{user: 0.3, kernel: 0.7, cwnd: 300e3, buffered: 0.02}
	for _, tt := range []struct {
		world string
		fast  state
		want  []grid.Evidence
	}{
		{"less work in all code", state{0.3, 0.7, 300e3, 0.02}, []grid.Evidence{grid.EvidenceCPU}},
		{"fewer system calls", state{0.6, 0.4, 300e3, 0.02}, []grid.Evidence{grid.EvidenceCPU, grid.EvidenceKernel}},
		{"a second CPU", state{0.6, 1.4, 300e3, 0.02}, []grid.Evidence{grid.EvidenceIdle}},
		{"a larger window", state{0.6, 1.4, 600e3, 0.02}, []grid.Evidence{grid.EvidenceIdle, grid.EvidenceCwnd}},
		{"buffers hold half of the run", state{0.45, 1, 300e3, 0.5}, []grid.Evidence{grid.EvidenceBuffers}},
		{"buffers hold a quarter", state{0.45, 1, 300e3, 0.25}, nil},
		{"nothing was recorded", state{}, nil},
	} {
		s := levels(map[int][]float64{1: {100, 101, 99, 100, 102, 98}, 4: {200, 201, 199, 203, 202, 198}}, func(r *runrecord.Record) {
			const second = 1e9
			x := map[int]state{1: slow, 4: tt.fast}[r.Case.Publishers]
			bytes := *r.Rates.DeliveredBytesPerSec
			r.Rates.WindowNs, r.Counts.Delivered = second, int64(bytes)/int64(r.Case.Payload)
			r.Rates.RunBytes, r.Rates.PeakBacklogBytes = int64(bytes), int64(x.buffered*bytes)
			r.Processes = []runrecord.Process{{UserNs: new(int64(x.user * second)), SystemNs: new(int64(x.kernel * second))}}
			r.Conns = []runrecord.Conn{{Busiest: true, CwndMeanBytes: new(int64(x.cwnd))}}
		})
		var accepted []grid.Evidence
		for _, evidence := range []grid.Evidence{grid.EvidenceCPU, grid.EvidenceKernel, grid.EvidenceIdle, grid.EvidenceCwnd, grid.EvidenceBuffers} {
			const cause = "this is why"
			a := compare.AnswerQuestions([]grid.Question{{
				Factor: "publishers", Levels: []string{"1", "4"}, Keys: []string{keyWith(1), keyWith(4)},
				Answers: map[grid.Trend]string{grid.Rises: cause}, Evidence: map[grid.Trend]grid.Evidence{grid.Rises: evidence},
			}}, s)[0]
			drawn := a.Finding() == cause
			if drawn {
				accepted = append(accepted, evidence)
			}
			if !strings.HasPrefix(a.Sentence(), "delivered rises by") || strings.Contains(a.Sentence(), cause) != drawn {
				t.Errorf("%s, %s: %q beside the finding %q", tt.world, evidence, a.Sentence(), a.Finding())
			}
		}
		if diff := cmp.Diff(tt.want, accepted); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.world, diff)
		}
	}
}

func keyWith(publishers int) string {
	c := flood(1).Case.Case
	c.Publishers = publishers
	return c.Key()
}
