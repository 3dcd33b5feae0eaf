package broker

import (
	"math"
	"sync/atomic"
	"time"

	"felix/broker/internal/chain"
	"felix/internal/felix/transport"
)

// A workQueue schedules published batches fairly, so that a busy tenant cannot hold up the others.
// Each stream has its own FIFO queue, called a lane. The ingress adds batches with push. An executor
// takes the next one with pick, and offers it to all subscriptions of its stream.
//
// Tenants take turns by deficit round robin. Each turn adds bytesPerTurn to a tenant's allowance,
// each batch is paid for from it, and what is left carries over to the next turn. A batch that
// costs 100 KiB therefore goes in its tenant's second turn, and leaves 28 KiB.
//
// ingress.mu guards a workQueue, and its lanes and slots.
type workQueue struct {
	tenants  []*tenantLanes
	active   chain.List[tenantLanes] // tenants with a ready lane; it is the first tenant's turn
	numReady int                     // ready lanes of all tenants

	slotPool // bounds the number of queued batches

	// The executors. Only the ingress starts them and changes these fields.
	shard    *shard               // the only, permanent executor; nil if executors start on demand
	permits  int                  // maximum number of concurrent executors
	running  int                  // executors that are working or starting
	starting int                  // started executors that have not looked for a batch yet
	direct   int                  // queued batches that the idle shard takes next, without a slot
	found    transport.WakeupWork // statistics: work done since the shard last woke up
	// executor is the body of an executor goroutine. It is stored because "go f(q)" would allocate.
	executor func()
}

// A lane is the queue of one stream. Its batches are executed one at a time, in the order of
// arrival.
type lane struct {
	stream uint64 // id of the stream
	queue  *workQueue
	tenant *tenantLanes
	// execute is stream.publish. If it returns true, the batch is parked: it waits for room in
	// subscriber queues without occupying an executor, and wait.ready is called when the wait ends.
	execute func(b *batch, w *waiter) (parked bool)
	wait    waiter

	subscriptions atomic.Int64 // how many the stream has; set by the stream, without ingress.mu

	link    chain.Link[lane]  // entry in tenant.readyLanes
	batches chain.List[batch] // queued batches, oldest first
	state   laneState

	current   *batch // the batch that is being executed or is parked
	unblocked bool   // wait.ready was called before execute returned
	parkedAt  time.Time

	// Messages that found no room.
	dropped  uint64 // the client was not told
	rejected uint64 // the client got an error
}

type laneState uint8

const (
	laneIdle    laneState = iota // nothing is queued or executed
	laneReady                    // a batch is queued and can be executed
	laneRunning                  // an executor is executing a batch
	laneParked                   // a batch waits for room in subscriber queues, without an executor
)

// tenantLanes holds the lanes, slots and scheduling state of one tenant in a workQueue.
type tenantLanes struct {
	name string
	// Shared with the same tenant in other queues.
	counts      *tenantCounts
	bytes       *budget // limits the tenant's in-flight bytes
	parkedLanes *int

	link       chain.Link[tenantLanes] // entry in workQueue.active while a lane is ready
	readyLanes chain.List[lane]
	backlog    int   // batches queued in all lanes of the tenant
	bytesLeft  int64 // remaining allowance in this turn
	turnPaused bool  // the turn was interrupted because no lane was ready; it resumes when one is

	slots    int                       // slots held by the tenant's batches
	slotLine chain.List[admissionWait] // the clients whose batches wait for a slot
}

// bytesPerTurn is a tenant's allowance per turn. It is a compromise. Longer turns would mean fewer
// switches between tenants, but a tenant with one small batch already may have to wait for 64 KiB
// from every other tenant.
const bytesPerTurn = 64 << 10

// bytesPerSubscription is what a batch costs of that allowance for each subscription that it is
// offered to, on top of its own bytes. Otherwise one turn would cover 2,000 tiny batches, each of
// which can keep an executor busy with thousands of subscriptions.
const bytesPerSubscription = 64

