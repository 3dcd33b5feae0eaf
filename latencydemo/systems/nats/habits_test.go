package nats_test

import (
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

func habit(name string, turnOn func(*awkward)) systemtest.Habit {
	return systemtest.Habit{Name: name, Start: func(t *testing.T) string {
		s := new(awkward)
		turnOn(s)
		return s.start(t)
	}}
}

func TestAwkwardServerIsNotBlamed(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const limit = 4096
	roomy := habit("limit of an account", func(s *awkward) { s.accountPayload = limit })
	tight := roomy
	roomy.Want = func(t *testing.T, r *runrecord.Record) {
		systemtest.WantSettings(t, r, map[string]string{"max_payload": "4KB, server"})
	}
	tight.Name, tight.Refuses = "payload beyond the limit", func(*workload.Case) bool { return true }
	tight.Edit = func(c *workload.Case) { c.Payload, c.Backlog = limit+1, c.Backlog*limit }
	sticky := habit("sticky groups", func(s *awkward) { s.stickyGroups = true })
	sticky.Skips = func(c *workload.Case) bool { return c.GroupSize == 0 }
	systemtest.Cross(t, workload.SystemNATS, roomy, tight, sticky,
		systemtest.BehindWebSocket(habit("chatty", func(s *awkward) { s.chatty, s.pings = true, true })),
		habit("late greeting", func(s *awkward) { s.lateGreeting = 30 * time.Millisecond }),
		habit("late interest", func(s *awkward) { s.lateInterest = 50 * time.Millisecond }),
		habit("INFO, PING and OK at any time", func(s *awkward) { s.chatty, s.pings, s.confirms = true, true, true }),
		habit("loose syntax in split frames", func(s *awkward) { s.looseSyntax, s.splits = true, true }),
	)
}

// The crossing would be worth nothing if it passed any server.
func TestAwkwardServerThatLosesIsBlamed(t *testing.T) {
	t.Parallel()
	lossy := habit("lossy", func(s *awkward) { s.loses, s.chatty, s.looseSyntax = true, true, true })
	lossy.Skips = func(c *workload.Case) bool { return c.Subjects == 0 }
	lossy.Edit = func(c *workload.Case) { c.Rate = 100 }
	lossy.Spec = func(_ *testing.T, s *runplan.Spec) { s.Sizes.IdleTimeout = 300 * time.Millisecond }
	for _, h := range []systemtest.Habit{lossy, systemtest.BehindWebSocket(lossy)} {
		if err := systemtest.Failures(t, workload.SystemNATS, h)["subjects"]; err == nil || !strings.Contains(err.Error(), "lost") {
			t.Errorf("%s: got %v, want lost messages", h.Name, err)
		}
	}
}

func TestTricklingServer(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	t.Parallel()
	systemtest.CrossTrickling(t, workload.SystemNATS, systemtest.Bottlenecked(habit("", func(*awkward) {}).Start))
}
