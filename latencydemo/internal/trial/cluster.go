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

// Cluster says how the parts of a trial on several machines find each other. The user starts this program on each machine.
// Such a process is called a rank. It starts others for its roles, such as publishers and subscribers. Rank 0 runs the broker
// and leads the trial. The other ranks connect to it, and pass its commands on to their roles.
type Cluster struct {
	Rank        int    // of this process, from 0
	Layout      Layout // the roles of each rank
	Coordinator string // HOST:PORT of rank 0: the ranks talk over TCP, and the broker listens on UDP
	Token       cluster.Token
	Host        string        // name of this machine in the record
	Patience    time.Duration // how long to wait until all ranks are there
}

// connNames names the connections from a rank to rank 0: one for each of its roles, one to compare the clocks, and one for the
// rank itself.
func (c *Cluster) connNames(rank int) []string {
	return append(c.Layout.processes(rank), clockConnName(rank), rankName(rank))
}

func rankName(rank int) string      { return fmt.Sprintf("rank %d", rank) }
func clockConnName(rank int) string { return fmt.Sprintf("clock %d", rank) }

func (c *Cluster) coordinatorAddr() (host, port string) {
	host, port, _ = net.SplitHostPort(c.Coordinator) // the flag --coordinator was checked
	return host, port
}

// brokerAddr returns where all machines reach the broker, or the relay that takes its place.
func (p *Plan) brokerAddr() (host, port string) {
	host, port = p.Cluster.coordinatorAddr()
	if !p.overQUIC() { // the ranks use the coordinator's TCP port, so the broker takes the next one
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

// dialAddr returns where clients reach a broker that listens at this address.
func (p *Plan) dialAddr(listens string) string {
	if p.Cluster == nil {
		return listens
	}
	return net.JoinHostPort(p.brokerAddr())
}

// hello returns how this rank introduces itself to rank 0. Rank 0 refuses ranks that the user has started for another trial.
func (p *Plan) hello() (cluster.Hello, error) {
	c := p.Cluster
	task, err := json.Marshal([]any{p.Describe(), p.Sizes, c.Layout.String()}) // everything that the user has asked for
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
