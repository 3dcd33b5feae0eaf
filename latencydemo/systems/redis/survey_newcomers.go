package redis

import (
	"cmp"
	"context"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/redis/resp"
)

// expectNewcomers sets o.haveCome. That sends markers only when there are more subscriptions than the trial accounts for, or if the
// user may not count them.
func (o *otherSubscribers) expectNewcomers(ctx context.Context, c *resp.Client) {
	channels, _ := clients.FirstSubjects(o.trial, o.node, '.')
	before := o.node.BeforeClients("subscriptions", func() driver.Told[int64] { return askSubscriptions(ctx, c, channels) })
	var own int64 // subscribers of one channel
	if o.trial.Subscribes() {
		own = int64(o.trial.Case.SubscribersPerStream())
	}
	if o.node.Share != nil {
		own = min(own, int64(o.node.Share.Subscribers))
	}
	accounted, _ := before.Get()
	if spreadOf(o.trial).Wide() { // equal patterns count once
		accounted += min(own, 1) * int64(len(o.node.Streams))
	} else {
		accounted += own * int64(len(channels))
	}
	older, mayMark := o.count.Get()
	mayMark = mayMark && o.trial.End == driver.BothEnds
	var latest int64
	var come bool
	o.haveCome = func(ctx context.Context, c *resp.Client) (bool, error) {
		now, told := askSubscriptions(ctx, c, channels).Get()
		switch {
		case o.node.BesideTrials, told && now <= accounted:
			come = false
		case !mayMark:
			come = told
		case !told || now != latest:
			more, counted := o.countBeyond(ctx, c, own+older).Get()
			come = more > 0 || told && !counted
		}
		latest = now
		return come, ctx.Err()
	}
}

// askSubscriptions returns the number of all patterns, plus that of the subscribers of the channels.
func askSubscriptions(ctx context.Context, c *resp.Client, channels []string) driver.Told[int64] {
	sum, err := c.Do(ctx, "PUBSUB", "NUMPAT").Int()
	if err != nil {
		return unanswered[int64]("PUBSUB", err)
	}
	counts := c.Do(ctx, append([]string{"PUBSUB", "NUMSUB"}, channels...)...)
	for _, channel := range channels {
		n, err := counts.Field(channel).Int()
		if err != nil {
			return unanswered[int64]("PUBSUB", cmp.Or(counts.Err, err))
		}
		sum += n
	}
	return driver.Known(sum)
}
