package systems_test

import (
	"fmt"
	"testing"

	"felix/internal/racetest"
	"felix/internal/workload"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/trialtest"
)

// The CPU time of the node that the user happened to name once passed for that of the cluster.
func TestOneNodeOfAClusterIsNotTheServer(t *testing.T) {
	racetest.Slow(t)
	node, alone := startNATSCluster(t)[1], startNATS(t, "")
	for _, system := range []workload.System{workload.SystemNATS, workload.SystemJetStream} {
		trialtest.MustKnowUsage(t, node.run(workload.Case{System: system}, nil), false)
		trialtest.MustKnowUsage(t, alone.run(workload.Case{System: system}, nil), true)
	}
	for conf, known := range map[string]bool{"": true, fmt.Sprintf("cluster-enabled yes\ncluster-port %d", drivertest.FreePort(t)): false} {
		addr := startRedis(t, conf).Addr
		c := workload.Case{System: workload.SystemRedis, Topology: workload.TopologyExternal, SystemSet: plan.WithTLSOff(nil)}
		r := trialtest.Run(t, c, func(s *plan.Spec) { s.External = &plan.External{Addr: addr, Stream: "latency"} })
		trialtest.MustKnowUsage(t, r, known)
	}
}
