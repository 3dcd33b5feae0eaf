package broker

import (
	"sync"
	"time"

	"felix/internal/felix/wire"
)

// An ingress applies backpressure to publishers. A publish passes it in three steps:
//
//  1. submit admits the publish if the byte budgets have room and the queue has a free slot. The
//     publish then joins its stream's lane, a FIFO queue.
//  2. An executor (ingress_schedule.go) offers the publish to every subscription of the stream. If a full
//     subscriber queue blocks the publish, it is parked, and the executor moves on.
//  3. finishPublish returns the bytes, which may admit publishes that wait for room.
//
// A single mutex guards all ingress state. A publish takes it twice, for about 100 ns: on admission
// and after execution. Finer locks would have to be held together anyway, to check bytes and slots
// atomically and to wake waiting publishes in order.
type ingress struct {
	cfg    *Config
	queues []*workQueue // hold the lanes; one per shard, or a single queue without shards

	mu        sync.Mutex
	closed    bool            // no more publishes are admitted
	all       sharedBytes     // in-flight bytes of all tenants
	pending   int             // publishes that are admitted and not finished
	executors int             // live on-demand executor goroutines
	emptied   []chan struct{} // returned by whenEmpty and not closed yet
	counts    ingressCounts
	tenants   map[string]*tenantIngress // immutable after the last addLane
}

func newIngress(cfg *Config) *ingress {
	in := &ingress{
		cfg:     cfg,
		all:     sharedBytes{max: cfg.PubInflightBytes},
		tenants: make(map[string]*tenantIngress),
	}
	if cfg.CoreShards == 0 {
		in.addQueue(cfg.PubWorkers)
	}
	for range cfg.CoreShards {
		in.addQueue(1) // the shard is the only executor
	}
	return in
}

func (in *ingress) addQueue(maxExecutors int) {
	q := &workQueue{
		permits:  maxExecutors,
		slotPool: slotPool{slotsPerTenant: in.cfg.PubQueueDepth},
	}
	q.executor = func() { in.runExecutor(q) }
	in.queues = append(in.queues, q)
}

// shardFor returns the index of the work queue for a stream. With shards, it is also the index of
// the shard that feeds the stream's subscriptions.
func (in *ingress) shardFor(stream uint64) int { return int(stream % uint64(len(in.queues))) }

// addLane sets up the lane of a stream. It must not be called after the first publish.
func (in *ingress) addLane(l *lane, stream uint64, tenantName string, execute func(*batch, *waiter) bool) {
	q := in.queues[in.shardFor(stream)]
	l.stream = stream
	l.queue = q
	l.tenant = in.ensureTenant(q, tenantName)
	l.execute = execute
	l.wait.ready = func() { in.finishParked(l) }
}

// ensureTenant returns the tenant's state in q. If the tenant is new to q, ensureTenant adds it and
// recomputes every tenant's share of the limits.
func (in *ingress) ensureTenant(q *workQueue, name string) *tenantLanes {
	for _, t := range q.tenants {
		if t.name == name {
			return t
		}
	}
	overall := in.tenants[name]
	if overall == nil {
		overall = &tenantIngress{bytes: budget{shared: &in.all}}
		in.tenants[name] = overall
		in.all.tenantShares = divideAmongTenants(in.all.max, len(in.tenants))
	}
	t := &tenantLanes{name: name, counts: &overall.tenantCounts, bytes: &overall.bytes, parkedLanes: &overall.parkedLanes}
	q.tenants = append(q.tenants, t)

	totalSlots := in.cfg.PubQueueDepth * in.cfg.PubWorkers
	slotsPerQueue := (totalSlots + len(in.queues) - 1) / len(in.queues) // rounded up
	q.divideSlots(slotsPerQueue, len(q.tenants))
	return t
}

