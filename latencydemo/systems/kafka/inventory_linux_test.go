package kafka

import (
	"testing"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/systems/internal/systemtest"
)

func (u *usersServer) testLeavesNothing(t *testing.T) {
	u.addTopic(t, "invoices", 1, "")
	drivertest.LeavesNothing(t, "kafka", drivertest.Inventory{Addr: u.open, Existing: "invoices", List: u.list})
}

func (u *usersServer) list(t *testing.T) []string {
	topics, err := u.admin.ListTopics(t.Context())
	must(t, err)
	groups, err := u.admin.ListGroups(t.Context())
	must(t, err)
	return append(topics.Names(), groups.Groups()...)
}

func TestKafkaQuitEveryRun(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	needServer(t)
	u := startUsersServer(t)
	u.addTopic(t, "invoices", 1, "")
	systemtest.Store{
		System: caseWith(t, "").System, URL: "kafka://" + u.open, Existing: "invoices", List: u.list, Freeze: systemtest.Freezing(t, u.server.Pid),
		DeleteUnproven: func(t *testing.T, topic string) {
			ends, err := u.admin.ListEndOffsets(t.Context(), topic)
			if must(t, err); ends[topic][0].Offset > 0 {
				t.Errorf("the run has published to %s, so it knew that it had created it", topic)
			}
			u.deleteTopic(t, topic)
		},
	}.QuitEveryRun(t)
}
