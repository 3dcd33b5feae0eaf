package trial_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli/failures"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// drip keeps the idle timeout from ending a phase, even on two legs.
const drip = 2200 * time.Millisecond

func onLogServer(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { simulated(t, func(t *testing.T, _ *trialtest.Machine) { test(t) }) })
}

// simulatedKinds returns a trial of each kind of run. A crowd needs a process of its own, so systemtest covers its kinds on the real clock.
func simulatedKinds(t *testing.T) map[*workload.RunKind]runplan.Spec {
	t.Helper()
	specs := map[*workload.RunKind]runplan.Spec{
		workload.LatencyRun:    small(workload.Case{}),
		workload.ThroughputRun: small(workload.Case{Load: workload.LoadSaturate}),
		workload.RampRun:       lasting(0, workload.Case{Rate: 200, Ramp: workload.Ramp(time.Second)}),
		workload.BacklogRun:    lasting(0, workload.Case{Rate: 200, Payload: 100, Backlog: 100_000}),
		workload.ConsumeRun:    lasting(0, workload.Case{Payload: 100, Backlog: 100_000}),
		workload.FaultRun:      lasting(0, workload.Case{Rate: 20, Fault: workload.Fault{At: time.Second, Run: "true"}}),
		workload.AloneRun:      small(workload.Case{NoSubscribers: true, Rate: 200}),
		workload.StepsRun:      lasting(0, workload.Case{RateProfile: workload.RateProfile{{Length: time.Second}, {Rate: 200, Length: time.Second}}}),
		workload.ReplyRun:      small(workload.Case{Reply: true, Rate: 200}),
	}
	for _, kind := range workload.RunKinds {
		if _, has := specs[kind]; !has && !slices.Contains([]*workload.RunKind{workload.ConnectRun, workload.IdleRun, workload.ChurnRun}, kind) {
			t.Errorf("no run of the kind %q", kind.Name)
		}
	}
	return specs
}

func TestEveryKindEndsWithinItsBound(t *testing.T) {
	racetest.Heavy(t)
	specs := simulatedKinds(t)
	habits := map[string]func(*logServer){
		"acks of the warm-up":       func(s *logServer) { s.acksEvery[stamped.PhaseWarmup] = drip },
		"deliveries of the warm-up": func(s *logServer) { s.deliversEvery[stamped.PhaseWarmup] = drip },
		"acks":                      func(s *logServer) { s.acksEvery[stamped.PhaseMeasure] = drip },
		"deliveries":                func(s *logServer) { s.deliversEvery[stamped.PhaseMeasure], s.readsEvery = drip, drip },
		"final read":                func(s *logServer) { s.loses, s.readsEvery = thirdOf(""), 2*drip },
	}
	for kind := range specs {
		for name, trickle := range habits {
			onLogServer(t, kind.Name+"/"+name, func(t *testing.T) {
				var server logServer
				trickle(&server)
				s := server.host(t, specs[kind])
				s.Sizes.Warmup = smallTotal
				bound := resolve(t, s).Times().Longest()
				r := run(t, t.Context(), s)
				unharmed := kind == workload.AloneRun && name == "deliveries of the warm-up"
				if time.Duration(r.DurationNs) > bound || r.Valid != unharmed || r.Counts.Lost > 0 || r.Error != nil ||
					r.Has(finding.CodeLost, finding.CodeUnaccounted, finding.CodeNotStored) || r.Has(finding.CodeNotVerified) && server.loses == nil {
					t.Errorf("after %v of %v: %d lost, reasons %q", time.Duration(r.DurationNs), bound, r.Counts.Lost, r.Reasons)
				}
			})
		}
	}
}

func TestAHandfulOfMessagesExcusesNoRate(t *testing.T) {
	for name, tt := range map[string]struct {
		rate      float64
		acksEvery time.Duration
		missed    bool
	}{
		"the server takes few": {100, drip, true},
		"the schedule has few": {0.5, 0, false},
	} {
		onLogServer(t, name, func(t *testing.T) {
			var server logServer
			server.acksEvery[stamped.PhaseMeasure] = tt.acksEvery
			s := server.host(t, lasting(8*time.Second, workload.Case{Rate: tt.rate}))
			s.Sizes.Warmup = 1
			r := run(t, t.Context(), s)
			type outcome struct{ HasRate, Valid, Missed bool }
			got := outcome{r.Rates.PublishedMsgsPerSec != nil, r.Valid, r.Has(finding.CodeRateNotAchieved)}
			if diff := cmp.Diff(outcome{Valid: !tt.missed, Missed: tt.missed}, got); diff != "" {
				t.Errorf("(-want +got):\n%s%q", diff, r.Reasons)
			}
		})
	}
}

