package trial

import (
	"fmt"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
	"felix/latencydemo/internal/trial/role"
)

// noteSurroundings says what the surroundings of the server's processes have done to the result.
func (j *journal) noteSurroundings(s role.LocalServerResult) {
	if s.OutOfMemory != nil {
		limit := ""
		if bytes := s.OutOfMemory.MemoryBytes; bytes > 0 {
			limit = fmt.Sprintf(": its cgroup may use %s", quantity.FormatSize(bytes))
		}
		for _, c := range s.Set.Containers {
			if c.ID == s.OutOfMemory.Container && c.Limits.MemoryBytes > 0 {
				limit = fmt.Sprintf(": its container may use %s", quantity.FormatSize(c.Limits.MemoryBytes))
			}
		}
		// It comes first, because it explains what the clients have seen.
		j.addFirst(finding.CodeOutOfMemory.Reason("the server was killed for lack of memory%s", limit))
	}
	if th := s.Throttling; th != nil && th.Periods > 0 {
		j.Warn(finding.CodeServerThrottled, "the server used up its quota of %.3g CPUs in %s, and was stopped for %v, summed over the CPUs; "+
			"raise the quota, or use a cpuset", th.LimitCores, phrase.Count(th.Periods, "period"), time.Duration(th.Ns).Round(time.Millisecond))
	}
	if s.Set.Proxy != "" {
		j.Warn(finding.CodeContainerProxy, "the figures include %s, which copies every byte to the container and back; "+
			"to avoid it, run the container with --network host", s.Set.Proxy)
	}
}