// submit tries to admit a publish. The caller must have set b.ingress.held, conn and ack. There are
// three possible results:
//
//	reasonNone, false  admitted: the caller's reference to b now belongs to the ingress
//	a reason, true     no room yet: wait for a.admitted, or call giveUp
//	a reason, false    refused and counted: the caller keeps its reference to b
//
// If an executor is free and no other publish is ready, submit executes the publish itself before
// it returns. This saves waking another goroutine.
func (in *ingress) submit(b *batch, l *lane, policy enqueuePolicy, a *admissionWait) (why reason, waits bool) {
	b.ingress.tenant = l.tenant.bytes
	b.ingress.slot = slotNone
	b.ingress.waits = nil

	in.mu.Lock()
	why = in.findRoom(b, l)
	if in.closed {
		in.mu.Unlock()
		in.countUnsubmitted(b.count, b.payloadSize)
		return reasonClosed, false
	}
	if why != reasonNone {
		switch {
		case policy == enqueueDrop:
			in.countDropped(b, l, why)
		case policy == enqueueFail && *l.tenant.parkedLanes > 0:
			in.countRejected(b, l, why)
		default:
			waits = true
			in.startWait(a, b, l)
		}
		in.mu.Unlock()
		return why, waits
	}
	inline := in.accept(b, l)
	in.mu.Unlock()

	if inline {
		in.executeInline(l, b)
	}
	return reasonNone, false
}

// close makes submit refuse all further publishes.
func (in *ingress) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = true
}

// maxHelpedPublishes limits how many publishes of others findRoom executes.
const maxHelpedPublishes = 16

// findRoom returns reasonNone if the batch can be admitted, or else the limit that has no room.
//
// If only the queue is full, findRoom tries to free a slot by executing ready publishes of other
// clients, and releases in.mu while it does. Without this help, the batch could be dropped or
// delayed merely because an executor goroutine has not been scheduled yet.
func (in *ingress) findRoom(b *batch, l *lane) reason {
	why := in.obstacle(b, l)
	for range maxHelpedPublishes {
		if why != reasonItems || !in.executeOther(l.queue) {
			break
		}
		why = in.obstacle(b, l)
	}
	return why
}

// obstacle returns the first limit that has no room for the batch, or reasonNone.
func (in *ingress) obstacle(b *batch, l *lane) reason {
	p := &b.ingress
	switch {
	case !p.conn.mayTake(p.held):
		return reasonConnBytes
	case !l.tenant.bytes.mayTake(p.held):
		return reasonBytes
	case l.queue.executesNow(l):
		return reasonNone // immediate execution needs no slot
	case !l.queue.hasSlotFor(l.tenant):
		return reasonItems
	}
	return reasonNone
}

// accept admits a batch that has room. It either queues the batch, or returns true: then the caller
// is the executor, and must call executeInline after releasing in.mu.
func (in *ingress) accept(b *batch, l *lane) (inline bool) {
	p := &b.ingress
	p.connOvertook = p.conn.take(p.held)
	p.tenantOvertook = p.tenant.take(p.held)
	in.countAccepted(b)

	q := l.queue
	switch {
	case !q.executesNow(l): // the publish must queue
		q.takeSlots(l, b)
	case q.shard != nil: // the idle shard takes the publish next, so no slot is needed
		p.slot = slotDirect
		q.direct++
	default:
		q.running++
		l.begin(b)
		in.counts.inlineRuns.Record(1, uint64(p.held))
		return true
	}
	q.push(l, b)
	in.ensureExecutor(q)
	return false
}

// afterExecute updates the lane after its publish was executed. A parked publish remains l.current;
// any other publish is finished. The caller must complete the returned ack after releasing in.mu.
func (in *ingress) afterExecute(l *lane, parked bool) deferredAck {
	if parked && !l.unblocked {
		l.state = laneParked
		*l.tenant.parkedLanes++
		l.parkedAt = time.Now()
		return deferredAck{}
	}
	l.unblocked = false
	return in.finishPublish(l)
}

