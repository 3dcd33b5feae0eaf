package systemtest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
)

// Stranger publishes a payload to the first stream of s, and returns when the server has it. If the case has subjects, it takes the
// one with the number 1.
type Stranger func(t *testing.T, s *runplan.Spec, payload []byte) error

// strangePayloads has one that is empty, one shorter than a stamp, a long one, and one that has only the phase of a stamp.
func strangePayloads() [][]byte {
	withPhase := make([]byte, stamped.StampLen)
	stamped.Stamp{Tag: 1, Phase: stamped.PhaseMeasure}.Put(withPhase)
	return [][]byte{{}, []byte("hello"), make([]byte, 2000), withPhase}
}

// Disturbed returns h with somebody else who publishes to the stream during the warm-up.
func Disturbed(h Habit, publish Stranger) Habit { return disturbed(h, publish, strangePayloads()) }

func disturbed(h Habit, publish Stranger, payloads [][]byte) Habit {
	edit := h.Spec
	h.Spec = func(t *testing.T, s *runplan.Spec) {
		if edit != nil {
			edit(t, s)
		}
		disturb := sync.OnceFunc(func() {
			for _, payload := range payloads {
				if err := publish(t, s, payload); err != nil {
					t.Errorf("the stranger: %v", err)
				}
			}
		})
		s.Progress = func(p runplan.Progress) {
			if p.Phase == runplan.PhaseWarmup {
				disturb()
			}
		}
	}
	return h
}

// named returns h on a stream that the user has named.
func named(h Habit, name string) Habit {
	edit := h.Spec
	h.Name += ", " + name
	h.Spec = func(t *testing.T, s *runplan.Spec) {
		s.External.StreamNamed = true
		edit(t, s)
	}
	return h
}

// Shared returns two habits on a stream that the user has named. In one, another run of the bench publishes there too, and the record
// must count its message. In the other, somebody else does, which must end every run that can see it, without blame for the server.
func Shared(h Habit, publish Stranger) []Habit {
	readers := func(r *runrecord.Record) int64 {
		if r.Case.Alone() && r.Counts.FinalRead != nil {
			return 1
		}
		return int64(r.Case.Fanout)
	}
	ofAnotherRun := make([]byte, stamped.StampLen)
	stamped.Stamp{Tag: 1, Phase: stamped.PhaseMeasure, Intended: int64(time.Hour), Sent: int64(time.Hour)}.Put(ofAnotherRun)
	beside := named(disturbed(h, publish, [][]byte{ofAnotherRun}), "another run")
	beside.Want = func(t *testing.T, r *runrecord.Record) {
		if r.Counts.Others != readers(r) {
			t.Errorf("%d messages of others, want %d", r.Counts.Others, readers(r))
		}
	}
	intruded := named(Disturbed(h, publish), "somebody else")
	intruded.judge = func(r *runrecord.Record) error {
		if readers(r) == 0 {
			return judge(r)
		}
		if r.Valid || r.MainFinding().Code != finding.CodeOthersPublish || r.HasFault() || r.Counts.Delivered > 0 {
			return fmt.Errorf("%d delivered, with the reasons %q; want an end in the warm-up", r.Counts.Delivered, r.Reasons)
		}
		return nil
	}
	return []Habit{beside, intruded}
}
