package workload

import (
	"strconv"

	"felix/internal/plan/levels"
)

// Limits of Case.Partitions, Case.Keys and Case.Subjects.
const (
	MaxPartitions = 1 << 16
	MaxKeys       = 1 << 20
	MaxSubjects   = 1 << 20
)

// resolveGroups checks the numbers of members and partitions, and gives 1 its stored form.
func resolveGroups(c *Case) error {
	if most := MaxClients / max(1, c.Fanout); c.GroupSize < 0 || c.GroupSize > most {
		return FactorErrorf("group_size", "%d: want 1 to %d, because a stream has at most %d subscribers in its %d groups",
			c.GroupSize, most, MaxClients, c.Fanout)
	}
	if c.Partitions < 0 || c.Partitions > MaxPartitions {
		return FactorErrorf("partitions", "%d: want 1 to %d", c.Partitions, MaxPartitions)
	}
	for _, n := range []*int{&c.GroupSize, &c.Partitions} {
		if *n == 1 {
			*n = 0
		}
	}
	if c.System == SystemFelix { // the traits of another system are known only where its driver is
		return c.System.Traits().Check(c)
	}
	return nil
}

// Check returns an error if the case needs groups, partitions, keys, wildcards or storage, and the system has none.
func (t Traits) Check(c *Case) error {
	const format = "%d: %s has no %s"
	instead := ""
	if t.Sibling != "" {
		instead = "; use --system " + t.Sibling
	}
	switch {
	case c.Members() > 1 && !t.Groups:
		return FactorErrorf("group_size", format, c.GroupSize, c.System, "consumer groups"+instead)
	case c.PartitionCount() > 1 && !t.Partitions:
		return FactorErrorf("partitions", format, c.Partitions, c.System, "partitions")
	case c.Keys > 0 && !t.Keys:
		return FactorErrorf("keys", format, c.Keys, c.System, "message keys")
	case c.Subjects > 0 && !t.Subjects:
		return FactorErrorf("subjects", format, c.Subjects, c.System, "wildcard subscriptions")
	case c.Backlog != 0 && !t.KeepsBacklog():
		return FactorErrorf("backlog", "%s: %s does not store messages for subscribers that pause%s", c.Backlog, c.System, instead)
	}
	return nil
}

// atLeastOne is a count that holds its default of 1 as 0, which is what a stored case without the field has.
type atLeastOne int

func (n *atLeastOne) String() string { return strconv.Itoa(max(1, int(*n))) }
func (n *atLeastOne) Type() string   { return "int" }

func (n *atLeastOne) Set(text string) error {
	var count int
	if err := (levels.Integer{Field: &count, Minimum: 1}).Set(text); err != nil {
		return err
	}
	if count == 1 {
		count = 0
	}
	*n = atLeastOne(count)
	return nil
}
