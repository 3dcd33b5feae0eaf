package systems_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/internal/trial/validity"
)

// provocation is a case that gets a finding with advice.
type provocation struct {
	code   finding.Code
	levels string
	with   func(*testing.T, *runplan.Spec) // what no flag sets; may be nil
}

func serving(rate float64) func(*testing.T, *runplan.Spec) {
	return func(_ *testing.T, s *runplan.Spec) { s.Simulated = &runplan.SimulatedBroker{Rate: rate} }
}

// pausingRedis measures a server that answers nobody for a while, so that the clients that come meanwhile pile up.
func pausingRedis(t *testing.T, s *runplan.Spec) {
	server := startCrowdedRedis(t)
	s.Case.Topology, s.Case.SystemSet = workload.TopologyExternal, runplan.WithTLSOff(nil)
	s.External = &runplan.External{Addr: server.addr, Stream: "latency"}
	s.Sizes.IdleTimeout = 20 * time.Second
	var once sync.Once
	s.Progress = func(p runplan.Progress) {
		if p.Phase == runplan.PhaseMeasure {
			once.Do(func() { server.Do(t.Context(), "CLIENT", "PAUSE", "4500") })
		}
	}
}

// dawdling makes publishers with a schedule slow.
func dawdling(_ *testing.T, s *runplan.Spec) {
	if s.Case.FixedRate() {
		s.Sizes.Canary.Pause = 4 * time.Millisecond
	}
}

var provocations = []provocation{
	{finding.CodeUndersized, "load=saturate acks=none total=300", serving(400)},
	{finding.CodeUndersized, "rate=max acks=none lead=2KiB total=400", serving(400)},
	{finding.CodeUndersized, "system=redis load=flood total=40000", nil},
	{finding.CodeBufferAbsorbed, "rate=max acks=none lead=2MiB duration=2s", serving(200)},
	{finding.CodeSubscribersBusy, "rate=100 slow=*:50ms duration=2s", nil},
	{finding.CodeSubscribersBusy, "rate=max slow=*:50ms lead=16KiB duration=2s warmup=0", nil},
	{finding.CodeRateNotAchieved, "rate=1000 acks=none duration=2s", serving(400)},
	{finding.CodeRateNotSustained, "rate=300 acks=none duration=2s", serving(200)},
	{finding.CodeRateNotSustained, "rate=100:1s,150:1s acks=none duration=8s", serving(100)},
	{finding.CodeGeneratorBound, "system=redis rate=1000 duration=1s", dawdling},
	{finding.CodeRampLate, "rate=5000 ramp=1s acks=none", serving(1000)},
	{finding.CodeRampTooShort, "rate=200 ramp=1s acks=none duration=2s", serving(2000)},
	{finding.CodeSubscriberEnded, "system=redis policy=production load=flood payload=64KiB slow=*:20MB", nil},
	{finding.CodeDrainTooSlow, "rate=200 acks=none duration=1s warmup=0", serving(0.5)},
	{finding.CodeOutOfTime, "rate=max acks=none lead=512 total=100000 warmup=0", serving(2)},
}

// narrowLink carries about 1,100 messages a second in each direction.
const narrowLink = "system=redis-streams link=rate=10mbit payload=1KiB warmup=0 "

// costly are provocations that take long, or all processors.
var costly = []provocation{
	{finding.CodeBacklogTooSmall, narrowLink + "fanout=10 rate=250 backlog=100msgs", nil},
	{finding.CodeBacklogNotStored, narrowLink + "rate=40000 backlog=80000msgs", nil},
	{finding.CodeBacklogNotDrained, narrowLink + "fanout=10 rate=130 backlog=600msgs", nil},
	{finding.CodeCrowdBehind, "system=redis rate=10 churn=550 duration=6s", pausingRedis},
	{finding.CodeCrowdLate, "system=redis rate=10 churn=24000 duration=200ms", nil},
}

func TestEveryAdvisedCodeIsFollowed(t *testing.T) {
	for _, code := range validity.Advised {
		if !slices.ContainsFunc(slices.Concat(provocations, costly), func(p provocation) bool { return p.code == code }) {
			t.Errorf("no row provokes %s", code)
		}
	}
}

// Every change that a finding offers must end it. In simulated time, where no busy machine interferes, the trial must be valid too.
func TestAdviceEndsItsFinding(t *testing.T) {
	racetest.Heavy(t)
	for _, p := range provocations {
		t.Run(p.code.String(), func(t *testing.T) {
			t.Parallel()
			p.check(t)
		})
	}
}

func TestAdviceEndsCostlyFindings(t *testing.T) {
	racetest.Only(t, racetest.Bottlenecks)
	for _, p := range costly {
		t.Run(p.code.String(), p.check)
	}
}

func (p provocation) check(t *testing.T) {
	var levels advice.Way
	for word := range strings.FieldsSeq(p.levels) {
		factor, level, _ := strings.Cut(word, "=")
		levels = levels.Set(factor, level)
	}
	plain, err := workload.NewCase().Resolve()
	if err != nil {
		t.Fatal(err)
	}
	calm.Check(t, func() ([]*runrecord.Record, error) { return p.follow(t, plain, levels.Change) })
}

// follow provokes the finding, and tries each change that it offers. With an error, it returns the trial that has failed, unless that
// ran in simulated time.
func (p provocation) follow(t *testing.T, plain workload.Case, levels advice.Change) ([]*runrecord.Record, error) {
	c, r := p.run(t, workload.PlannedCase{Case: plain}, levels)
	simulated := c.Case.System == workload.SystemFelix
	onTheClock := func(r *runrecord.Record) []*runrecord.Record {
		if simulated {
			return nil
		}
		return []*runrecord.Record{r}
	}
	f := r.Findings.Reasons().First(p.code)
	if f.Advice == nil || r.MainFinding().Advice == nil {
		return onTheClock(r), fmt.Errorf("reasons %q with the hint %q, want %s with advice", r.Reasons, f.Hint, p.code)
	}
	ways := *f.Advice
	if main := r.MainFinding(); !cmp.Equal(main.Advice, f.Advice) { // the user sees that of the main finding
		ways = slices.Concat(ways, *main.Advice)
	}
	for _, way := range ways {
		if way.Change == nil {
			continue
		}
		if _, after := p.run(t, c, way.Change); after.Has(p.code) || !after.Valid && simulated {
			return onTheClock(after), fmt.Errorf("%s: reasons %q", advice.Advice{way}.Hint(advice.AsFlags), after.Reasons)
		}
	}
	return nil, nil
}

// run changes c, and measures it. Felix runs in simulated time.
func (p provocation) run(t *testing.T, c workload.PlannedCase, change advice.Change) (changed workload.PlannedCase, r *runrecord.Record) {
	t.Helper()
	changed, err := c.Changed(change)
	if err != nil {
		t.Fatal(err)
	}
	edit := func(s *runplan.Spec) {
		s.Sizes.SetFrom(changed.Sizes)
		if p.with != nil {
			p.with(t, s)
		}
	}
	if changed.Case.System != workload.SystemFelix {
		return changed, trialtest.Run(t, changed.Case, edit)
	}
	synctest.Test(t, func(t *testing.T) {
		r = trialtest.Run(t, changed.Case, func(s *runplan.Spec) {
			edit(s)
			*s = trialtest.NewMachine(t).Host(*s)
		})
	})
	return changed, r
}
