package drive

import (
	"cmp"
	"context"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/runplan"
)

// Under a rate profile, the clients are marked with a time that lies a little ahead. All of them count the cycles from it.

func profileFrom(p *runplan.Plan, startNs int64) measure.Profile {
	length := cmp.Or(p.MeasureLimits().Duration, measure.Never) // the runner ends a run with a fault
	return measure.Profile{Steps: p.Case.RateProfile, StartAt: startNs, EndAt: startNs + int64(length)}
}

func publishSteps(s *publishers) {
	s.hooks.marked.add(func(startNs int64) {
		s.profile = new(profileFrom(s.plan, startNs))
		for _, g := range s.generators {
			g.sender.FollowProfile(*s.profile)
		}
	})
}

func subscribeSteps(s *Subscribers) {
	s.hooks.marked.add(func(startNs int64) {
		if workload.Has(&s.plan.Case, workload.EndAtPublishers) {
			return
		}
		for _, sub := range s.subs {
			sub.receiver.FollowProfile(profileFrom(s.plan, startNs))
		}
	})
}

// finishProfile is called after the last publish. It waits until the load is over, because that may end with a step of rate 0.
func (s *publishers) finishProfile(ctx context.Context, wait bool) {
	if wait {
		defer s.alarms.close()
		s.generators[0].sleepUntil(ctx, s.profile.EndAt)
	}
	now := s.clock.Now()
	for _, g := range s.generators {
		g.sender.EndProfile(now)
	}
}
