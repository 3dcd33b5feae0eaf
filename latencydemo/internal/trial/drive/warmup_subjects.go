package drive

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
)

// A server that keeps a limited number of messages for each subject works differently once they are full: every write removes a
// message. So an automatic warm-up fills them first.

const (
	// maxFill is the most messages with which a warm-up fills a stream. If its subjects keep more, each gets one.
	maxFill = workload.MaxSubjects
	// fillInflight is how many batches a publisher keeps under way meanwhile. The rate of the case could take hours.
	fillInflight = 32
)

// keptPerSubject returns how many messages the server keeps for each subject, or 0 if there is nothing to fill.
func keptPerSubject(c *workload.Case, a *role.Access) int64 {
	if c.Subjects == 0 || a == nil || a.Prepared == nil {
		return 0
	}
	return a.Prepared.Facts.KeptPerSubject
}

// fillRounds returns how many messages an automatic warm-up gives to each subject at least.
func (s *publishers) fillRounds() int64 {
	if s.keptPerSubject > 0 && s.keptPerSubject > int64(maxFill/s.plan.Case.Subjects) {
		return 1
	}
	return s.keptPerSubject
}

// messagesFor returns after how many messages g has given so many to each of its subjects.
func (g *generator) messagesFor(rounds int64) int64 {
	batch := int64(g.plan.Batch)
	batchesEach := (int64(g.plan.SubjectLayout().Owned(g.index))*rounds + batch - 1) / batch
	return batchesEach * batch * int64(len(g.streams))
}

// hasGiven reports whether each subject has got so many messages.
func (s *publishers) hasGiven(rounds int64) bool {
	return rounds == 0 || !slices.ContainsFunc(s.generators, func(g *generator) bool { return g.accepted.Load() < g.messagesFor(rounds) })
}

// fillSubjects begins an automatic warm-up. It returns nil if that may go on. A saturating load fills the subjects by itself.
func (s *publishers) fillSubjects(ctx context.Context) (*role.Published, error) {
	if s.keptPerSubject == 0 || s.lead != nil {
		return nil, nil
	}
	s.filling = true
	done, err := s.run(ctx, measure.PhaseWarmup, endless)
	s.filling, s.filled = false, s.accepted()
	if ended := s.generators[0].stop.Load(); ended || err != nil || ctx.Err() != nil {
		return done, err
	}
	return nil, nil
}

// runFill takes the place of runApart in fillSubjects.
func (s *publishers) runFill(ctx context.Context, phase measure.Phase, _ func(publisher int) limit) []error {
	defer s.alarms.close()
	errs := make([]error, len(s.generators))
	var wg sync.WaitGroup
	for i, g := range s.generators {
		wg.Go(func() {
			c := g.caseIn(phase)
			c.Load, c.Inflight = workload.LoadClosed, max(c.Inflight, fillInflight)
			errs[i] = g.publish(ctx, c, limit{maxMessages: g.messagesFor(s.fillRounds()), endAt: noDeadline})
			g.settleAll(ctx)
		})
	}
	wg.Wait()
	return errs
}

// unfilledWarnings says so if the warm-up, which has just ended, has left room in the subjects.
func (s *publishers) unfilledWarnings() []string {
	fillable := s.fillRounds() == s.keptPerSubject
	c := &s.plan.Case
	if fillable && s.hasGiven(s.keptPerSubject) || !fillable && s.accepted()/int64(c.Subjects*c.AllStreams()) >= s.keptPerSubject {
		return nil
	}
	hint := "--warmup auto fills them"
	if !fillable {
		hint = "give --warmup enough messages to fill them"
	}
	return []string{fmt.Sprintf("warm-up: %d messages did not fill %d subjects that keep %d each, so not every measured write "+
		"is at that limit: %s", s.accepted(), c.Subjects*c.AllStreams(), s.keptPerSubject, hint)}
}
