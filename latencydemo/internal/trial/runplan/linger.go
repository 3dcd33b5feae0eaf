package runplan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"felix/internal/cli"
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

// AllowForLinger keeps our clients' wait for a full batch from being taken for a silent server. The last batch of a phase seldom
// fills, and a marker never does. It lengthens the default idle timeout, and refuses a given one that is too short. It needs the
// Description.
func (p *Plan) AllowForLinger(timeoutGiven bool) error {
	const withinDefault = 500 * time.Millisecond
	linger := p.linger()
	ample, toDeliver := linger+workload.DefaultIdleTimeout, min(linger/10, time.Second)
	switch {
	case !timeoutGiven && linger > withinDefault:
		p.Sizes.IdleTimeout = ample
	case linger > 0 && p.Sizes.IdleTimeout < linger+toDeliver:
		longest := slices.MaxFunc(p.Description.Windows, func(a, b Window) int { return cmp.Compare(a.Linger, b.Linger) })
		return cli.Usagef(fmt.Sprintf("give --idle-timeout %v or none, or a smaller %s %s", ample, longest.Flag, longest.Setting),
			"--idle-timeout %v is too short: our clients wait up to %v for a full batch", p.Sizes.IdleTimeout, linger)
	}
	return nil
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
