package redis

import (
	"context"
	"time"

	"felix/latencydemo/driver"
)

// ResumeAfter implements driver.ResumingSubscription. An ID is a time, so no later entry gets one that has been delivered.
func (c *consumer) ResumeAfter(ended driver.Subscription) {
	if ended, ok := ended.(*consumer); ok && ended.after != "" {
		c.after, c.resumed = ended.after, true
	}
}

// checkRollback tells the benchmark if the latest entry that was delivered is gone, while older ones are there. Trimming takes
// those first. An error is left to the next read, or means that the user may not ask.
func (c *consumer) checkRollback(ctx context.Context) {
	delivered := parseID(c.after)
	entries := c.client.Do(ctx, "XREVRANGE", c.key, c.after, "-", "COUNT", "1").Items
	if len(entries) == 0 || parseID(idOf(entries[0])) == delivered {
		return
	}
	info, err := askStream(ctx, c.client, c.key)
	if err != nil {
		return
	}
	mayBeDeleted := parseID(info.maxDeletedID).compare(delivered) >= 0 || info.maxDeletedID == "" && c.all.server.StreamsNamed
	if !mayBeDeleted {
		ms := max(1, delivered.ms-parseID(idOf(entries[0])).ms)
		c.all.server.NoteRollback(driver.Rollback{Log: "stream " + c.key, Span: time.Duration(ms) * time.Millisecond})
	}
}
