package broker

import (
	"time"

	"felix/broker/internal/chain"
)

// Backpressure: a publish that finds no room in ingress.submit waits until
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
		q.takeSlots(l, b)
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
		q.takeSlots(a.lane, a.batch)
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

// giveUp cancels a wait, and passes the publish to count, which is nil if the client will send it again. It
// returns the limit that the publish was waiting for, and the caller owns the batch again. If the
// publish has been admitted in the meantime, giveUp returns reasonNone and the ingress keeps the batch.
func (in *ingress) giveUp(a *admissionWait, count func(*batch, *lane, reason)) reason {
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
	if count != nil {
		count(b, l, limit)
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

// A budget caps the bytes of in-flight publishes for one connection or one tenant, so that no client
// can fill the broker's memory. A publish must fit into both budgets. It is in flight from when its
// frame is read until it has been offered to all subscriptions. All budgets are guarded by ingress.mu.
//
// A publish that does not fit waits in a line, and the oldest one there is the head. Later publishes
// that do fit may overtake the head, so a publish that waits for a stalled stream does not hold up
// smaller ones. Overtaking stops as soon as the head would fit without the overtaking bytes, so a
// large publish never starves. For example, with a limit of 100 bytes:
//
//	A takes 60
//	B needs 80 and waits; it is the head
//	C takes 30, overtaking B
//	A releases its 60; now only C keeps B waiting
//	D needs 10, which would fit, but may not overtake
//	C releases its 30; B and then D take their bytes
type budget struct {
	// The limit. A connection has one of its own, whereas all tenants share one.
	max    int64        // for a connection, in bytes; unused for a tenant
	shared *sharedBytes // for a tenant; nil for a connection

	held int64 // bytes in flight

	line       chain.List[admissionWait] // waiting publishes, oldest first
	overtaking int64                     // the part of held that overtook the current head
	headID     uint64                    // identifies the current head; incremented when the head changes
}

// sharedBytes limits the bytes of all tenants together.
type sharedBytes struct {
	max          int64
	tenantShares       // splits max into a share per tenant and a common pool to borrow from
	lent         int64 // bytes that all tenants hold beyond their shares
	held         int64
	high         int64 // high-water mark of held
}

// mayTake reports whether a publish that is not in the line may take n bytes now.
func (b *budget) mayTake(n int64) bool { return b.fits(b.held, n) && b.mayOvertake() }

// mayOvertake reports whether publishes that fit may overtake the line. It returns false if only
// the overtaking bytes keep the head waiting.
func (b *budget) mayOvertake() bool {
	head := b.line.First()
	if head == nil {
		return true
	}
	heldWithoutOvertakers := b.held - b.overtaking
	return !b.fits(heldWithoutOvertakers, head.bytes())
}

// fits reports whether the budget would have room for n more bytes if it held assumedHeld bytes. A
// publish that is larger than the whole budget fits when nothing else is held.
func (b *budget) fits(assumedHeld, n int64) bool {
	shared := b.shared
	if shared == nil {
		return assumedHeld == 0 || assumedHeld+n <= b.max
	}
	// shared.lent includes what this tenant really borrows. Swap that for what it would borrow.
	lentToOthers := shared.lent - shared.tenantShares.Borrowed(b.held)
	assumedLent := lentToOthers + shared.tenantShares.Borrowed(assumedHeld)
	return shared.tenantShares.Fits(assumedHeld, n, assumedLent)
}

// take adds n bytes to the budget. The caller has checked that they fit. take returns the headID of
// the publish that the bytes overtook, or 0 if the line is empty. The caller must pass this value
// to release, which can then tell whether the bytes still count as overtaking.
func (b *budget) take(n int64) (overtook uint64) {
	b.addHeld(n)
	if b.line.Len() == 0 {
		return 0
	}
	b.overtaking += n
	return b.headID
}

// release removes n bytes from the budget. overtook is the value that take or grantNext returned
// for those bytes.
func (b *budget) release(n int64, overtook uint64) {
	b.addHeld(-n)
	overtookCurrentHead := b.line.Len() > 0 && overtook == b.headID
	if overtookCurrentHead {
		b.overtaking -= n
	}
}

// addHeld changes the held bytes by delta, and keeps the totals of all tenants in step.
func (b *budget) addHeld(delta int64) {
	if shared := b.shared; shared != nil {
		borrowedBefore := shared.tenantShares.Borrowed(b.held)
		borrowedAfter := shared.tenantShares.Borrowed(b.held + delta)
		shared.lent += borrowedAfter - borrowedBefore
		shared.held += delta
		shared.high = max(shared.high, shared.held)
	}
	b.held += delta
}

// joinLine adds a waiting publish at the end of the line.
func (b *budget) joinLine(a *admissionWait) {
	if b.line.Len() == 0 {
		b.headChanged()
	}
	b.line.PushBack(a, &a.link)
}

// leaveLine removes a waiting publish from the line.
func (b *budget) leaveLine(a *admissionWait) {
	wasHead := b.line.First() == a
	a.link.Unlink()
	if wasHead {
		b.headChanged()
	}
}

// headChanged records that the line has a new head, which nothing has overtaken yet.
func (b *budget) headChanged() {
	b.headID++
	b.overtaking = 0
}

// grantNext finds a waiting publish that now fits, preferring the head of the line. It takes the
// publish's bytes and removes the publish from the line. It returns nil if no publish can proceed.
// The caller must pass overtook to release.
func (b *budget) grantNext() (a *admissionWait, overtook uint64) {
	head := b.line.First()
	if head == nil {
		return nil, 0
	}
	if b.fits(b.held, head.bytes()) {
		b.leaveLine(head)
		b.addHeld(head.bytes()) // bypass take: the head of the line overtakes nothing
		return head, 0
	}
	if !b.mayOvertake() {
		return nil, 0
	}
	for behind := b.line.Head().Next(); behind != nil; behind = behind.Next() {
		waiter := behind.Owner()
		if b.fits(b.held, waiter.bytes()) {
			b.leaveLine(waiter)
			return waiter, b.take(waiter.bytes())
		}
	}
	return nil, 0
}

// An admissionWait is the state of a client stream whose latest publish is waiting for room. The broker
// stops reading the stream during the wait. All fields except admitted are guarded by ingress.mu.
type admissionWait struct {
	link  chain.Link[admissionWait] // entry in the line for limit
	batch *batch                    // the waiting publish
	lane  *lane                     // the queue of the publish's stream
	limit reason                    // the limit that is full; reasonNone if no publish is waiting
	began time.Time                 // start of the whole wait
	since time.Time                 // start of the wait for limit
	// admitted receives a value when the publish is admitted. Its capacity is 1.
	admitted chan struct{}
}

// bytes returns how many bytes the publish takes from the budgets.
func (a *admissionWait) bytes() int64 { return a.batch.ingress.held }
