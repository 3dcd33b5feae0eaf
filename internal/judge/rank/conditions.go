package rank

import (
	"slices"

	"felix/internal/judge/unvaried"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// unequalConditions returns a sentence for each way in which the servers were not run alike.
func unequalConditions(servers []Server) (sentences []string) {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return s.described() == nil })
	var sides []unvaried.Side
	var reaches []unvaried.Reach
	for i := range servers {
		s := &servers[i]
		sides, reaches = append(sides, s.side()), append(reaches, unvaried.ReachOf(s.described(), s.Arm.Set...))
	}
	if len(sides) > 1 {
		sentences = append(unvaried.Unreached(reaches...), unvaried.Find(sides...).Sentences()...)
	}
	var variables []string
	for _, s := range servers {
		for _, name := range []string{"GOMAXPROCS", "GOGC", "GOMEMLIMIT", "GODEBUG"} {
			if t := s.described(); t.Env[name] != "" && workload.StartsServer(&t.Case.Case) {
				variables = append(variables, name+"="+t.Env[name])
			}
		}
	}
	if len(variables) > 0 {
		sentences = append(sentences, "only a server in Go that the bench starts has "+phrase.List(phrase.Distinct(variables)))
	}
	heldBack := func(s *Server) bool {
		how := runrecord.MeasuringOf(s.trials...)
		return how.Method < runrecord.MethodEqualServers && how.RivalThreads
	}
	if names := NamesOf(servers, heldBack); len(names) > 0 {
		sentences = append(sentences, "an older bench has fixed the threads of "+phrase.List(names))
	}
	return sentences
}

// side returns the trials that give the server's figures or, if there are none, all that tell how it was run.
func (s *Server) side() unvaried.Side {
	if len(s.counted) > 0 {
		return unvaried.SideOf(s.Name, s.counted)
	}
	return unvaried.SideOf(s.Name, where(s.trials, func(t *runrecord.Record) bool { return len(t.Processes) > 0 }))
}

// described returns the first trial that tells how the server was run, or nil.
func (s *Server) described() *runrecord.Record {
	if i := slices.IndexFunc(s.trials, func(t *runrecord.Record) bool { return len(t.Processes) > 0 }); i >= 0 {
		return s.trials[i]
	}
	return nil
}
