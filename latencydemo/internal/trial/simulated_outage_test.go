package trial_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/judge/evidence"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

func wholeSeconds(ns int64) int { return int(time.Duration(ns).Round(time.Second).Seconds()) }

// soak returns a trial whose clients give a silent connection up after 5 s.
func soak(d time.Duration, c workload.Case) runplan.Spec {
	c.Payload, c.TransportSet = 256, map[string]string{"keep_alive_ms": "2000", "idle_timeout_ms": "5000"}
	s := lasting(d, c)
	s.Sizes.IdleTimeout = 0
	return s
}

func TestLongRunGoesOnAfterEachOutage(t *testing.T) {
	racetest.HeavyButRaced(t)
	steps := workload.RateProfile{{Rate: 20, Length: 4 * time.Second}, {Rate: 40, Length: time.Second}}
	for name, c := range map[string]workload.Case{
		"even": {Rate: 20}, "steps": {RateProfile: steps}, "many": {Rate: 40, Publishers: 2, Fanout: 2}, "alone": {Rate: 20, NoSubscribers: true},
		"replies": {Rate: 20, Reply: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				const cut = 8 * time.Second
				s := meanwhile(soak(time.Minute, c), func() { m.Cut(cut) }, 10*time.Second, 35*time.Second)
				l := listenTo(t, &s, runplan.ReportEvery)
				r := run(t, t.Context(), m.Host(s))
				if r.Outages == nil {
					t.Fatalf("reasons %q", r.Reasons)
				}
				var limits absolute.Limits
				for _, text := range []string{"p90 < 1ms", "p50 < 10us"} {
					if err := limits.Set(text); err != nil {
						t.Fatal(err)
					}
				}
				v := absolute.Run{Trials: []*runrecord.Record{r}, Limits: limits}.Judge()
				type result struct {
					Reasons                     []string
					ByClock, Lengths            []int
					Lasted, Lines, Stored, Exit int
					Lost, InDoubt               int64
					Limits                      [2]evidence.Outcome
					Fault, KnowsRecovery        bool
				}
				got := result{
					Reasons: r.ReasonKinds(), Lasted: wholeSeconds(r.Rates.WindowNs), Lines: len(l.matching(`^(outage) at`)), Exit: v.ExitCode(),
					Limits: [2]evidence.Outcome{v.Limits[0].Answer, v.Limits[1].Answer}, Stored: optional.OrZero(l.stored(t).Outages).Count,
					Fault: r.HasFault(), KnowsRecovery: runrecord.WorstRecovery.Value(r) <= float64(runrecord.RecoveryMargin),
				}
				for _, o := range r.Outages.First {
					got.ByClock, got.Lengths = append(got.ByClock, wholeSeconds(int64(o.Time.Sub(r.TimeZero)))), append(got.Lengths, wholeSeconds(o.Ns))
					got.Lost, got.InDoubt = got.Lost+optional.OrZero(o.Lost), got.InDoubt+o.InDoubt
				}
				want := result{
					Reasons: []string{"outage"}, ByClock: []int{10, 35}, Lengths: []int{8, 8}, Lasted: 60, Lines: 4, Stored: 2, Exit: 1,
					Lost: r.Counts.Lost, InDoubt: runrecord.OfAllCauses(r.Counts.Failed),
					Limits: [2]evidence.Outcome{evidence.Pass, evidence.Fail}, Fault: true, KnowsRecovery: c.Uneven(),
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("reasons %q, steps %+v, outages %+v (-want +got):\n%s", r.Reasons, r.Steps, r.Outages, diff)
				}
			})
		})
	}
}

// The clients have their default timers, by which they would notice a dead connection after 40 s.
func TestOutagesAreTheGapsThatTheNetworkSaw(t *testing.T) { compareSchedules(t, 1) }

func TestOutagesOfManySchedules(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	compareSchedules(t, 60)
}

func compareSchedules(t *testing.T, seeds uint64) {
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) { compareOutagesWithGaps(t, m, seed) })
		})
	}
}

