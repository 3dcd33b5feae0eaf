package calm_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/pause"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

// ending notes how a test would have ended.
type ending struct {
	testing.TB
	failed, skipped bool
	why             string
}

func (e *ending) Attr(_, value string) { e.why = value }
func (e *ending) Fatal(...any)         { e.failed = true }
func (e *ending) Skipf(string, ...any) { e.skipped = true }

func TestCheck(t *testing.T) {
	withGaps := func(gaps ...[]runrecord.Gap) *runrecord.Record {
		r := &runrecord.Record{Valid: true}
		for _, g := range gaps {
			r.Processes = append(r.Processes, runrecord.Process{Gaps: g})
		}
		return r
	}
	withNoise := func(grade string, steal float64) *runrecord.Record {
		return &runrecord.Record{Valid: true, Host: runrecord.Host{Noise: &runrecord.Noise{Grade: grade, Steal: &steal}}}
	}
	none, paused, stopped := []runrecord.Gap{}, []runrecord.Gap{{Ns: 6e8}}, []runrecord.Gap{{Ns: 6e8, Continued: true}}
	noisyWith := func(code finding.Code) *runrecord.Record {
		r := withNoise("contaminated", 0.5)
		r.Valid, r.Findings = false, finding.Findings{code.Reason("a reason")}
		return r
	}

	const never = 0
	for _, tt := range []struct {
		name            string
		record          *runrecord.Record
		rightAt, tries  int
		failed, skipped bool
	}{
		{name: "right on a noisy machine", record: withNoise("noisy", 0), rightAt: 1, tries: 1},
		{name: "right at the second try", record: withNoise("noisy", 0), rightAt: 2, tries: 2},
		{name: "wrong on a quiet machine", record: withNoise("quiet", 0.001), rightAt: 2, tries: 1, failed: true},
		{name: "always stolen from", record: withNoise("quiet", 0.02), rightAt: never, tries: 3, skipped: true},
		{name: "all paused", record: withGaps(paused, nil, paused), rightAt: never, tries: 3, skipped: true},
		{name: "one paused", record: withGaps(paused, none, paused), rightAt: 2, tries: 1, failed: true},
		{name: "stopped by a signal", record: withGaps(stopped), rightAt: 2, tries: 1, failed: true},
		{name: "nothing is known", record: withGaps(nil), rightAt: 2, tries: 1, failed: true},
		{name: "behind on a noisy machine", record: noisyWith(finding.CodeRateNotAchieved), rightAt: 2, tries: 2},
		{name: "a crash on a noisy machine", record: noisyWith(finding.CodeCrash), rightAt: 2, tries: 1, failed: true},
	} {
		end, tries := &ending{TB: t}, 0
		calm.Check(end, func() ([]*runrecord.Record, error) {
			if tries++; tries == tt.rightAt {
				return []*runrecord.Record{tt.record}, nil
			}
			return []*runrecord.Record{tt.record}, errors.New("wrong")
		})
		if (end.why == racetest.SkipDisturbed) != tt.skipped {
			t.Errorf("%s: .ci/run is told %q", tt.name, end.why)
		}
		if tries != tt.tries || end.failed != tt.failed || end.skipped != tt.skipped {
			t.Errorf("%s: %d tries, failed %v, skipped %v; want %d, %v, %v", tt.name, tries, end.failed, end.skipped, tt.tries, tt.failed, tt.skipped)
		}
	}
}

func TestReasons(t *testing.T) {
	slow, lost := finding.CodeRateNotAchieved.Reason("slow"), finding.CodeLost.Reason("lost")
	quiet := &runrecord.Noise{Grade: "quiet", OthersCPU: new(0.0)}
	for _, tt := range []struct {
		name  string
		noise *runrecord.Noise
		delay pause.Cause
		want  finding.Findings
	}{
		{name: "nothing is known", want: finding.Findings{slow, lost}},
		{name: "noisy", noise: &runrecord.Noise{Grade: "noisy"}, want: finding.Findings{lost}},
		{name: "waits on a quiet machine", noise: quiet, delay: pause.Waiting, want: finding.Findings{slow, lost}},
		{name: "waits in a short trial", delay: pause.Waiting, want: finding.Findings{lost}},
		{name: "its own work in a short trial", delay: pause.Busy, want: finding.Findings{slow, lost}},
	} {
		r := &runrecord.Record{Host: runrecord.Host{Noise: tt.noise}}
		r.SetFindings(finding.Findings{slow, lost})
		if tt.delay != "" {
			r.OwnDelays = &runrecord.OwnDelays{Processes: []runrecord.ProcessDelays{{NsByCause: map[string]int64{string(tt.delay): 3e6}}}}
		}
		if diff := cmp.Diff(tt.want.Texts(), calm.Reasons(r).Texts()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
