package redis_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// streamRights are those that the manual lists for streams.
const streamRights = "~latencydemo-* ~orders +@stream +type +del +info +config|get +client|list"

// account is a user of the bench, and a load that would evict keys, or make the next MAXLEN of the owner trim the stream orders.
type account struct {
	rights, stream string
	alone          bool // the load has no subscribers
}

// try fails the test unless the owner keeps every key and entry. It returns the error of the run.
func (a account) try(t *testing.T) error {
	const unread = 100
	s, admin, _ := inhabit(t, "allkeys-lru")
	do(t, admin, "DEL", "orders")
	write := func() { do(t, admin, "XADD", "orders", "MAXLEN", fmt.Sprint(2*unread), "*", "item", "rice") }
	for range unread {
		write()
	}
	do(t, admin, strings.Fields("ACL SETUSER bench on >pw "+a.rights)...)
	keys := do(t, admin, "DBSIZE").Text
	_, err := tryStreams(t, s, workload.Case{Payload: 10_000, NoSubscribers: a.alone}, asBench, trialtest.Checked, func(spec *runplan.Spec) {
		if spec.Sizes.Total = 2000; a.stream != "" {
			systemtest.WithStream(a.stream)(spec)
		}
	})
	write()
	got := []string{evicted(t, admin), do(t, admin, "DBSIZE").Text, do(t, admin, "XLEN", "orders").Text}
	if diff := cmp.Diff([]string{"0", keys, fmt.Sprint(unread + 1)}, got); diff != "" {
		t.Errorf("%+v: %v; evicted keys, keys and entries (-want +got):\n%s", a, err, diff)
	}
	return err
}

// Both runs were valid. The first evicted half of the owner's keys, and the second cost its unread entries.
func TestMissingRightRefusesTheRun(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	systemtest.WantUsageError(t, account{rights: streamRights + " -info"}.try(t), "evicts keys", "allow the user +info")
	systemtest.WantUsageError(t, account{"%W~orders +@stream +type", "orders", true}.try(t), "MAXLEN", "--allow-unchecked")
	s := startRedis(t, "user bench on >pw "+streamRights+" "+asking+" &latency +publish +subscribe")
	for _, system := range []workload.System{redisStreams, workload.SystemRedis} {
		r, err := tryStreams(t, s, workload.Case{}, asBench, trialtest.Checked, func(spec *runplan.Spec) { spec.Case.System = system })
		systemtest.WantOutcome(t, r, err, systemtest.Complete)
	}
	_, err := tryStreams(t, s, workload.Case{NoSubscribers: true}, asBench, trialtest.Checked, systemtest.WithStream("orders"))
	systemtest.WantUsageError(t, err, "no subscriber would notice their writer", "leave out --stream")
}

func TestDrawnAccountsKeepEveryKey(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			a := account{streamRights, []string{"", "orders"}[r.IntN(2)], r.IntN(2) == 0}
			for _, less := range []string{"-info", "-config|get", "-client|list", "-xrange", "-xinfo", "resetkeys ~latencydemo-* %W~orders"} {
				if r.IntN(4) == 0 {
					a.rights += " " + less
				}
			}
			if err := a.try(t); err != nil {
				systemtest.WantUsageError(t, err, "", "")
			}
		})
	}
}
