package systemtest

import (
	"context"
	"net"
	"testing"

	"felix/latencydemo/systems/redis/resp"
)

// RedisClient returns a client of the default user, which lasts until the end of the test.
func RedisClient(t *testing.T, addr string) *resp.Client {
	c := &resp.Client{Dial: func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", addr) }}
	t.Cleanup(c.Close)
	return c
}
