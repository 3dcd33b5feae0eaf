package kafka

import (
	"testing"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/systems/internal/systemtest"
)

// addTopic creates a topic of the user's with properties such as "retention.ms=1000".
func (u *usersServer) addTopic(t *testing.T, name string, partitions int, properties string) {
	configs := map[string]*string{}
	for key, value := range valuesOf(properties) {
		configs[key] = &value
	}
	_, err := u.admin.CreateTopic(t.Context(), int32(partitions), 1, configs, name)
	must(t, err)
	c := caseWith(t, "")
	c.Partitions = partitions
	_, err = endOffsets(t.Context(), &cluster{admin: u.admin}, trialOf(t, c), []string{name})
	must(t, err)
}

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
	}.QuitEveryRun(t)
}
