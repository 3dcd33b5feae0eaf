package redis_test

import (
	"errors"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

func TestIdleClientsOutlastTheServersTimeout(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	for name, tt := range map[string]struct {
		system workload.System
		config string
	}{
		"channels": {workload.SystemRedis, "timeout 5"},
		"streams":  {redisStreams, "timeout 5"},
		"untold":   {redisStreams, "timeout 5\nuser default on nopass ~* &* +@all -config"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := workload.Case{
				System: tt.system, Topology: workload.TopologyExternal, SystemSet: runplan.WithTLSOff(nil), Awake: workload.AwakeOff, Overload: true,
			}
			if err := errors.Join(c.RateProfile.Set("100:300ms,0:7s,100:100ms"), c.Stall.Set("0.0:100ms:7s")); err != nil {
				t.Fatal(err)
			}
			s := startRedis(t, tt.config)
			trialtest.MustBeComplete(t, trialtest.Run(t, c, func(spec *runplan.Spec) {
				spec.External = &runplan.External{Addr: s.Addr, Stream: runplan.OwnStream}
				spec.Sizes.Total, spec.Sizes.Warmup, spec.Sizes.Duration = 0, 1, c.RateProfile.Cycle()
			}))
		})
	}
}
