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

// Cluster describes a trial that spans several machines. The user starts this program on each machine,
// and each such instance is called a rank. A rank starts child processes for its roles, such as the
// publishers or the subscribers.
//
// Rank 0 runs the broker and leads the trial. The other ranks connect to rank 0 over TCP, and forward
// its commands to their roles.
type Cluster struct {
	Rank        int           // number of this rank, from 0
	Layout      Layout        // the roles of each rank
	Coordinator string        // HOST:PORT of rank 0: TCP for the ranks, UDP for the broker
	Token       cluster.Token // shared secret of the ranks
	Host        string        // name of this machine in the record
	JoinTimeout time.Duration // how long to wait for all ranks to connect
}

// connNames returns the names of the connections from a rank to rank 0: one per role, one for clock comparisons, and one for
// commands to the rank itself.
func (c *Cluster) connNames(rank int) []string {
	return append(c.Layout.processes(rank), clockConnName(rank), rankName(rank))
}

func rankName(rank int) string      { return fmt.Sprintf("rank %d", rank) }
func clockConnName(rank int) string { return fmt.Sprintf("clock %d", rank) }

func (c *Cluster) coordinatorAddr() (hostname, port string) {
	hostname, port, _ = net.SplitHostPort(c.Coordinator) // validated when --coordinator was parsed
	return hostname, port
}

// brokerAddr returns the address at which all machines reach the broker, or the relay that replaces the broker.
// A broker that uses TCP cannot share the port of the ranks, so it takes the next one.
func (p *Plan) brokerAddr() (hostname, port string) {
	hostname, port = p.Cluster.coordinatorAddr()
	if p.Traits.QUIC {
		return hostname, port // QUIC runs over UDP, so the ranks' TCP port of the same number is no obstacle
	}
	ranksPort, _ := strconv.Atoi(port) // validated when --coordinator was parsed
	return hostname, strconv.Itoa(ranksPort + 1)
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

// hello returns the greeting that this rank sends to rank 0. Rank 0 compares it with its own, to
// detect a rank that was started with different flags or from a different build.
func hello(p *Plan) (cluster.Hello, error) {
	task, err := taskDigest(p)
	if err != nil {
		return cluster.Hello{}, err
	}
	binary := identify()
	build := runtime.GOOS + "/" + runtime.GOARCH
	if binary.BinarySHA256 != nil {
		build += " " + *binary.BinarySHA256
	}
	return cluster.Hello{
		Rank:   p.Cluster.Rank,
		Host:   describeHost(p.Cluster),
		Task:   task,
		Build:  build,
		Commit: optional.OrZero(binary.Commit),
	}, nil
}

// taskDigest returns a hash of what all ranks must agree on: the case, the settings, the sizes and
// the layout.
func taskDigest(p *Plan) (string, error) {
	task, err := json.Marshal([]any{p.Describe(), p.Sizes, p.Cluster.Layout.String()})
	if err != nil {
		return "", err
	}
	digest := sha256.Sum256(task)
	return hex.EncodeToString(digest[:]), nil
}

// describeHost describes the machine of this rank. CPUs stays empty, for "unknown", if the system does
// not say which processors the rank may use.
func describeHost(c *Cluster) cluster.Host {
	h := cluster.Host{Name: c.Host, Machine: service.Machine()}
	if cpus, err := host.Affinity(); err == nil {
		h.CPUs = workload.FormatCPUs(cpus)
	}
	return h
}
