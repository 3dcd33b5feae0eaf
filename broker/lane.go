package broker

import (
	"sync/atomic"
	"time"

	"felix/internal/transport"
)

// A workQueue schedules published batches fairly, so that a busy tenant cannot hold up the others. Each
// stream has its own FIFO queue, called a lane, and tenants take turns. An executor is a goroutine that
// picks the next batch and executes it, that is, offers it to all subscriptions of its stream.
//
// Each queued batch normally holds a slot, which bounds the queue (checkpoint 4 in the statistics).
// If no slot is free, the batch is either refused or queued without a slot. In the second case its
// client waits until the batch gets a slot or is executed. A batch that is executed immediately
// needs no slot.
//
// The ingress (ingress.go) fills the queue and starts the executors. ingress.mu guards everything
// in this file.
type workQueue struct {
	tenants  []*tenantLanes
	active   chain[tenantLanes] // tenants with a ready lane; it is the first tenant's turn
	numReady int                // ready lanes of all tenants

	slotsPerTenant int // slots reserved for each tenant
	lendable       int // unreserved slots, which any tenant may borrow
	lent           int // slots currently borrowed
	slotsInUse     int // reserved and borrowed slots in use
	peakSlotsInUse int // high-water mark of slotsInUse
	slotWaiters    int // batches of all tenants that wait for a slot

	// The executors. Only the ingress starts them and changes these fields.
	shard    *shard               // the only, permanent executor; nil if executors start on demand
	permits  int                  // maximum number of concurrent executors
	running  int                  // executors that are working or starting
	starting int                  // started executors that have not looked for a batch yet
	direct   int                  // queued batches with slotDirect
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

	link    link[lane]   // entry in tenant.readyLanes
	batches chain[batch] // queued batches, oldest first
	state   laneState

	current   *batch // the batch that is being executed or is parked
	unblocked bool   // wait.ready was called before execute returned
	parkedAt  time.Time

	dropped, rejected uint64 // messages that found no room: dropped silently, or refused with an error
}

type laneState uint8

const (
	laneIdle    laneState = iota // nothing is queued or executed
	laneReady                    // a batch is queued and can be executed
	laneRunning                  // an executor is executing a batch
	laneParked                   // a batch waits for room in subscriber queues, without an executor
)

// tenantLanes holds the lanes, slots and scheduling state of one tenant in a workQueue.
//
// Tenants are scheduled by deficit round robin: each turn adds bytesPerTurn to a tenant's
// allowance, and unused allowance carries over to the next turn.
type tenantLanes struct {
	name string
	// Shared with the same tenant in other queues.
	counts *tenantCounts
	bytes  *budget // limits the tenant's in-flight bytes

	link       link[tenantLanes] // entry in workQueue.active while a lane is ready
	readyLanes chain[lane]
	backlog    int   // batches queued in all lanes of the tenant
	bytesLeft  int64 // remaining allowance in this turn
	turnPaused bool  // the turn was interrupted because no lane was ready; it resumes when one is

	slots    int                  // slots held by the tenant's batches
	slotLine chain[admissionWait] // the clients whose batches wait for a slot
}

// bytesPerTurn is a tenant's allowance per turn. It is a compromise: longer turns mean fewer
// switches between tenants, but a tenant with one small batch may already have to wait for 64 KiB
// from every other tenant.
const bytesPerTurn = 64 << 10

// bytesPerSubscription is what a batch costs of that allowance for each subscription that it is
// offered to, on top of its own bytes. Otherwise one turn would cover 2,000 tiny batches, each of
// which can keep an executor busy with thousands of subscriptions.
const bytesPerSubscription = 64

// A slotState says whether a batch holds a slot.
type slotState uint8

const (
	slotNone   slotState = iota // no slot: the client is waiting for one, or the batch is executed immediately
	slotHeld                    // the batch holds a slot
	slotDirect                  // no slot needed, because an idle shard takes the batch next
)

// push adds a batch to its lane.
func (q *workQueue) push(l *lane, b *batch) {
	t := l.tenant
	if t.backlog == 0 { // allowance does not carry over an idle period
		t.bytesLeft, t.turnPaused = bytesPerTurn, false
	}
	t.backlog++
	b.ingress.cost = b.ingress.held + bytesPerSubscription*l.subscriptions.Load()
	l.batches.pushBack(b, &b.ingress.link)
	if l.state == laneIdle {
		q.makeReady(l)
	}
}

