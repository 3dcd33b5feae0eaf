package broker

import "time"

// This file implements backpressure: a publish that finds no room in ingress.submit waits until
// other publishes release what it needs.
//
// A publish acquires three resources in order: bytes of the connection's budget, bytes of the
// tenant's budget, and a slot in the publish queue. It keeps each resource while it waits for the
// next. All publishes use this order, so they cannot deadlock.
//
// A publish that waits for a slot is already in its lane (the queue of its stream). If an executor
// reaches the publish before a slot is free, the publish is admitted without a slot.
//
// An admissionWait holds the state of one wait. Every function except giveUp requires in.mu to be held.

// startWait begins the wait of a batch for which some limit had no room. It performs the first
// step: it takes the connection's bytes, or joins the line for them.
func (in *ingress) startWait(a *admissionWait, b *batch, l *lane) {
	a.batch, a.lane = b, l
	a.began = time.Now()
	a.since = a.began
	in.counts.waiting++
	p := &b.ingress
	if !p.conn.mayTake(p.held) {
		a.limit = reasonConnBytes
		p.conn.joinLine(a)
		return
	}
	p.connOvertook = p.conn.take(p.held)
	in.takeTenantBytes(a)
}

// takeTenantBytes is the second step. It takes the tenant's bytes and continues with enqueue, or
// joins the line for those bytes.
func (in *ingress) takeTenantBytes(a *admissionWait) {
	p := &a.batch.ingress
	if !p.tenant.mayTake(p.held) {
		in.setLimit(a, reasonBytes)
		p.tenant.joinLine(a)
		return
	}
	p.tenantOvertook = p.tenant.take(p.held)
	in.enqueue(a)
}

// enqueue is the third step. It adds the publish to its lane. The publish is admitted if a slot is
// free, and otherwise waits for a slot.
func (in *ingress) enqueue(a *admissionWait) {
	b, l := a.batch, a.lane
	q := l.queue
	if q.hasSlotFor(l.tenant) {
		b.ingress.slot = slotHeld
		q.takeSlot(l.tenant)
		in.admit(a)
	} else {
		b.ingress.waits = a
		in.setLimit(a, reasonItems)
		l.tenant.slotLine.pushBack(a, &a.link)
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
		in.counts.blocked[a.limit.checkpoint()].add(now.Sub(a.since))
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
	in.counts.blocked[a.limit.checkpoint()].add(now.Sub(a.since))
	in.counts.waits.add(now.Sub(a.began))
	in.counts.waiting--
	a.limit, a.batch, a.lane = reasonNone, nil, nil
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
	for t.slotLine.n > 0 && q.hasSlotFor(t) {
		a := t.slotLine.first()
		a.link.unlink()
		q.slotWaiters--
		q.takeSlot(t)
		a.batch.ingress.slot, a.batch.ingress.waits = slotHeld, nil
		in.admit(a)
	}
}

// returnTenantBytes releases a batch's bytes from its tenant's budget and resumes the waiting
// publishes that now fit. The batch's own tenant goes first. Other tenants are resumed only if some
// of the bytes were borrowed from the common pool.
func (in *ingress) returnTenantBytes(b *batch) {
	p := &b.ingress
	lentBefore := in.all.lent // bytes that all tenants have borrowed
	p.tenant.release(p.held, p.tenantOvertook)
	in.resumeTenantLine(p.tenant)
	if in.counts.waiting == 0 || in.all.lent >= lentBefore {
		return
	}
	for _, t := range in.tenants { // in random order, so that no tenant is always first
		in.resumeTenantLine(&t.bytes)
	}
}

// resumeTenantLine advances the publishes that now fit the tenant's budget to the third step.
func (in *ingress) resumeTenantLine(t *budget) {
	for a, overtook := t.grantNext(); a != nil; a, overtook = t.grantNext() {
		a.batch.ingress.tenantOvertook = overtook
		in.enqueue(a)
	}
}

// returnConnBytes releases a batch's bytes from its connection's budget and resumes the waiting
// publishes that now fit. It also clears the batch's references to the connection. The batch may be
// kept for replay for hours, and must not pin the connection and its unread data in memory.
func (in *ingress) returnConnBytes(b *batch) {
	p := &b.ingress
	c := p.conn
	p.conn, p.waits, p.ack = nil, nil, deferredAck{}
	c.release(p.held, p.connOvertook)
	in.resumeConnLine(c)
}

// resumeConnLine advances the publishes that now fit the connection's budget to the second step.
func (in *ingress) resumeConnLine(c *budget) {
	for a, overtook := c.grantNext(); a != nil; a, overtook = c.grantNext() {
		a.batch.ingress.connOvertook = overtook
		in.takeTenantBytes(a)
	}
}

// giveUp cancels a wait, because the connection has ended (connGone) or the wait has timed out. It
// returns the limit that the publish was waiting for, and the caller owns the batch again. If the
// publish has been admitted in the meantime, giveUp returns reasonNone and the ingress keeps the batch.
func (in *ingress) giveUp(a *admissionWait, connGone bool) reason {
	in.mu.Lock()
	defer in.mu.Unlock()
	why, b, l := a.limit, a.batch, a.lane
	// Release whatever the publish has acquired, and resume the publishes behind it.
	switch why {
	case reasonNone:
		<-a.admitted // consume the signal, or the next wait would end prematurely
		return reasonNone
	case reasonConnBytes:
		b.ingress.conn.leaveLine(a)
		in.resumeConnLine(b.ingress.conn)
	case reasonBytes:
		b.ingress.tenant.leaveLine(a)
		in.resumeTenantLine(b.ingress.tenant)
		in.returnConnBytes(b)
	case reasonItems:
		a.link.unlink()
		l.queue.slotWaiters--
		l.queue.withdraw(l, b)
		in.returnTenantBytes(b)
		in.returnConnBytes(b)
	}
	in.endWait(a)
	if connGone {
		in.countLost(b, l, why)
	} else {
		in.countRefused(b, l, why, false) // as rejected
	}
	return why
}