// finishParked finishes the lane's parked publish once no subscriber blocks it. It is called with a
// subscription's lock held.
func (in *ingress) finishParked(l *lane) {
	in.mu.Lock()
	if l.state != laneParked {
		l.unblocked = true // the publish is still being executed; afterExecute will finish it
		in.mu.Unlock()
		return
	}
	*l.tenant.parkedLanes--
	in.counts.parked.add(time.Since(l.parkedAt))
	ack := in.finishPublish(l)
	in.ensureExecutor(l.queue)
	in.mu.Unlock()
	ack.complete("")
}

// finishPublish releases the bytes and the batch of l.current, and admits waiting publishes that
// now fit. It returns the ack that the caller must send.
func (in *ingress) finishPublish(l *lane) deferredAck {
	b := l.current
	ack := b.ingress.ack // saved first, because returnConnBytes clears it
	l.current = nil
	l.state = laneIdle
	if l.batches.Len() > 0 {
		l.queue.makeReady(l)
	}
	in.returnTenantBytes(b)
	in.returnConnBytes(b)
	b.release()
	in.pending--
	in.signalIfEmpty()
	return ack
}

// signalIfEmpty closes the channels returned by whenEmpty if no publish or executor is left.
func (in *ingress) signalIfEmpty() {
	if in.pending > 0 || in.executors > 0 {
		return
	}
	for _, c := range in.emptied {
		close(c)
	}
	in.emptied = nil
}

// whenEmpty returns a channel that is closed when all admitted publishes are finished and all
// executor goroutines have ended.
func (in *ingress) whenEmpty() <-chan struct{} {
	in.mu.Lock()
	defer in.mu.Unlock()
	c := make(chan struct{})
	in.emptied = append(in.emptied, c)
	in.signalIfEmpty() // the ingress may already be empty
	return c
}

// An enqueuePolicy says what happens to a publish that finds no room, whatever the reason.
//
// enqueueFail refuses at once only while a subscriber blocks one of the tenant's streams. Otherwise the room is held by
// publishes that only need their turn on a processor, and the publish waits as with enqueueWait. A client could not
// avoid such a refusal: the ack of an admitted publish does not say that it has left the queue.
type enqueuePolicy uint8

const (
	enqueueDrop         enqueuePolicy = iota // the publish is dropped
	enqueueFail                              // the client gets an error, unless room is about to come
	enqueueWait                              // the publish waits; after Config.PublishQueueWait the client gets an error
	enqueueBackpressure                      // the publish waits for as long as its connection lives
)

var enqueueNames = [...]string{
	enqueueDrop:         "drop",
	enqueueFail:         "fail",
	enqueueWait:         "wait",
	enqueueBackpressure: "backpressure",
}

// enqueuePolicy returns the policy for a publish. acked is true if the client asked for a reply.
func (c *Config) enqueuePolicy(acked bool) enqueuePolicy {
	switch {
	case c.PubIngressWait:
		return enqueueBackpressure
	case !acked: // there is no reply that could carry an error
		return enqueueDrop
	case c.AckOnCommit:
		return enqueueWait
	}
	return enqueueFail
}

// enqueuePolicyText names the policies in effect: one name, or two as UNACKED/ACKED if they differ.
func (c *Config) enqueuePolicyText() string {
	if c.PubIngressWait {
		return enqueueNames[enqueueBackpressure]
	}
	return enqueueNames[c.enqueuePolicy(false)] + "/" + enqueueNames[c.enqueuePolicy(true)]
}

// A reason names the limit that had no room for a publish.
type reason uint8

const (
	reasonNone      reason = iota // all limits had room
	reasonConnBytes               // the budget of the connection
	reasonBytes                   // the budget of the tenant
	reasonItems                   // the number of queued publishes
	numReasons

	reasonClosed // no limit, but the broker is shutting down
)

// message returns the error message for the client if its publish is refused for this reason.
func (r reason) message() string {
	switch r {
	case reasonClosed:
		return errShuttingDown.Error()
	case reasonItems:
		return wire.PrefixOverloaded + ": publish_queue_full"
	}
	return wire.PrefixOverloaded + ": publish_bytes_full"
}
