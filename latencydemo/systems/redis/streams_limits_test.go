package redis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// sized gives a trial so many messages, and lets it wait only briefly for those that are gone.
func sized(total int64) func(*runplan.Spec) {
	return func(s *runplan.Spec) { s.Sizes.Total, s.Sizes.IdleTimeout = total, 2*time.Second }
}

// stalledAtOnce makes the subscriber read nothing for a second.
var stalledAtOnce = levels.Stalls{{For: time.Second}}

// Each run sends more than the server may hold, which would then refuse entries. At a fixed rate, a busy machine would leave
// the subscribers behind, and their entries must stay.
func TestLongRunDoesNotFillTheServer(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	for name, c := range map[string]workload.Case{
		"groups": {Fanout: 2, GroupSize: 2, Load: workload.LoadSaturate, Lead: 256 << 10},
		"alone":  {NoSubscribers: true},
	} {
		t.Run(name, func(t *testing.T) {
			c.Payload = 16 << 10
			r := runStreams(t, startRedis(t, "maxmemory 64mb"), c, func(s *runplan.Spec) { s.Sizes.Total = 6000 })
			trialtest.MustBeComplete(t, r)
			if read := r.Counts.FinalRead; c.NoSubscribers && (read.Removed == 0 || r.Counts.Lost != 0) {
				t.Errorf("%d lost, final read %+v: want the oldest removed by retention", r.Counts.Lost, read)
			}
		})
	}
}

// The subscriber falls further behind than the 16 MB that are kept of a stream which is being read.
func TestAutomaticTrimmingSparesWhatIsUnread(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	c := workload.Case{Payload: 60_000, Fanout: 2, Backlog: 24e6}
	trialtest.MustBeComplete(t, runStreams(t, startRedis(t, "maxmemory 64mb"), c, func(s *runplan.Spec) { s.Sizes.Total = 0 }))
}

func TestUsersStreamIsNeverTrimmed(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	s := startRedis(t, "maxmemory 64mb")
	admin := redisAdmin(t, s)
	addOrders(t, admin)
	do(t, admin, "XGROUP", "DESTROY", "orders", "billing") // which would hold the trimmer back
	r := runStreams(t, s, workload.Case{Payload: 60_000, NoSubscribers: true}, systemtest.WithStream("orders"), sized(400))
	trialtest.MustBeComplete(t, r)
	if info := do(t, admin, "XINFO", "STREAM", "orders"); info.Count("length") != info.Count("entries-added") || info.Count("length") < 400 {
		t.Errorf("the stream has %d of %d entries", info.Count("length"), info.Count("entries-added"))
	}
}

func TestEntriesTrimmedUnreadAreNotTheServersLoss(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	c := workload.Case{Rate: 2000, Stall: stalledAtOnce, Overload: true, SystemSet: settingsOf("maxlen=100 prefetch=10")}
	r := runStreams(t, startRedis(t, ""), c, sized(3000))
	missed := r.Counts.Expected - r.Counts.Delivered
	if !trialtest.Valid(r) || missed == 0 || r.Counts.FinalRead.Removed != missed {
		t.Errorf("reasons %q, %d missed, final read %+v", r.Reasons, missed, r.Counts.FinalRead)
	}
}

// asIfStarted lets a trial fill the server, as it may fill one that the bench has started.
func asIfStarted(s *runplan.Spec) { s.External.Started = true }

func TestEvictionIsNamed(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	for _, tt := range []struct {
		c    workload.Case
		code finding.Code
	}{
		{workload.Case{}, finding.CodeSubscriberEnded},
		{workload.Case{NoSubscribers: true}, finding.CodeNotChecked},
	} {
		tt.c.Payload, tt.c.SystemSet = 60_000, settingsOf("maxlen=none")
		r := runStreams(t, startRedis(t, "maxmemory 16mb\nmaxmemory-policy allkeys-lru"), tt.c, sized(600), asIfStarted)
		accused := r.Has(finding.CodeLost, finding.CodeUnaccounted, finding.CodeNotStored)
		if !strings.Contains(r.AllFindings().First(tt.code).Text, "maxmemory-policy") || accused {
			t.Errorf("reasons %q: want %s with the policy, and no loss", r.Reasons, tt.code)
		}
		if diff := cmp.Diff(runrecord.SlowDrops, r.Promise.SlowReader); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
