package redis

import (
	"context"
	"strconv"
	"time"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// A server with the parameter timeout closes a connection that has been idle for that long, unless it has subscribed to a channel
// or waits in a blocking read. So publishers ping in a pause of the load, and consumers while they pause, stall or work.

// askIdleLimit returns Facts.IdleLimit. Hosted servers often have a timeout and refuse CONFIG. It then allows for a short one.
func askIdleLimit(ctx context.Context, c *resp.Client, t *driver.Trial) time.Duration {
	const short, perConn = 5 * time.Second, 20 * time.Millisecond // all connections together ping at most 100 times a second
	seconds, err := strconv.ParseUint(configValue(ctx, c, "timeout"), 10, 32)
	if err != nil {
		return max(short, perConn*time.Duration(t.Case.PubConns+t.Case.SubConns))
	}
	return time.Duration(seconds) * time.Second
}

// pingInterval returns how often an idle client must ping, or 0 if it need not.
func pingInterval(t *driver.Trial) time.Duration { return optional.OrZero(t.Facts).IdleLimit / 2 }

// start begins to read the replies, and keeps the connection open.
func (c *publisherConn) start(t *driver.Trial) {
	c.Start(c)
	if every := pingInterval(t); every > 0 {
		c.KeepAlive(every)
	}
}

// keepAlive pings while c does not read, until it is closed or has lost its connection, which the next read reports.
func (c *consumer) keepAlive(ctx context.Context, every time.Duration) {
	time.AfterFunc(every, func() {
		var err error
		if c.inUse.TryLock() {
			err = c.client.Do(ctx, "PING").Err
			c.inUse.Unlock()
		}
		if err == nil || isRefusal(err) { // even a refused ping is a sign of life
			c.keepAlive(ctx, every)
		}
	})
}
