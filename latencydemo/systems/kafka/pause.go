package kafka

import "context"

// Pause implements driver.PausingSubscription. The library discards what it has fetched of a paused topic, and fetches it again
// later. A member stays in its group.
func (c *consumer) Pause(ctx context.Context, resume <-chan struct{}) error {
	c.client.PauseFetchTopics(c.topic)
	select {
	case <-resume:
		c.client.ResumeFetchTopics(c.topic)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
