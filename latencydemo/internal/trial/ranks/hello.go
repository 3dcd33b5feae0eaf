package ranks

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"runtime"

	"felix/broker/service"
	"felix/internal/machine/sched"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/cluster"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/usage"
)

// hello returns the greeting that this rank sends to rank 0. Rank 0 compares it with its own, to
// detect a rank that was started with different flags or from a different build.
func hello(p *runplan.Plan) (cluster.Hello, error) {
	task, err := taskDigest(p)
	if err != nil {
		return cluster.Hello{}, err
	}
	binary := usage.Identify()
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

// taskDigest returns a hash of what all ranks must agree on: the case, the settings, the sizes, the
// layout and the server.
func taskDigest(p *runplan.Plan) (string, error) {
	described := p.Describe()
	described.Case.PayloadFile.Path = "" // each machine may keep its copy elsewhere
	task, err := json.Marshal([]any{described, p.Sizes, p.Cluster.Layout.String(), p.NodesInUse()})
	if err != nil {
		return "", err
	}
	digest := sha256.Sum256(task)
	return hex.EncodeToString(digest[:]), nil
}

// describeHost describes the machine of this rank. CPUs stays empty, for "unknown", if the system does
// not say which processors the rank may use.
func describeHost(c *runplan.Cluster) cluster.Host {
	h := cluster.Host{Name: c.Host, Machine: service.Machine()}
	if cpus, err := sched.Affinity(); err == nil {
		h.CPUs = workload.FormatCPUs(cpus)
	}
	return h
}
