package trial

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"time"

	"felix/broker/service"
	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/workload"
	"felix/latencydemo/internal/cluster"
)

// Cluster describes a trial that spans several machines. The user starts this program on each machine, and each such instance is
// called a rank. A rank starts child processes for its roles, such as the publishers or the subscribers. Rank 0 runs the broker
// and leads the trial. The other ranks connect to rank 0 and forward its commands to their roles.
type Cluster struct {
	Rank        int           // number of this rank, from 0
	Layout      Layout        // the roles of each rank
	Coordinator string        // HOST:PORT of rank 0: TCP for the ranks, UDP for the broker
	Token       cluster.Token // shared secret of the ranks
	Host        string        // name of this machine in the record
	Patience    time.Duration // how long to wait for all ranks to connect
}

// connNames returns the names of the connections from a rank to rank 0: one per role, one for clock comparisons, and one for
// commands to the rank itself.
func (c *Cluster) connNames(rank int) []string {
	return append(c.Layout.processes(rank), clockConnName(rank), rankName(rank))
}

func rankName(rank int) string      { return fmt.Sprintf("rank %d", rank) }
func clockConnName(rank int) string { return fmt.Sprintf("clock %d", rank) }

func (c *Cluster) coordinatorAddr() (host, port string) {
	host, port, _ = net.SplitHostPort(c.Coordinator) // validated when --coordinator was parsed
	return host, port
}

// brokerAddr returns the address at which all machines reach the broker, or the relay that replaces the broker.
func (p *Plan) brokerAddr() (host, port string) {
	host, port = p.Cluster.coordinatorAddr()
	if !p.overQUIC() { // the ranks occupy the coordinator's TCP port, so the broker uses the next port
		n, _ := strconv.Atoi(port)
		port = strconv.Itoa(n + 1)
	}
	return host, port
}

// listenAddr returns the address at which the broker or the relay must listen.
func (p *Plan) listenAddr() string {
	if p.Cluster == nil {
		return "127.0.0.1:0"
	}
	_, port := p.brokerAddr()
	return ":" + port
}

// dialAddr returns the address that clients dial to reach a broker that listens on localAddr.
func (p *Plan) dialAddr(localAddr string) string {
	if p.Cluster == nil {
		return localAddr
	}
	return net.JoinHostPort(p.brokerAddr())
}

// hello returns the greeting that this rank sends to rank 0. It includes a digest of the case, the settings and the layout, so
// that rank 0 can refuse a rank that was started with different flags.
func (p *Plan) hello() (cluster.Hello, error) {
	c := p.Cluster
	task, err := json.Marshal([]any{p.Describe(), p.Sizes, c.Layout.String()})
	if err != nil {
		return cluster.Hello{}, err
	}
	digest := sha256.Sum256(task)
	h := cluster.Hello{
		Rank: c.Rank, Host: cluster.Host{Name: c.Host, Machine: service.Machine()},
		Task: hex.EncodeToString(digest[:]), Build: runtime.GOOS + "/" + runtime.GOARCH,
		Commit: optional.OrZero(identify().Commit),
	}
	if cpus, err := host.Affinity(); err == nil {
		h.Host.CPUs = workload.FormatCPUs(cpus)
	}
	if id := identify(); id.BinarySHA256 != nil {
		h.Build += " " + *id.BinarySHA256
	}
	return h, nil
}
