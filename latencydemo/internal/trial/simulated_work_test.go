package trial_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

const workTime = 5 * time.Millisecond

// working returns a trial whose subscribers take workTime for each message.
func working(t *testing.T, d time.Duration, c workload.Case) runplan.Spec {
	c.Payload = 256
	return lasting(d, labCase(t, c, map[string]string{"slow": "*:" + workTime.String()}))
}

func TestLatenciesOfSubscribersThatWork(t *testing.T) {
	for name, tt := range map[string]struct {
		c   workload.Case
		max time.Duration
	}{
		"a message's own time is left out": {workload.Case{Rate: 100}, delivery},
		"that of its batch counts":         {workload.Case{Rate: 100, Batch: 4}, delivery + 3*workTime},
		"a round trip includes it":         {workload.Case{Reply: true}, 2*delivery + workTime},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				r := run(t, t.Context(), m.Host(working(t, time.Second, tt.c)))
				mustBeFlawless(t, r)
				wantTime(t, "the longest latency", r.Latency.EndToEnd.MaxNs, tt.max)
				if len(r.Episodes) > 0 {
					t.Errorf("episodes %+v in an even run", r.Episodes)
				}
			})
		})
	}
}

// The drain takes four times as long as the load, and far longer than the idle timeout.
func TestSubscribersThatCannotKeepUpAreNamed(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := working(t, 2*time.Second, workload.Case{Rate: 1000})
		s.Sizes.IdleTimeout = time.Second
		r := run(t, t.Context(), m.Host(s))
		want := finding.Findings{{
			Code: finding.CodeSubscribersBusy, Blame: finding.BlameCase, Invalidates: true,
			Text:   "subscribers-busy: at 5ms a message (--slow), a subscriber takes at most 200 msg/s, and the load brings 1000 msg/s",
			Hint:   "try --rate 100; or --streams 8; or at most 700 us a message",
			Advice: &advice.Advice{advice.Set("rate", 100), advice.Set("streams", 8), advice.Say("at most 700 us a message")},
		}}
		if d := cmp.Diff(want, r.AllFindings().Reasons()); d != "" {
			t.Error(d)
		}
		if c := r.Counts; c.Delivered != 2000 || c.Lost != 0 || optional.OrZero(r.Bottleneck).Code != runrecord.BottleneckClients {
			t.Errorf("delivered %d of 2000, lost %d, bottleneck %+v", c.Delivered, c.Lost, r.Bottleneck)
		}
	})
}

func TestWorkSetsTheRateOfASaturatingLoad(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		r := run(t, t.Context(), m.Host(working(t, 2*time.Second, workload.Case{Streams: 3})))
		mustBeFlawless(t, r)
		if got := *r.Rates.DeliveredMsgsPerSec; !within(0.02, got, 600) || !strings.Contains(optional.OrZero(r.Bottleneck).Evidence, "at 5ms") {
			t.Errorf("%.0f messages/s, bottleneck %+v; want 600, and the 5 ms", got, r.Bottleneck)
		}
	})
}

// Random arrivals queue up in front of a busy subscriber. So do those of a stall, but they have waited for something else first.
func TestOnlyTheWaitForWorkIsPlanned(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		const stall = 600 * time.Millisecond
		s := working(t, 30*time.Second, workload.Case{Rate: 140, Arrival: workload.ArrivalPoisson})
		s.Sizes.Seed = 10 // its longest queue takes over 50 ms, far above the limit of an episode, which varies around 35 ms
		r := run(t, t.Context(), m.Host(meanwhile(s, func() { m.Pause(stall, false) }, 10*time.Second)))
		var planned, others []time.Duration
		for _, e := range r.Episodes {
			if e.Evidence.Planned == "--slow" {
				planned = append(planned, time.Duration(e.MaxNs))
			} else {
				others = append(others, time.Duration(e.MaxNs))
			}
		}
		if len(planned) == 0 || len(others) != 1 || others[0] < stall/2 {
			t.Errorf("planned episodes of %v, and others of %v; want some, and the stall alone", planned, others)
		}
	})
}

// Busy subscribers excuse no loss of a server that should have waited for them.
func TestLossBesideBusySubscribersIsAFault(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := working(t, time.Second, workload.Case{Rate: 400, Acks: workload.AcksNone})
		s.Simulated = &runplan.SimulatedBroker{LoseEvery: 50}
		r := run(t, t.Context(), m.Host(s))
		if !r.Has(finding.CodeSubscribersBusy) || r.MainFinding().Cause() != finding.CauseLost {
			t.Errorf("findings %+v: want the loss before the busy subscribers", r.AllFindings().Reasons())
		}
	})
}

// The server is never late. Each burst leaves the subscriber 200 messages. The first run ends with a burst.
func TestABurstThatTheSubscribersWorkOff(t *testing.T) {
	for _, rate := range []string{"0:3s,400:1s", "400:1s,100:3s"} {
		t.Run(rate, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := working(t, 16*time.Second, inSteps(t, rate, 0, workload.Case{}).Case)
				r := run(t, t.Context(), m.Host(s))
				mustBeFlawless(t, r)
				if got := strings.Join(runkind.RecoveryLines(r), "\n"); !strings.Contains(got, "our own subscribers, which cannot follow") {
					t.Errorf("%s: the recovery passes for the server's:\n%s", rate, got)
				}
			})
		})
	}
}