func compareOutagesWithGaps(t *testing.T, m *trialtest.Machine, seed uint64) {
	const payload, tolerance, idle = 900, 500 * time.Millisecond, workload.DefaultIdleTimeout
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(least, most time.Duration) time.Duration {
		return least + time.Duration(random.Int64N(int64(most-least)))
	}
	var cuts []time.Duration
	cut := func() {
		if forgets := (len(cuts)+int(seed))%2 == 0; forgets {
			cuts = append(cuts, between(time.Second, 2*idle))
			m.Forget(cuts[len(cuts)-1])
		} else {
			cuts = append(cuts, between(idle+time.Second, 2*idle))
			m.Cut(cuts[len(cuts)-1])
		}
	}
	var gaps []time.Duration
	var last, resumed time.Time
	m.Witness(func(datagram []byte) {
		if oneMessage := payload <= len(datagram) && len(datagram) < payload+200; !oneMessage {
			return
		}
		if gap := time.Since(last); len(cuts) > 0 && gap > tolerance {
			if stray := last.Sub(resumed); stray < time.Second { // an old message divides no gap
				gaps[len(gaps)-1] += stray + gap
			} else {
				gaps = append(gaps, gap)
			}
			resumed = time.Now()
		}
		last = time.Now()
	})
	// A lossless broker would add gaps of its own to the schedule: see TestForgottenSubscriberHoldsALosslessStream.
	s := lasting(time.Minute, workload.Case{Payload: payload, Rate: 50, Fanout: 1 + random.IntN(2), Policy: workload.PolicyProduction})
	s.Sizes.IdleTimeout = 0
	r := run(t, t.Context(), m.Host(meanwhile(s, cut, between(time.Second, 4*time.Second), 22*time.Second, between(40*time.Second, 43*time.Second))))
	if r.Outages == nil {
		t.Fatalf("reasons %q", r.Reasons)
	}
	type result struct {
		Lengths     []time.Duration
		Reasons     []string
		Unexplained int64
		SlowRest    bool
	}
	got := result{Reasons: r.ReasonKinds(), Unexplained: r.Counts.Lost - r.Outages.Lost, SlowRest: *r.Outages.Rest.Latency.MaxNs > int64(time.Millisecond)}
	for i, o := range r.Outages.First {
		got.Lengths = append(got.Lengths, time.Duration(o.Ns))
		if i < len(cuts) && got.Lengths[i] > cuts[i]+time.Second && (o.Publishers || o.Subscribers) && o.ClientTimeout == "" {
			t.Errorf("a cut of %v has become an outage of %v, which names no timeout", cuts[i], got.Lengths[i])
		}
	}
	near := cmp.Comparer(func(a, b time.Duration) bool { return (a - b).Abs() <= tolerance })
	if diff := cmp.Diff(result{Lengths: gaps, Reasons: []string{"outage"}}, got, near); diff != "" || len(gaps) != len(cuts) {
		t.Errorf("cuts %v, gaps %v, outages %+v (-want +got):\n%s", cuts, gaps, r.Outages, diff)
	}
}

// The broker cannot tell a forgotten subscriber from a slow one before its idle timeout. If it may drop nothing, the stream stands
// still from when that subscriber's queue is full. That is a gap in the deliveries, and so an outage.
func TestForgottenSubscriberHoldsALosslessStream(t *testing.T) {
	racetest.HeavyButRaced(t)
	type outage struct{ CutOff, Ended bool }
	for policy, want := range map[workload.LossPolicy][]outage{
		workload.PolicyLossless:   {{CutOff: true, Ended: true}, {Ended: true}},
		workload.PolicyProduction: {{CutOff: true, Ended: true}},
	} {
		t.Run(policy.String(), func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := lasting(time.Minute, workload.Case{Payload: 900, Rate: 100, Policy: policy})
				s.Sizes.IdleTimeout = 0
				r := run(t, t.Context(), m.Host(meanwhile(s, func() { m.Forget(time.Second) }, 2*time.Second)))
				var got []outage
				for _, o := range optional.OrZero(r.Outages).First {
					got = append(got, outage{CutOff: o.Publishers || o.Subscribers, Ended: o.Ended})
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("outages %+v (-want +got):\n%s", r.Outages, diff)
				}
			})
		})
	}
}

func TestSilenceIsAnOutageWithoutSubscribersToo(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := lasting(time.Hour, workload.Case{Payload: 256, Rate: 20, NoSubscribers: true})
		s.Sizes.Total, s.Sizes.IdleTimeout = 240, 0
		r := run(t, t.Context(), m.Host(meanwhile(s, func() { m.Forget(time.Second) }, 2*time.Second)))
		if o := optional.OrZero(r.Outages).First; len(o) != 1 || wholeSeconds(o[0].Ns) != 7 || o[0].ClientTimeout != "--idle-timeout 5s" {
			t.Errorf("outages %+v, want one of the idle timeout, the time of 20 messages and that of a roll call", o)
		}
	})
}

// New connections work as soon as the old ones do. None of those may be given up, or the messages in it would be lost.
func TestHeldUpConnectionsLoseNothing(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := lasting(time.Minute, workload.Case{Payload: 256, Rate: 20})
		s.Sizes.IdleTimeout = 0
		r := run(t, t.Context(), m.Host(meanwhile(s, func() { m.Pause(12*time.Second, false) }, 10*time.Second)))
		type result struct {
			Delivered int64
			CutOff    bool
		}
		got := result{Delivered: r.Counts.Delivered}
		for _, o := range optional.OrZero(r.Outages).First {
			got.CutOff = got.CutOff || o.Publishers || o.Subscribers
		}
		if diff := cmp.Diff(result{Delivered: 1200}, got); diff != "" {
			t.Errorf("outages %+v (-want +got):\n%s", r.Outages, diff)
		}
	})
}