// thirdOf selects the third measured message of the streams whose name has part in it.
func thirdOf(part string) func(string, stamped.Stamp) bool {
	return func(stream string, s stamped.Stamp) bool {
		return strings.Contains(stream, part) && s.Phase == stamped.PhaseMeasure && s.Seq == 2
	}
}

// The server acks at once, and delivers two messages a second. The publisher waits for acks only.
func TestSubscribersFallBehind(t *testing.T) {
	type outcome struct {
		Told, Reasons    []string
		Lost, NotAwaited int64
	}
	for name, tt := range map[string]struct {
		phase stamped.Phase
		loses func(string, stamped.Stamp) bool
		want  outcome
	}{
		"in the warm-up": {stamped.PhaseWarmup, nil, outcome{
			Told: []string{runplan.PhaseWarmup}, Reasons: []string{"the subscribers fell behind in the warm-up"},
		}},
		"in the measurement": {stamped.PhaseMeasure, nil, outcome{
			Told: []string{runplan.PhaseDrain}, Reasons: []string{"the subscribers fell behind"}, NotAwaited: 618,
		}},
		"and a message is skipped": {stamped.PhaseMeasure, thirdOf(""), outcome{
			Told: []string{runplan.PhaseDrain}, Reasons: []string{"the subscribers fell behind", "subscriber 0.0"}, Lost: 1, NotAwaited: 617,
		}},
	} {
		onLogServer(t, name, func(t *testing.T) {
			server := logServer{forgetful: true, loses: tt.loses}
			server.deliversEvery[tt.phase] = time.Second / 2
			var got outcome
			s := server.host(t, small(workload.Case{Payload: 2500, Load: workload.LoadClosed}))
			s.Sizes.WarmupTime = 100 * time.Millisecond // whose messages would take less than a minute
			s.Overrun = func(o failures.Overrun) { got.Told = append(got.Told, o.Phase) }
			r := run(t, t.Context(), s)
			got.Lost, got.NotAwaited = r.Counts.Lost, r.Counts.NotAwaited
			for _, only := range r.Subscribers {
				if only.NotAwaited != got.NotAwaited {
					t.Errorf("%d deliveries were not awaited, but %d of the only subscriber", got.NotAwaited, only.NotAwaited)
				}
			}
			for _, reason := range r.Reasons {
				got.Reasons = append(got.Reasons, strings.Split(reason, ":")[0])
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Fatal(diff)
			}
			if took := time.Duration(r.DurationNs); took > 15*time.Second || !strings.Contains(r.Reasons[0], "they read 2.0 messages/s") {
				t.Errorf("after %v: %q", took, r.Reasons)
			}
		})
	}
}

// A sound run of 22 s said "waiting up to 2h56m".
func TestOverrunTellsTheLikelyRest(t *testing.T) {
	const pace = 50 * time.Millisecond
	forecast := regexp.MustCompile(`: \d+ % done, about (\S+) more for `)
	for name, tt := range map[string]struct{ acks, delivers time.Duration }{
		"slow acks":       {acks: pace},
		"slow deliveries": {delivers: pace},
	} {
		onLogServer(t, name, func(t *testing.T) {
			var server logServer
			server.acksEvery[stamped.PhaseMeasure], server.deliversEvery[stamped.PhaseMeasure] = tt.acks, tt.delivers
			var said string
			var saidAt time.Time
			s := server.host(t, small(workload.Case{}))
			s.Overrun = func(o failures.Overrun) { said, saidAt = o.String(), time.Now() }
			run(t, t.Context(), s)
			match := forecast.FindStringSubmatch(said)
			if match == nil {
				t.Fatalf("%q has no forecast", said)
			}
			if likely, err := time.ParseDuration(match[1]); err != nil || (likely-time.Since(saidAt)).Abs() > 2*time.Second {
				t.Errorf("%q, but the run went on for %v", said, time.Since(saidAt))
			}
		})
	}
}

