package trial

import (
	"cmp"
	"context"
	"fmt"

	"felix/internal/cli"
	"felix/internal/machine/host"
	"felix/internal/machine/netstat"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// crowd runs the clients beside those of the load, in a process of their own. Its methods do nothing if it is nil.
type crowd struct {
	sides   *sides
	system  *system
	watch   *serverWatch
	process *child.Handle
	server  *host.Family // as far as it was known at the start

	serverBytesAtMark *int64
}

// startCrowd starts the process of the crowd, whose clients wait for gather. It returns nil if the case has no crowd. If it returns both a
// crowd and an error, the caller must stop the crowd.
func startCrowd(ctx context.Context, s *system, watch *serverWatch) (c *crowd, err error) {
	p := s.sides.plan
	if !p.Case.HasCrowd() {
		return nil, nil
	}
	if warning := p.PortSearch(netstat.QuickSourcePorts()); warning != "" {
		s.sides.log.Warn(finding.CodePortSearch, "%s", warning)
	}
	server := watch.family()
	process, _, err := s.sides.startChild(ctx, runplan.ProcessCrowd, role.Doc{Access: s.access})
	if process != nil {
		c = &crowd{sides: s.sides, system: s, watch: watch, process: process, server: server}
		s.sides.bystanders = append(s.sides.bystanders, process)
	}
	if err != nil {
		return c, fmt.Errorf("crowd: %w", err)
	}
	return c, nil
}

// gather lets the crowd connect. It follows the clients of the load, so that a server with a limit refuses the crowd.
func (c *crowd) gather(ctx context.Context) error {
	if c == nil {
		return nil
	}
	command := role.WordGather
	if c.sides.plan.External != nil { // there, a refusal of the first client tells of a missing permission
		command += " 1"
	}
	answer, err := c.process.Ask(ctx, command)
	switch {
	case answer.Error != "":
		return cli.Usagef("docs/reference/crowds.md names the topics that the user must be allowed to use",
			"%s: the first client failed: %s", c.sides.plan.Case.CrowdFlag(), answer.Error)
	case err != nil:
		return finding.CodeSlowStart.Errorf("%w", err)
	}
	if broker, ok := c.sides.broker.(*child.Handle); ok && c.sides.plan.Traits.OwnServer && workload.CrowdConnsAtStart(&c.sides.plan.Case) > 0 {
		_, _ = broker.Ask(ctx, role.WordCollect) // the warm-up notices a broker that has ended
	}
	return nil
}

func (c *crowd) progress() role.Progress {
	if c == nil {
		return role.Progress{}
	}
	return c.process.Progress()
}

// serverBytes reads the resident memory of the server.
func (c *crowd) serverBytes() *int64 { return cmp.Or(c.watch.widened, c.server).ResidentBytes() }

// mark is called just before the measurement.
func (c *crowd) mark() {
	if c != nil {
		c.serverBytesAtMark = c.serverBytes()
	}
}

// stop removes what the crowd has made on the server. It returns the result of its process, or nil, and what the runner has seen.
func (c *crowd) stop() (result *role.Result, seen observe.CrowdSeen) {
	if c == nil {
		return nil, seen
	}
	seen.ServerBytesBefore = c.serverBytesAtMark
	if c.sides.log.DrainEnd != 0 && !c.sides.log.WasCutShort() {
		seen.ServerBytesAfter = c.serverBytes()
		ctx, cancel := context.WithTimeout(context.Background(), 3*c.sides.plan.Sizes.IdleTimeout+role.CloseTimeout) // to arrive, and twice to leave
		defer cancel()
		_, _ = c.process.Ask(ctx, role.WordDisperse) // a process that cannot answer has no result either
	}
	if result = c.sides.stopSide("crowd", c.process); result == nil && c.sides.plan.UsersServer {
		c.cleanUp()
	}
	return result, seen
}

func (c *crowd) cleanUp() {
	ctx, cancel := context.WithTimeout(context.Background(), role.CloseTimeout)
	defer cancel()
	clients, err := target.Crowd(ctx, c.system.target, c.system.access)
	if err == nil {
		err = clients.Close(ctx)
	}
	if err != nil {
		c.sides.log.Warn(finding.CodeCleanUp, "cleaning up after the crowd: %v", err)
	}
}