// pick removes the next batch from its lane, for the caller to execute. Tenants take turns by
// bytes, and the lanes of a tenant take turns batch by batch. pick returns nil if no lane is ready.
func (q *workQueue) pick() (*lane, *batch) {
	skipped := 0 // consecutive tenants whose next batch exceeded their allowance
	for q.active.n > 0 {
		t := q.active.first()
		l := t.readyLanes.first()
		b := l.batches.first()
		if b.ingress.cost <= t.bytesLeft {
			t.bytesLeft -= b.ingress.cost
			l.remove(b)
			q.makeUnready(l)
			l.state, l.current = laneRunning, b
			return l, b
		}
		if skipped == q.active.n { // a full round without progress
			q.skipTurns()
			skipped = 0
		}
		skipped++
		// End the turn: top up the tenant's allowance and move the tenant to the back.
		t.bytesLeft += bytesPerTurn
		t.link.unlink()
		q.active.pushBack(t, &t.link)
	}
	return nil, nil
}

// skipTurns fast-forwards over the rounds in which no tenant's next batch would fit its allowance.
// Without it, a batch of 16 MiB would take 256 rounds of pick's loop.
func (q *workQueue) skipTurns() {
	turns := int64(-1) // fewest turns that any tenant needs; -1 until the first tenant is seen
	for at := q.active.head; at != nil; at = at.next {
		t := at.owner
		missing := t.readyLanes.first().batches.first().ingress.cost - t.bytesLeft
		need := max(0, missing-1) / bytesPerTurn // without the last turn, which pick adds itself
		if turns < 0 || need < turns {
			turns = need
		}
	}
	for at := q.active.head; at != nil && turns > 0; at = at.next {
		at.owner.bytesLeft += turns * bytesPerTurn
	}
}

// withdraw removes a queued batch from its lane, because its client no longer waits for a slot.
func (q *workQueue) withdraw(l *lane, b *batch) {
	l.remove(b)
	if l.state == laneReady && l.batches.n == 0 {
		l.state = laneIdle
		q.makeUnready(l)
	}
}

func (l *lane) remove(b *batch) {
	b.ingress.link.unlink()
	l.tenant.backlog--
}

// makeReady lets executors take the next batch of a lane.
func (q *workQueue) makeReady(l *lane) {
	t := l.tenant
	l.state = laneReady
	t.readyLanes.pushBack(l, &l.link)
	q.numReady++
	switch {
	case t.link.in != nil: // the tenant is active already
	case t.turnPaused: // resume the interrupted turn
		q.active.pushFront(t, &t.link)
	default:
		q.active.pushBack(t, &t.link)
	}
}

// makeUnready removes a lane from its tenant's ready list. The caller sets the lane's new state.
func (q *workQueue) makeUnready(l *lane) {
	t := l.tenant
	l.link.unlink()
	q.numReady--
	if t.readyLanes.n == 0 {
		hasTurn := q.active.first() == t        // can be false when called from withdraw
		t.turnPaused = hasTurn && t.backlog > 0 // any backlog is in running or parked lanes
		t.link.unlink()
	}
}

// executesNow reports whether a new batch of this lane would be executed at once, without a slot:
// nothing is queued before it, and an executor is free.
func (q *workQueue) executesNow(l *lane) bool {
	return l.state == laneIdle && q.numReady == 0 && q.running+q.direct < q.permits
}

// totalSlots returns the number of slots, reserved and unreserved.
func (q *workQueue) totalSlots() int { return q.slotsPerTenant*len(q.tenants) + q.lendable }

// hasSlotFor reports whether there is a slot for a batch of the tenant.
func (q *workQueue) hasSlotFor(t *tenantLanes) bool {
	return t.slots < q.slotsPerTenant || q.lent < q.lendable
}

// takeSlot takes a slot for a batch of the tenant. The caller has checked that there is one.
func (q *workQueue) takeSlot(t *tenantLanes) {
	if t.slots >= q.slotsPerTenant { // the reserved slots are all in use, so borrow one
		q.lent++
	}
	t.slots++
	q.slotsInUse++
	q.peakSlotsInUse = max(q.peakSlotsInUse, q.slotsInUse)
}

func (q *workQueue) freeSlot(t *tenantLanes) {
	t.slots--
	q.slotsInUse--
	if t.slots >= q.slotsPerTenant { // the freed slot was borrowed
		q.lent--
	}
}