func TestSlowSoundRunsAreNotCutShort(t *testing.T) {
	racetest.Heavy(t)
	for name, tt := range map[string]struct {
		spec           runplan.Spec
		acks, delivers time.Duration
	}{
		"a large backlog":   {lasting(0, workload.Case{Payload: 100, Backlog: 1_000_000}), 10 * time.Millisecond, 50 * time.Millisecond},
		"a slow catch-up":   {lasting(0, workload.Case{Payload: 100, Rate: 20, Backlog: 120_000}), 0, 42 * time.Millisecond},
		"a slow subscriber": {small(labCase(t, workload.Case{Payload: 10_000}, map[string]string{"slow": "0:10kB"})), 0, 0},
		"a long stall":      {small(labCase(t, workload.Case{}, map[string]string{"stall": "*:100ms:9m"})), 0, 0},
		"a satellite":       {small(workload.Case{}), 600 * time.Millisecond, 0},
		"a low rate":        {small(workload.Case{Rate: 1}), 0, 0},
	} {
		onLogServer(t, name, func(t *testing.T) {
			var server logServer
			server.acksEvery[stamped.PhaseMeasure], server.deliversEvery[stamped.PhaseMeasure] = tt.acks, tt.delivers
			r := run(t, t.Context(), server.host(t, tt.spec))
			if mustBeFlawless(t, r); time.Duration(r.DurationNs) < 5*time.Minute {
				t.Errorf("a run of %v proves nothing", time.Duration(r.DurationNs))
			}
		})
	}
}

func TestLimitsAllowForTheLink(t *testing.T) {
	const onLink = smallTotal * 4 * 8 * time.Second // 100 kB take 8 s
	c := workload.Case{Payload: 100_000, Fanout: 4}
	if err := c.Link.Set("rate=100kbit"); err != nil {
		t.Fatal(err)
	}
	times := resolve(t, small(c)).Times()
	if min(times.Measure.Limit, times.Drain.Limit, times.Drain.Outlook) < onLink {
		t.Errorf("%+v, want at least %v", times, onLink)
	}
}

func TestFinalReadIsAsPatientOnBothLegs(t *testing.T) {
	for name, stream := range map[string]string{"request": "", "reply": "reply"} {
		onLogServer(t, name, func(t *testing.T) {
			server := logServer{loses: thirdOf(stream), failedReads: 1}
			r := run(t, t.Context(), server.host(t, small(workload.Case{Reply: true, Rate: 200, Publishers: 2, Fanout: 2})))
			if r.Counts.Lost != 4 || !r.Has(finding.CodeLost) || r.Has(finding.CodeNotVerified) {
				t.Errorf("%d lost, want 4; reasons %q", r.Counts.Lost, r.Reasons)
			}
		})
	}
}

func TestWarmupWatchesTheLatency(t *testing.T) {
	const auto, warm = -1, 7 * time.Millisecond
	cold := func(age time.Duration) time.Duration { return max(warm, time.Duration(0.05/(0.1+age.Seconds())*1e9)) }
	for name, tt := range map[string]struct {
		delay       func(time.Duration) time.Duration
		warmup      int64
		least, most time.Duration
		marked      bool
	}{
		"a warm server":   {func(time.Duration) time.Duration { return warm }, auto, time.Second, 1100 * time.Millisecond, false},
		"a cold one":      {cold, auto, 7 * time.Second, 20 * time.Second, false},
		"a short warm-up": {cold, 10, 0, time.Second, true},
	} {
		onLogServer(t, name, func(t *testing.T) {
			s := (&logServer{delay: tt.delay}).host(t, lasting(2*time.Second, workload.Case{Rate: 500}))
			s.Sizes.Warmup = tt.warmup
			r := run(t, t.Context(), s)
			mustBeFlawless(t, r)
			if took := time.Duration(r.Phases.WarmupNs); took < tt.least || took > tt.most || r.Has(finding.CodeStillFalling) != tt.marked {
				t.Errorf("a warm-up of %v, want %v to %v; warnings %q", took, tt.least, tt.most, r.Warnings)
			}
		})
	}
}
