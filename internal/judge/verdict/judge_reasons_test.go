package verdict

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// A latencydemo from go install has no digest of its harness. That cannot matter if it has measured both servers.
func TestOneProgramNeedsNoVersionOfItsHarness(t *testing.T) {
	unknown := []string{"2 of 2 trials do not record the version of the benchmark harness"}
	for name, tt := range map[string]struct {
		base, head string
		want       []string
	}{
		"one program":      {"aa", "aa", nil},
		"two programs":     {"aa", "bb", unknown},
		"unknown programs": {"", "", unknown},
	} {
		trialOf := func(sum string) armTrial {
			r := &runrecord.Record{Build: runrecord.Build{BinarySHA256: optional.NonZero(sum)}, Host: runrecord.Host{Fingerprint: "one"}}
			return armTrial{Record: r, judgedAs: &r.Case}
		}
		if diff := cmp.Diff(tt.want, Wording{}.All(trialNotes([]armTrial{trialOf(tt.base), trialOf(tt.head)}))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
