package trial

import (
	"testing"

	"felix/internal/host"
)

// The CPU time of a broker on another machine is not the trial's own on this machine. Earlier it counted as such, and
// a noisy machine looked quiet.
func TestOwnCPUIsOfThisMachine(t *testing.T) {
	used := func(user, system int64) host.Usage { return host.Usage{UserNs: &user, SystemNs: &system} }
	got := ownCPU([]processResult{
		{Name: "clients", Usage: used(3, 4)},
		{Name: "broker", Usage: used(100, 200), Elsewhere: true},
		{Name: "broker"}, // its CPU time is unknown
	})
	if got != 7 {
		t.Errorf("own CPU time %d ns, want 7", got)
	}
}
