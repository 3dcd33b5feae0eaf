package usage

import (
	"os"
	"slices"

	"felix/internal/machine/host"
	"felix/internal/machine/procfs"
	"felix/internal/machine/serverset"
	"felix/latencydemo/internal/trial/role"
)

// LocalServer is all of the server that runs on the runner's machine, be it the whole or a part. While a Sampler has it, nothing
// else may use it.
type LocalServer struct {
	role.LocalServerResult
	watch          *serverset.Watch
	chain          []serverset.Program
	inThisProcess  bool // its CPU time is that of the bench too
	throttleBefore host.ThrottleCounts
}

// WatchServer begins to follow the processes of a set.
func WatchServer(set serverset.Set) *LocalServer {
	s := &LocalServer{inThisProcess: set.PID() == os.Getpid()}
	if !s.inThisProcess {
		s.Set = set
	}
	s.watch = s.Set.Watch()
	return s
}

// Widen adds what the traffic has told of the server. It must precede the Sampler.
func (s *LocalServer) Widen(c serverset.Chain) {
	s.Set, s.Beyond, s.chain = s.Set.Join(c.Further), c.Further.Missing, c.Programs
	s.watch.Widen(c.Further)
}

// hidden reports whether a part of the server may run on this machine without being measured, so that its CPU time cannot be
// told from that of other programs.
func (s *LocalServer) hidden() bool { return s.Set.Local && !s.Set.Whole() }

// scheduledWithUs reports whether all processes of the server are known, and in the scheduling group of this one.
func (s *LocalServer) scheduledWithUs() bool {
	root := os.DirFS("/")
	ours, err := procfs.SchedulingGroupOf(root, os.Getpid())
	apart := func(pid int) bool {
		theirs, err := procfs.SchedulingGroupOf(root, pid)
		return err != nil || theirs != ours
	}
	pids := s.watch.PIDs()
	return s.inThisProcess || err == nil && s.Set.Whole() && len(pids) > 0 && !slices.ContainsFunc(pids, apart)
}

// Result returns what was seen. Call it before the server is stopped.
func (s *LocalServer) Result(plannedOutage bool) role.LocalServerResult {
	r := s.LocalServerResult
	r.DetachedCPUNs, r.Unchanged = s.watch.DetachedCPUNs(), s.watch.Unchanged()
	if victim, found := s.watch.OutOfMemory(plannedOutage); found {
		r.OutOfMemory = &victim
	}
	return r
}
