package asking

import (
	"cmp"
	"context"
	"net"
	"time"

	"felix/latencydemo/driver"
)

// roundTrip measures the part of an answer's time that the network takes, or returns 0.
func (n *Node) roundTrip(ctx context.Context) (fastest time.Duration) {
	const pings, patience = 3, time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	source, canPing := n.Source.(driver.PingingSource)
	for i := 0; canPing && i < pings; i++ {
		took, err := source.Ping(ctx)
		if err != nil {
			break
		}
		fastest = min(cmp.Or(fastest, took), took)
	}
	if fastest > 0 || n.Addr == "" {
		return fastest
	}
	began := time.Now()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.Addr)
	if err != nil {
		return 0
	}
	defer conn.Close()
	return time.Since(began)
}
