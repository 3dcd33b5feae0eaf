package broker

import "time"

// This file implements backpressure: a publish that finds no room in ingress.submit waits until
// other publishes release what it needs.
//
// A publish acquires three resources in order. It keeps each while it waits in line for the next.
// All publishes use the same order, so they cannot deadlock.
//
//	resource                 limit            taken by            the line is resumed by
//	1. connection's bytes    reasonConnBytes  acquireConnBytes    returnConnBytes
//	2. tenant's bytes        reasonBytes      acquireTenantBytes  returnTenantBytes
//	3. publish queue slot    reasonItems      acquireSlot         grantSlots
//
// A publish that waits for a slot is already in its lane (the queue of its stream). If an executor
// reaches the publish before a slot is free, the publish is admitted without a slot.
//
// An admissionWait holds the state of one wait. Every function except giveUp requires in.mu to be held.

// startWait begins the wait of a batch for which some limit had no room. The wait ends with admit
// or giveUp.
func (in *ingress) startWait(a *admissionWait, b *batch, l *lane) {
	a.batch = b
	a.lane = l
	a.began = time.Now()
	a.since = a.began
	in.counts.waiting++
	in.acquireConnBytes(a)
}

// acquireConnBytes is the first step. It takes the connection's bytes and continues, or joins the
// line for them.
func (in *ingress) acquireConnBytes(a *admissionWait) {
	publish := &a.batch.ingress
	if !publish.conn.mayTake(publish.held) {
		in.setLimit(a, reasonConnBytes)
		publish.conn.joinLine(a)
		return
	}
	publish.connOvertook = publish.conn.take(publish.held)
	in.acquireTenantBytes(a)
}

// acquireTenantBytes is the second step. It takes the tenant's bytes and continues, or joins the
// line for them.
func (in *ingress) acquireTenantBytes(a *admissionWait) {
	publish := &a.batch.ingress
	if !publish.tenant.mayTake(publish.held) {
		in.setLimit(a, reasonBytes)
		publish.tenant.joinLine(a)
		return
	}
	publish.tenantOvertook = publish.tenant.take(publish.held)
	in.acquireSlot(a)
}

// acquireSlot is the third step. It takes a slot and admits the publish, or joins the line for a
// slot. In both cases it adds the publish to its lane.
func (in *ingress) acquireSlot(a *admissionWait) {
	b, l := a.batch, a.lane // saved first, because admit clears them
	q := l.queue
	if q.hasSlotFor(l.tenant) {
		b.ingress.slot = slotHeld
		q.takeSlot(l.tenant)
		in.admit(a)
	} else {
		b.ingress.waits = a
		in.setLimit(a, reasonItems)
		l.tenant.slotLine.PushBack(a, &a.link)
		q.slotWaiters++
	}
	q.push(l, b)
	in.ensureExecutor(q)
}

// setLimit sets the limit that the publish waits for, and records the time spent at the previous
// limit, if any.
func (in *ingress) setLimit(a *admissionWait, limit reason) {
	if a.limit != reasonNone {
		now := time.Now()
		in.countBlocked(a.limit, now.Sub(a.since))
		a.since = now
	}
	a.limit = limit
}

// admit ends a successful wait and wakes the goroutine that submitted the publish.
func (in *ingress) admit(a *admissionWait) {
	in.countAccepted(a.batch)
	in.endWait(a)
	a.admitted <- struct{}{}
}

// endWait records the duration of a wait and resets a for the next publish.
func (in *ingress) endWait(a *admissionWait) {
	now := time.Now()
	in.countBlocked(a.limit, now.Sub(a.since))
	in.counts.waits.add(now.Sub(a.began))
	in.counts.waiting--
	a.limit = reasonNone
	a.batch = nil
	a.lane = nil
}

// grantSlots gives free slots to waiting publishes. Tenant t has just freed a slot and is served first.
func (in *ingress) grantSlots(q *workQueue, t *tenantLanes) {
	if q.slotWaiters == 0 {
		return
	}
	in.grantSlotsOf(q, t)
	for _, other := range q.tenants { // the freed slot may be one that any tenant can borrow
		in.grantSlotsOf(q, other)
	}
}

