package drive

import "time"

// leadSearch finds the lead of a path that is slower with little in flight than its shortest round trip suggests. A producer
// that lingers until its batch is full is one: below a batch, a smaller lead gives a lower rate, and that a smaller lead.
//
// While the publishers wait for a limit that the rate does not account for, the search doubles the limit for one round. It keeps
// the step and takes the next only if the rate has risen, so a queue alone never raises the limit. Steps that fail get rarer.
type leadSearch struct {
	round searchRound

	trying   bool    // this round tries a step
	oldFloor int64   // leadLimit.floor before the step
	need     float64 // the rate at which the step has succeeded, in bytes/s
	gains    int     // steps in a row that have succeeded
	best     float64 // the highest rate at this limit, so that noise cannot raise the limit again and again

	doubts   int // rounds in a row in which the limit may have bounded the rate
	failures int // since the latest success
	rounds   int // since the latest step

	holdTime time.Duration // for which the path has last held an earned limit; 0 after a step that has failed

	// Times in this phase, in ns.
	doubtNs int64 // of the rounds that the next step will decide about
	boundNs int64 // in which the limit did bound the rate
	heldNs  int64 // in which the publishers waited while the path held all that was in flight, and then passed it at once
}

// searchRound sums up the batches that were sent and passed since a moment.
type searchRound struct {
	began, beganOpen int64 // on the clock of the publishers, and by lead.openTime
	limit            int64 // at that time
	bytes            int64
	batches, awaited int           // awaited are those that a publisher waited for
	overtaken        int64         // bytes that were passed while they were in flight
	delay            time.Duration // their sum
	silence          time.Duration // the longest time between two of them
	lastAt           int64
}

const minSearchRound = 100 * time.Millisecond

// begin starts a phase.
func (s *leadSearch) begin(now, open int64) {
	s.round, s.doubtNs, s.boundNs, s.heldNs = searchRound{began: now, beganOpen: open, lastAt: now}, 0, 0, 0
}

// search takes a batch that was passed at the time now.
func (l *lead) search(b flight, now int64) {
	s, bytes := l.searcher, b.messages*b.messageBytes
	r := &s.round
	r.silence, r.lastAt = max(r.silence, time.Duration(now-r.lastAt)), now
	if b.sentAt < r.began {
		return
	}
	r.bytes += bytes
	r.batches++
	if len(l.waiting) > 0 {
		r.awaited++
	}
	r.overtaken += l.passed - b.passedAtSend
	r.delay += time.Duration(now - b.sentAt)
	if open := l.openTime(); r.bytes+bytes > l.limit.bytes && time.Duration(open-r.beganOpen) >= minSearchRound {
		s.endRound(&l.limit, open-r.beganOpen)
		*r = searchRound{began: now, beganOpen: open, limit: l.limit.bytes, lastAt: now}
	}
}

// endRound decides about the limit of the next round.
func (s *leadSearch) endRound(l *leadLimit, tookNs int64) {
	r := &s.round
	rate := float64(r.overtaken) / max(r.delay, 1).Seconds()
	waited := 2*r.awaited > r.batches
	unexplained := l.bytes <= max(l.least, l.floor) || 4*rate*l.horizon().Seconds() < float64(l.bytes)
	shrinking := 4*l.bytes < 3*r.limit
	if waited && s.wasHeld(l) {
		s.heldNs += tookNs
	}
	s.rounds++
	switch {
	case s.trying && rate >= s.need:
		s.best, s.boundNs, s.doubtNs = rate, s.boundNs+s.doubtNs, tookNs
		s.trying, s.doubts, s.failures = false, 0, 0
		if s.gains++; waited {
			s.step(l)
		}
	case s.trying:
		// After a climb, the last step stays as a margin, like the factor 2 of the round trip. One gain may be luck.
		if s.gains < 2 {
			l.setFloor(min(s.oldFloor, l.most))
		}
		s.trying, s.doubts, s.gains, s.doubtNs = false, 0, 0, 0
		s.failures++
		s.holdTime = 0
	case waited && s.gains > 0 && l.floor == l.most: // the server's limit has ended the climb
		s.boundNs += tookNs
	case waited && unexplained && !shrinking:
		if s.doubts == 0 && l.floor == 0 { // what the path carried before it slowed down is no measure
			s.best = 0
		}
		s.best, s.doubtNs = max(s.best, rate), s.doubtNs+tookNs
		if s.doubts++; s.doubts >= 2<<s.failures && r.worthAStep() {
			s.gains = 0
			s.step(l)
		}
	default:
		s.doubts, s.doubtNs = 0, 0
	}
}

// wasHeld reports whether the path has held all that was in flight in this round, because it waited for more.
//
// A server that sleeps through its input and then flushes looks the same. But it never gets beyond the first step, so the look
// counts only at a limit that the path has earned. The low rate then takes the limit down. The look still counts if the path
// holds less for just as long, which such a server does not.
func (s *leadSearch) wasHeld(l *leadLimit) bool {
	r := &s.round
	delay := r.delay / time.Duration(r.batches)
	if passedAtOnce := 4*r.silence > 3*delay && delay > 4*l.horizon(); !passedAtOnce {
		return false
	}
	if earned := r.limit > 2*max(l.least, initialLead); earned {
		s.holdTime = delay
		return true
	}
	return (delay - s.holdTime).Abs() < s.holdTime/4
}

// worthAStep is false for a slow server that works all the time. Twice its queue would make the run longer.
func (r *searchRound) worthAStep() bool {
	const affordable = 250 * time.Millisecond // twice as much is the largest backlog of the shortest run
	delay := r.delay / time.Duration(r.batches)
	return delay <= affordable || r.silence > delay/2
}

// step doubles the limit, as far as the server allows. A rate that the limit bounds would rise in proportion.
func (s *leadSearch) step(l *leadLimit) {
	const minShare = 0.4 // of that rise
	if to := min(2*l.bytes, l.most); to > l.bytes {
		s.trying, s.oldFloor, s.rounds = true, l.floor, 0
		s.need = s.best * (1 + minShare*float64(to-l.bytes)/float64(l.bytes))
		l.setFloor(to)
	}
}

// climbs reports whether the search has raised the limit, and has yet to fail twice at raising it further. l may be nil.
func (l *lead) climbs() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	const roundsToRetry = 5
	s := l.searcher
	return s != nil && l.limit.floor > 0 && s.failures < 2 && s.rounds < roundsToRetry
}

// hasGained reports whether the latest steps of the search have raised the rate. l may be nil.
func (l *lead) hasGained() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.searcher != nil && l.searcher.gains > 0
}

// settle ends the search, and keeps an automatic limit from exceeding most, unless that is only a few batches.
func (l *lead) settle(most int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.searcher = nil
	l.limit.most = min(l.limit.most, max(most, 4*l.limit.least))
	l.limit.setFloor(min(l.limit.floor, l.limit.most))
}
