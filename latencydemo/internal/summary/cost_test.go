package summary

import (
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// At a low rate, nearly all CPU time is that of our clients, and the sum read as the server's.
func TestCostGivesServerAndClientsApart(t *testing.T) {
	used := func(name string, ns int64) runrecord.Process {
		return runrecord.Process{Name: name, UserNs: &ns, SystemNs: new(int64)}
	}
	both := []runrecord.Process{used("clients", 70e6), used("broker", 6e6)}
	for want, r := range map[string]*runrecord.Record{
		"600.0 us CPU per delivery in the server, 7000.0 us in our clients": {Processes: both},
		"600.0 us CPU per delivery in the server, 7000.0 us in our clients, 90.0 us in the proxy": {
			Processes: both, ServerSet: &runrecord.ServerSet{Proxy: "docker-proxy", EngineCPUNs: 9e5},
		},
		"7000.0 us CPU per delivery in our clients; that of the server is unknown": {Processes: []runrecord.Process{both[0], {Name: "broker"}}},
		"7600.0 us CPU per delivery": {Processes: []runrecord.Process{used("all", 76e6)}},
	} {
		r.Case.Case, _ = workload.Case{Rate: 5}.Resolve()
		r.Counts.Delivered = 10
		s := &summary{Page: display.NewPage(io.Discard), run: r}
		s.briefCost()
		if diff := cmp.Diff("cost "+want, strings.Join(strings.Fields(s.String()), " ")); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
