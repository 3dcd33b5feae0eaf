package session

import (
	"testing"

	"felix/internal/plan/deployment"
)

func TestAllSidesHaveLoopsOrNone(t *testing.T) {
	own, served := &Arm{}, &Arm{Target: deployment.Target{Serve: "docker run broker"}}
	running := &Arm{Target: deployment.Target{Broker: "nats://127.0.0.1:1"}}
	for name, tt := range map[string]struct {
		arms      []*Arm
		forbidden bool
	}{
		"our own servers":    {[]*Arm{own, own}, false},
		"one command":        {[]*Arm{served, served}, false},
		"no comparison":      {[]*Arm{running}, false},
		"different commands": {[]*Arm{own, served}, true},
		"a running server":   {[]*Arm{own, own, running}, true},
	} {
		if env := loopsEnv(tt.arms); (env != nil) != tt.forbidden {
			t.Errorf("%s: got %q, want the loops forbidden: %v", name, env, tt.forbidden)
		}
	}
}
