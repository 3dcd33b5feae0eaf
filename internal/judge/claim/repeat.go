package claim

import (
	"maps"
	"strconv"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// SideToRepeat returns a side of c with the case and the variables that measure it today as it was measured then. An older bench
// gave a server the clients' timer slack and GOMAXPROCS, and did not bind it for --procs.
func (c *Claim) SideToRepeat(s *Side) *Side {
	if c.Method >= runrecord.MethodEqualServers || !workload.StartsServer(&s.Case) {
		return s
	}
	repeated := *s
	if slack := s.Case.EffectiveTimerSlack(); slack != s.Case.TimerSlack.ForCommands() {
		repeated.Case.TimerSlack = workload.TimerSlack(slack)
	}
	if threads := c.formerThreads(s); threads > 0 {
		repeated.Case.Procs, repeated.Env = 0, map[string]string{}
		maps.Copy(repeated.Env, s.Env)
		repeated.Env["GOMAXPROCS"] = strconv.Itoa(threads)
	}
	return &repeated
}

// formerThreads returns the GOMAXPROCS that an older bench gave all processes of a side, or 0 if today's does as it did.
func (c *Claim) formerThreads(s *Side) int {
	choseItself := s.Case.System == workload.SystemFelix && c.Method >= runrecord.MethodShippedThreads ||
		s.Case.System != workload.SystemFelix && workload.ClientsTakeAllCPUs(&s.Case)
	shares := workload.ProcessorShares(&s.Case, 0)
	if !workload.StartsUnlimitedServer(&s.Case) || choseItself || s.Env["GOMAXPROCS"] != "" || shares == 0 {
		return int(s.Case.Procs)
	}
	return max(1, c.Host.Cores()/shares)
}
