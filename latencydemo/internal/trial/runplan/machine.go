package runplan

import (
	"context"
	"net"

	"felix/internal/machine/pause"
)

// SimulatedMachine stands in for all that a trial asks of the operating system and that follows the real clock. With it, a
// whole trial runs in testing/synctest, where every time is exact. The trial then neither watches nor changes the real
// machine. It must have the topology inprocess, and Felix or a SimulatedBroker as its system. A trial on a running
// server of another system follows the real clock, and needs only Gaps.
type SimulatedMachine struct {
	ListenPacket func(network, addr string) (net.PacketConn, error)
	ListenAdmin  func(ctx context.Context, network, addr string) (net.Listener, error) // for a Felix broker
	Gaps         func() []pause.Gap                                                    // the periods so far in which the process did not run
}