// grantSlotsOf admits the waiting publishes of tenant t, oldest first, while slots are available.
func (in *ingress) grantSlotsOf(q *workQueue, t *tenantLanes) {
	for t.slotLine.Len() > 0 && q.hasSlotFor(t) {
		a := t.slotLine.First()
		q.leaveSlotLine(a)
		q.takeSlot(t)
		a.batch.ingress.slot = slotHeld
		a.batch.ingress.waits = nil
		in.admit(a)
	}
}

// leaveSlotLine removes a publish from its tenant's line for a slot.
func (q *workQueue) leaveSlotLine(a *admissionWait) {
	a.link.Unlink()
	q.slotWaiters--
}

// returnTenantBytes releases a batch's bytes from its tenant's budget and resumes the waiting
// publishes that now fit. The batch's own tenant goes first. Other tenants are resumed only if the
// common pool, from which all tenants borrow, has gained room.
func (in *ingress) returnTenantBytes(b *batch) {
	publish := &b.ingress
	lentBefore := in.all.lent
	publish.tenant.release(publish.held, publish.tenantOvertook)
	in.resumeTenantLine(publish.tenant)

	poolGainedRoom := in.all.lent < lentBefore
	if poolGainedRoom && in.counts.waiting > 0 {
		for _, t := range in.tenants { // in random order, so that no tenant is always first
			in.resumeTenantLine(&t.bytes)
		}
	}
}

// resumeTenantLine advances the publishes that now fit the tenant's budget to the third step.
func (in *ingress) resumeTenantLine(tenantBudget *budget) {
	for {
		a, overtook := tenantBudget.grantNext()
		if a == nil {
			return
		}
		a.batch.ingress.tenantOvertook = overtook
		in.acquireSlot(a)
	}
}

// returnConnBytes releases a batch's bytes from its connection's budget and resumes the waiting
// publishes that now fit.
func (in *ingress) returnConnBytes(b *batch) {
	publish := &b.ingress
	connBudget := publish.conn

	// The batch may be kept for replay for hours, and must not pin the connection and its unread
	// data in memory.
	publish.conn = nil
	publish.waits = nil
	publish.ack = deferredAck{}

	connBudget.release(publish.held, publish.connOvertook)
	in.resumeConnLine(connBudget)
}

// resumeConnLine advances the publishes that now fit the connection's budget to the second step.
func (in *ingress) resumeConnLine(connBudget *budget) {
	for {
		a, overtook := connBudget.grantNext()
		if a == nil {
			return
		}
		a.batch.ingress.connOvertook = overtook
		in.acquireTenantBytes(a)
	}
}

// giveUp cancels a wait, because the connection has ended (connGone) or the wait has timed out. It
// returns the limit that the publish was waiting for, and the caller owns the batch again. If the
// publish has been admitted in the meantime, giveUp returns reasonNone and the ingress keeps the batch.
func (in *ingress) giveUp(a *admissionWait, connGone bool) reason {
	in.mu.Lock()
	defer in.mu.Unlock()
	limit := a.limit
	if limit == reasonNone {
		<-a.admitted // consume the signal, or the next wait would end prematurely
		return reasonNone
	}
	b, l := a.batch, a.lane // saved first, because endWait clears them
	in.undoSteps(a)
	in.endWait(a)
	if connGone {
		in.countGone(b, l, limit)
	} else {
		in.countRejected(b, l, limit)
	}
	return limit
}

// undoSteps takes a publish out of the line that it waits in, releases what it has acquired in
// earlier steps, and resumes the publishes behind it.
func (in *ingress) undoSteps(a *admissionWait) {
	b := a.batch
	switch a.limit {
	case reasonConnBytes:
		b.ingress.conn.leaveLine(a)
		in.resumeConnLine(b.ingress.conn)
	case reasonBytes:
		b.ingress.tenant.leaveLine(a)
		in.resumeTenantLine(b.ingress.tenant)
		in.returnConnBytes(b)
	case reasonItems:
		q := a.lane.queue
		q.leaveSlotLine(a)
		q.withdraw(a.lane, b)
		in.returnTenantBytes(b)
		in.returnConnBytes(b)
	}
}