func TestServerThatStaysAwayEndsTheRun(t *testing.T) {
	type result struct {
		Cause           finding.Cause
		Outages, Waited int
	}
	for duration, want := range map[time.Duration]result{
		8 * time.Hour:    {finding.CauseHang, 1, 300},
		time.Minute:      {finding.CauseHang, 1, 50},
		59 * time.Second: {finding.CauseCutOff, 0, 0},
	} {
		t.Run(duration.String(), func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := meanwhile(soak(duration, workload.Case{Rate: 20}), func() { m.Cut(24 * time.Hour) }, 10*time.Second)
				r := run(t, t.Context(), m.Host(s))
				outages := optional.OrZero(r.Outages)
				if diff := cmp.Diff(want, result{r.Cause, outages.Count, wholeSeconds(outages.Ns) / 10 * 10}); diff != "" {
					t.Errorf("reasons %q (-want +got):\n%s", r.Reasons, diff)
				}
			})
		})
	}
}

func TestUndisturbedLongRunMeasuresAsAShortOne(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		type result struct {
			Client, Transport map[string]runrecord.Setting
			Flow              runrecord.Flow
			Counts            runrecord.Counts
			Median            *int64
			Outages           *runrecord.Outages
		}
		of := func(d time.Duration) result {
			s := lasting(d, workload.Case{Payload: 256, Rate: 100})
			s.Sizes.Total = 200
			r := run(t, t.Context(), m.Host(s))
			mustBeFlawless(t, r)
			return result{r.Config.Client, r.Config.Transport, r.Flow, r.Counts, r.Latency.EndToEnd.P50Ns, r.Outages}
		}
		if diff := cmp.Diff(of(59*time.Second), of(time.Minute)); diff != "" {
			t.Errorf("(-short +long):\n%s", diff)
		}
	})
}

func TestRunThatEndsAtACutSaysWhenAndWhy(t *testing.T) {
	for why, s := range map[string]runplan.Spec{
		"that takes a --duration of a minute or more": soak(30*time.Second, workload.Case{Rate: 20}),
		"an outage would pass for the capacity":       soak(0, workload.Case{Rate: 20, Ramp: 60e9}),
	} {
		t.Run(why, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				r := run(t, t.Context(), m.Host(meanwhile(s, func() { m.Cut(time.Hour) }, 2*time.Second)))
				f := r.Findings.First(finding.CodePublishFailed, finding.CodeSubscriberEnded)
				if !strings.Contains(f.Text, r.TimeZero.Local().Format("(at 15:04:")) || !strings.HasSuffix(f.Hint, why) {
					t.Errorf("reasons %q, hint %q", r.Reasons, f.Hint)
				}
			})
		})
	}
}

// The fault's command returns at once. The first cut, of 6 s, is its effect, and the second lasts for 12 s.
func TestCutAfterAPlannedFault(t *testing.T) {
	racetest.HeavyButRaced(t)
	const s = time.Second
	type result struct {
		Outages         int
		Valid, LongStop bool
	}
	for name, tt := range map[string]struct {
		duration time.Duration
		cuts     []time.Duration
		want     result
	}{
		"a late effect":  {60 * s, []time.Duration{25 * s}, result{Valid: true}},
		"an aftershock":  {60 * s, []time.Duration{2 * s, 14 * s}, result{Valid: true, LongStop: true}},
		"long after":     {60 * s, []time.Duration{2 * s, 30 * s}, result{Outages: 1}},
		"in a short run": {50 * s, []time.Duration{2 * s, 30 * s}, result{Outages: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				var length time.Duration
				cut := func() {
					length += 6 * s
					m.Cut(length)
				}
				c := workload.Case{Rate: 20, Fault: workload.Fault{At: s, Run: "true"}}
				r := run(t, t.Context(), m.Host(meanwhile(soak(tt.duration, c), cut, tt.cuts...)))
				stop := optional.OrZero(r.Fault).DeliveryStop
				if stop == nil {
					t.Fatalf("no recovery: %q", r.Reasons)
				}
				if diff := cmp.Diff(tt.want, result{optional.OrZero(r.Outages).Count, r.Valid, wholeSeconds(stop.Ns) >= 12}); diff != "" {
					t.Errorf("reasons %q (-want +got):\n%s", r.Reasons, diff)
				}
			})
		})
	}
}