// push adds a batch to its lane.
func (q *workQueue) push(l *lane, b *batch) {
	t := l.tenant
	if t.backlog == 0 { // allowance does not carry over an idle period
		t.bytesLeft = bytesPerTurn
		t.turnPaused = false
	}
	t.backlog++
	fanOutCost := bytesPerSubscription * l.subscriptions.Load()
	b.ingress.cost = b.ingress.held + fanOutCost
	l.batches.PushBack(b, &b.ingress.link)
	if l.state == laneIdle {
		q.makeReady(l)
	}
}

// pick removes the next batch from its lane, for the caller to execute. Tenants take turns by
// bytes, and the lanes of a tenant take turns batch by batch. pick returns nil if no lane is ready.
func (q *workQueue) pick() (*lane, *batch) {
	skipped := 0 // consecutive tenants whose next batch exceeded their allowance
	for q.active.Len() > 0 {
		t := q.active.First()
		l, b := t.next()
		if b.ingress.cost <= t.bytesLeft {
			t.bytesLeft -= b.ingress.cost
			l.remove(b)
			q.makeUnready(l)
			l.begin(b)
			return l, b
		}
		if skipped == q.active.Len() { // a full round without progress
			q.skipTurns()
			skipped = 0
		}
		skipped++
		q.endTurn(t)
	}
	return nil, nil
}

// next returns the batch that the tenant executes next, and its lane. The tenant must be active.
func (t *tenantLanes) next() (*lane, *batch) {
	l := t.readyLanes.First()
	return l, l.batches.First()
}

// endTurn tops up the tenant's allowance for its next turn, and moves the tenant to the back.
func (q *workQueue) endTurn(t *tenantLanes) {
	t.bytesLeft += bytesPerTurn
	t.link.Unlink()
	q.active.PushBack(t, &t.link)
}

// skipTurns fast-forwards over the rounds in which no tenant's next batch would fit its allowance.
// Without it, a batch of 16 MiB would take 256 rounds of pick's loop. Some tenant must be active.
func (q *workQueue) skipTurns() {
	turns := int64(math.MaxInt64)
	for at := q.active.Head(); at != nil; at = at.Next() {
		turns = min(turns, at.Owner().idleTurns())
	}
	for at := q.active.Head(); at != nil; at = at.Next() {
		at.Owner().bytesLeft += turns * bytesPerTurn
	}
}

// idleTurns returns how many turns can be added to the tenant's allowance without making its next
// batch fit. If 128 KiB are missing, that is one turn: the second would make the batch fit.
func (t *tenantLanes) idleTurns() int64 {
	_, b := t.next()
	missing := b.ingress.cost - t.bytesLeft
	if missing <= 0 {
		return 0
	}
	return (missing - 1) / bytesPerTurn
}

// withdraw removes a queued batch from its lane, because its client no longer waits for a slot.
func (q *workQueue) withdraw(l *lane, b *batch) {
	l.remove(b)
	if l.state == laneReady && l.batches.Len() == 0 {
		l.state = laneIdle
		q.makeUnready(l)
	}
}

func (l *lane) remove(b *batch) {
	b.ingress.link.Unlink()
	l.tenant.backlog--
}

// begin records that an executor is executing b.
func (l *lane) begin(b *batch) {
	l.state = laneRunning
	l.current = b
}

// makeReady lets executors take the next batch of a lane.
func (q *workQueue) makeReady(l *lane) {
	t := l.tenant
	l.state = laneReady
	t.readyLanes.PushBack(l, &l.link)
	q.numReady++
	if t.link.Linked() {
		return // the tenant is active already
	}
	if t.turnPaused {
		q.active.PushFront(t, &t.link) // resume the interrupted turn
	} else {
		q.active.PushBack(t, &t.link)
	}
}

// makeUnready removes a lane from its tenant's ready list. The caller sets the lane's new state.
func (q *workQueue) makeUnready(l *lane) {
	t := l.tenant
	l.link.Unlink()
	q.numReady--
	if t.readyLanes.Len() == 0 {
		hasTurn := q.active.First() == t        // can be false when called from withdraw
		t.turnPaused = hasTurn && t.backlog > 0 // any backlog is in running or parked lanes
		t.link.Unlink()
	}
}

