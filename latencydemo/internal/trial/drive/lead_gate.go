package drive

// leadGate is the part of a lead that admits nothing between a trial's slices. The zero value is open. Times are in ns.
type leadGate struct {
	isShut   bool
	shutAt   int64
	shutNs   int64 // for which it was shut before shutAt
	openedAt int64
	drained  chan struct{} // closed, and then nil, once nothing is in flight behind the shut gate
}

// shut stops admitting batches. It returns a channel that is closed when the subscribers have passed all that was admitted.
func (l *lead) shut() (drained <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gate.isShut, l.gate.shutAt, l.gate.drained = true, l.now(), make(chan struct{})
	drained = l.gate.drained
	l.endTurns()
	l.admitWaiting()
	return drained
}

// open undoes shut.
func (l *lead) open() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gate.isShut, l.gate.openedAt, l.gate.drained = false, l.now(), nil
	l.gate.shutNs += l.gate.openedAt - l.gate.shutAt
	l.admitWaiting()
}

// openedAt returns when the current slice began, or 0 if there are no slices.
func (l *lead) openedAt() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.gate.openedAt
}

// passedBytes returns what the subscribers have passed since the trial began.
func (l *lead) passedBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.passed
}

// dismiss ends the waits of stopped publishers at once.
func (l *lead) dismiss() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dismissStopped()
}

// openTime is a clock that stands still while the gate is shut, because a wait at the gate says nothing about the limit.
func (l *lead) openTime() int64 {
	if l.gate.isShut {
		return l.gate.shutAt - l.gate.shutNs
	}
	return l.now() - l.gate.shutNs
}

// atRest reports whether the gate is shut and nothing is in flight.
func (l *lead) atRest() bool { return l.gate.isShut && l.ahead == 0 }

func (l *lead) announceDrained() {
	if l.atRest() && l.gate.drained != nil {
		close(l.gate.drained)
		l.gate.drained = nil
	}
}
