package kafka

import (
	"context"
	"fmt"
	"slices"

	"felix/latencydemo/driver"
)

// Owed implements driver.Debtor. A group is owed all that follows its committed offsets.
func (system) Owed(ctx context.Context, t *driver.Trial, s *driver.Server, stream int) (debt driver.Debt, _ error) {
	if stream >= len(t.Facts.Ends) {
		return debt, driver.ErrUnknown
	}
	c, err := connect(ctx, t, s)
	if err != nil {
		return debt, err
	}
	defer c.admin.Close()
	topic, before := s.Streams[stream], t.Facts.Ends[stream]
	found := c.findReaders(ctx, isGroupOfBench)
	if found.hidden != "" {
		return debt, fmt.Errorf("%w: %s", driver.ErrUnknown, found.hidden)
	}
	ends, err := endsOfUsersTopics(ctx, c, t, []string{topic})
	if err != nil {
		return debt, err
	}
	debt.From = slices.Clone(ends[0])
	for _, group := range found.byTopic[topic] {
		if !group.active && !group.hasPassed(before) {
			continue
		}
		for p := range min(len(before), len(debt.From)) {
			debt.From[p] = min(debt.From[p], max(before[p], group.committed[int32(p)]))
		}
	}
	for p, end := range ends[0] {
		debt.Messages += end - debt.From[p]
	}
	return debt, nil
}

// hasPassed reports whether r has committed more than the given offset in any partition.
func (r *reader) hasPassed(offsets []int64) bool {
	for partition, offset := range offsets {
		if r.committed[int32(partition)] > offset {
			return true
		}
	}
	return false
}
