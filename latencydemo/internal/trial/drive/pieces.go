package drive

import (
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/role"
)

// PieceSources implements role.Followed. With replies, the time series is that of the round trips, which the publishers have.
func (s *Subscribers) PieceSources() (sources []role.PieceSource) {
	if workload.Has(&s.plan.Case, workload.EndAtPublishers) {
		return nil
	}
	for _, sub := range s.subs {
		sources = append(sources, sub.receiver)
	}
	return sources
}

// PieceSources implements role.Followed.
func (s *publishers) PieceSources() (sources []role.PieceSource) {
	for _, g := range s.generators {
		sources = append(sources, g.sender)
	}
	return append(sources, s.replies...)
}
