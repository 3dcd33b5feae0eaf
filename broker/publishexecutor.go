package broker

import "felix/internal/transport"

// An executor takes publishes from a workQueue and offers each to all subscriptions of its stream.
// There are three kinds:
//
//	executeInline  a reader, the goroutine that reads a client's stream
//	runExecutor    a goroutine that is started on demand and ends when no publish is ready
//	shardStep      a shard, a permanent goroutine with a thread of its own
//
// All of them release in.mu while they execute a publish or complete its ack. An ack is completed
// with "", which means success.

// executeInline executes a publish in the goroutine of a reader. The caller has counted it in
// q.running, and must not hold in.mu.
func (in *ingress) executeInline(l *lane, b *batch) {
	parked := l.execute(b, &l.wait)
	q := l.queue
	in.mu.Lock()
	ack := in.afterExecute(l, parked)
	if q.needsExecutor() {
		// The reader goes back to reading. The new goroutine inherits its count in q.running.
		in.startExecutor(q)
	} else {
		q.running--
	}
	in.mu.Unlock()
	ack.complete("")
}

// executeOther makes the calling reader execute one ready publish of q. It returns false if no
// publish is ready, q has a shard, or all executors are busy. The caller must hold in.mu, which is
// released during the execution.
func (in *ingress) executeOther(q *workQueue) bool {
	if q.shard != nil || q.running == q.permits {
		return false
	}
	l, b := in.takeNext(q)
	if l == nil {
		return false
	}
	in.counts.inlineRuns.Record(1, uint64(b.ingress.held))
	q.running++
	in.mu.Unlock()
	in.executeInline(l, b)
	in.mu.Lock()
	return true
}

// ensureExecutor wakes or starts an executor for the ready publishes of q, if one is needed. It
// does nothing if the maximum number of executors is running, because the last executor does not
// stop while a publish is ready.
func (in *ingress) ensureExecutor(q *workQueue) {
	if !q.needsExecutor() {
		return
	}
	switch {
	case q.shard != nil:
		q.shard.wake()
	case q.running < q.permits:
		q.running++
		in.startExecutor(q)
	}
}

// needsExecutor reports whether more lanes are ready than executors are about to start.
func (q *workQueue) needsExecutor() bool { return q.numReady > q.starting }

// startExecutor starts an executor goroutine. The caller has counted it in q.running.
func (in *ingress) startExecutor(q *workQueue) {
	q.starting++
	in.executors++
	go q.executor()
}

// runExecutor is the body of an executor goroutine. It executes ready publishes until there are none.
func (in *ingress) runExecutor(q *workQueue) {
	in.mu.Lock()
	q.starting--
	in.counts.executorRuns.Record(0, 0) // count the wake-up; AddItem adds its publishes
	var found transport.WakeupWork
	var ack deferredAck // of the previous publish; completed as soon as in.mu is released
	for {
		l, b := in.takeNext(q)
		if l == nil {
			break
		}
		in.counts.executorRuns.AddItem(&found, uint64(b.ingress.held))
		in.mu.Unlock()
		ack.complete("")
		parked := l.execute(b, &l.wait)
		in.mu.Lock()
		ack = in.afterExecute(l, parked)
	}
	q.running--
	in.executors--
	in.signalIfEmpty()
	in.mu.Unlock()
	ack.complete("")
}

// shardStep executes one publish on a shard. It returns false if none is ready. woken is true for
// the first call after the shard starts or wakes up.
func (in *ingress) shardStep(q *workQueue, woken bool) (worked bool) {
	in.mu.Lock()
	if woken {
		in.counts.executorRuns.Record(0, 0) // count the wake-up; AddItem adds its publishes
		q.found = transport.WakeupWork{}
	}
	l, b := in.takeNext(q)
	if l == nil {
		in.mu.Unlock()
		return false
	}
	in.counts.executorRuns.AddItem(&q.found, uint64(b.ingress.held))
	q.running++
	in.mu.Unlock()
	q.shard.callHook(stepPublish, l.stream)
	parked := l.execute(b, &l.wait)
	in.mu.Lock()
	q.running--
	ack := in.afterExecute(l, parked)
	in.mu.Unlock()
	ack.complete("")
	return true
}

// takeNext removes the next batch from the queue and returns it with its lane, or nil if no batch
// is ready. If the batch held a slot, the slot goes to a waiting publish.
func (in *ingress) takeNext(q *workQueue) (*lane, *batch) {
	l, b := q.pick()
	if l == nil {
		return nil, nil
	}
	switch b.ingress.slot {
	case slotHeld:
		q.freeSlot(l.tenant)
		in.grantSlots(q, l.tenant)
	case slotDirect:
		q.direct--
	case slotNone: // picked while still waiting for a slot, so admit it without one
		q.leaveSlotLine(b.ingress.waits)
		in.admit(b.ingress.waits)
	}
	return l, b
}
