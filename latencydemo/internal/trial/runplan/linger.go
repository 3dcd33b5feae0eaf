package runplan

import (
	"time"

	"felix/internal/plan/workload"
)

// linger returns for how long the settings of our clients let a message wait for a full batch, on its whole way.
func (p *Plan) linger() (sum time.Duration) {
	const longest = time.Hour // whatever the settings, a stuck run must end
	for _, w := range p.Description.Windows {
		sum += w.Linger
	}
	return min(sum, longest)
}

// AllowForLinger lengthens the idle timeout, so that our clients' wait for a full batch is not taken for a silent server. The last
// batch of a phase seldom fills, and a marker never does. It needs the Description.
func (p *Plan) AllowForLinger() {
	const withinAnyTimeout = 500 * time.Millisecond
	if linger := p.linger(); linger > withinAnyTimeout {
		p.Sizes.IdleTimeout = max(p.Sizes.IdleTimeout, linger+workload.DefaultIdleTimeout)
	}
}

// StartLimit returns the time for starting and checking the server, without that for the connections of the load.
func (p *Plan) StartLimit() time.Duration {
	limit := StartTimeout + p.Serve.StartTime() + p.Sizes.ExtraPatience()
	if p.External != nil && p.External.Nodes != nil {
		const markersOfNode = 2 // one for the check, and one for the subscribers of the load
		limit += time.Duration(markersOfNode*len(p.External.Nodes.Publishers)) * p.linger()
	}
	return limit
}