// executesNow reports whether a new batch of this lane would be executed at once, without a slot:
// nothing is queued before it, and an executor is free.
func (q *workQueue) executesNow(l *lane) bool {
	nothingAhead := l.state == laneIdle && q.numReady == 0
	return nothingAhead && q.running+q.direct < q.permits
}

// A slotPool bounds the number of batches in a workQueue (checkpoint 4 in the statistics). Each
// tenant has some slots reserved, and may borrow from the unreserved rest. The pool is guarded by
// ingress.mu.
//
// A queued batch normally holds a slot. If no slot is free, the batch is either refused or queued
// without a slot. In the second case its client waits until the batch gets a slot or is executed.
// A batch that is executed immediately needs no slot.
type slotPool struct {
	slotsPerTenant int // slots reserved for each tenant
	reserved       int // slots reserved for all tenants together
	lendable       int // unreserved slots, which any tenant may borrow

	lent           int // slots currently borrowed
	slotsInUse     int // reserved and borrowed slots in use
	peakSlotsInUse int // high-water mark of slotsInUse
	slotWaiters    int // batches of all tenants that wait for a slot
}

// A slotState says whether a batch holds a slot.
type slotState uint8

const (
	slotNone   slotState = iota // no slot: the client is waiting for one, or the batch is executed immediately
	slotHeld                    // the batch holds a slot
	slotDirect                  // no slot needed, because an idle shard takes the batch next
)

// divideSlots reserves slotsPerTenant slots for each of the tenants, even if that is more than total.
// What is left of total can be borrowed.
func (p *slotPool) divideSlots(total, tenants int) {
	p.reserved = p.slotsPerTenant * tenants
	p.lendable = max(0, total-p.reserved)
}

// totalSlots returns the number of slots, reserved and unreserved.
func (p *slotPool) totalSlots() int { return p.reserved + p.lendable }

// hasSlotFor reports whether there is a slot for a batch of the tenant.
func (p *slotPool) hasSlotFor(t *tenantLanes) bool {
	return t.slots < p.slotsPerTenant || p.lent < p.lendable
}

// takeSlots gives a batch its place in the queue. The caller has checked that there is a slot. Behind a publish that is parked,
// a batch takes a slot for each of its places, as far as there are any, so that no more messages wait for a slow
// subscriber. Otherwise it waits only for a processor, and for no longer than any other batch.
func (p *slotPool) takeSlots(l *lane, b *batch) {
	wanted := 1
	if l.state == laneParked {
		wanted = b.places
	}
	b.ingress.slot, b.ingress.slots = slotHeld, 0
	for ; b.ingress.slots < wanted && p.hasSlotFor(l.tenant); b.ingress.slots++ {
		p.takeSlot(l.tenant)
	}
}

// takeSlot takes a slot of the tenant. The caller has checked that there is one.
func (p *slotPool) takeSlot(t *tenantLanes) {
	if t.slots >= p.slotsPerTenant { // the reserved slots are all in use, so borrow one
		p.lent++
	}
	t.slots++
	p.slotsInUse++
	p.peakSlotsInUse = max(p.peakSlotsInUse, p.slotsInUse)
}

// freeSlot undoes takeSlot. A borrowed slot is returned before a reserved one.
func (p *slotPool) freeSlot(t *tenantLanes) {
	t.slots--
	p.slotsInUse--
	if t.slots >= p.slotsPerTenant {
		p.lent--
	}
}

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
		for range b.ingress.slots {
			q.freeSlot(l.tenant)
		}
		in.grantSlots(q, l.tenant)
	case slotDirect:
		q.direct--
	case slotNone: // picked while still waiting for a slot, so admit it without one
		q.leaveSlotLine(b.ingress.waits)
		in.admit(b.ingress.waits)
	}
	return l, b
}
