package drive

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
)

// A server that keeps a limited number of messages for each subject works differently once they are full: every write removes a
// message. Some put off a part of that work until the next write to the subject. So an automatic warm-up fills the subjects, and
// then replaces one message of each. Any server keeps something for each subject that it has seen, so a crowd's get one message.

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

// fillable reports whether an automatic warm-up brings the subjects to their limit.
func (s *publishers) fillable() bool { return s.keptPerSubject <= int64(maxFill/s.plan.Case.Subjects) }

// fillRounds returns how many messages an automatic warm-up gives to each subject at least.
func (s *publishers) fillRounds() int64 {
	switch {
	case s.keptPerSubject > 0 && s.fillable():
		return s.keptPerSubject + 1
	case s.keptPerSubject > 0 || s.plan.Case.WarmsSubjects():
		return 1
	}
	return 0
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

// planFill decides whether another part of an automatic warm-up follows the one that has published done. The first fills the
// subjects, and the second replaces a message of each. The subscribers catch up before each, so the haste costs them no message.
// A part that would overflow the server's queues is split.
//
// Both end with a whole round, because the measurement begins with the first subject again.
func (s *publishers) planFill(done *role.Published) *role.Published {
	s.fillTo = 0
	if rounds := s.fillRounds(); s.lead == nil && !s.hasGiven(rounds) {
		s.fillTo, done.Continues = rounds, true
		if !s.hasGiven(rounds - 1) {
			s.fillTo--
		}
	}
	return done
}

// runFill takes the place of runApart after planFill.
func (s *publishers) runFill(ctx context.Context, phase stamped.Phase, _ func(publisher int) limit) []error {
	defer s.alarms.close()
	errs := make([]error, len(s.generators))
	var wg sync.WaitGroup
	for i, g := range s.generators {
		wg.Go(func() {
			c := g.caseIn(phase)
			c.Load, c.Inflight, c.Lone = workload.LoadClosed, max(c.Inflight, fillInflight), false
			messages := min(g.messagesFor(s.fillTo)-g.accepted.Load(), s.longestFill())
			errs[i] = g.publish(ctx, c, limit{maxMessages: messages, endAt: noDeadline})
			g.settleAll(ctx)
		})
	}
	wg.Wait()
	return errs
}

// longestFill returns how many messages each publisher may send before the subscribers must catch up, in whole batches.
func (s *publishers) longestFill() int64 {
	c, room := &s.plan.Case, s.plan.Sizes.MaxBacklog.Least()
	if room == 0 {
		return unlimited
	}
	return int64(c.Batch) * max(1, room/int64(len(s.generators)*c.Batch*c.LargestMessage()))
}

// unfilledWarnings says so if the warm-up, which has just ended, has left room in the subjects.
func (s *publishers) unfilledWarnings() []string {
	if s.keptPerSubject == 0 {
		return nil
	}
	c := &s.plan.Case
	hint, full := "give --warmup enough messages to fill them", s.accepted()/int64(c.Subjects*c.AllStreams()) >= s.keptPerSubject
	if s.fillable() {
		hint, full = "--warmup auto fills them", s.hasGiven(s.keptPerSubject)
	}
	if full {
		return nil
	}
	return []string{fmt.Sprintf("warm-up: %d messages did not fill %d subjects that keep %d each, so not every measured write "+
		"is at that limit: %s", s.accepted(), c.Subjects*c.AllStreams(), s.keptPerSubject, hint)}
}
