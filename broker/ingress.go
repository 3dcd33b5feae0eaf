package broker

import (
	"sync"
	"time"

	"felix/internal/transport"
)

// An ingress applies backpressure to publishers and schedules their publishes. It admits a publish,
// queues it, and executes it: stream.publish offers the batch to every subscription of the stream.
//
// A publish is admitted if the byte budgets have room (checkpoint 3 in the statistics) and the
// queue has a free slot (checkpoint 4). It then joins its stream's lane, a FIFO queue whose
// publishes are executed one at a time. The executor is the reader (the goroutine that read the
// publish from the client), a goroutine started on demand, or a shard (a permanent goroutine with
// its own thread). While a full subscriber queue blocks a publish, the publish is parked and
// occupies no executor.
//
// A single mutex guards all ingress state. A publish takes it twice, for about 100 ns: on admission
// and after execution. Finer locks would have to be held together anyway, to check bytes and slots
// atomically and to wake waiting publishes in order.
type ingress struct {
	cfg    *Config
	queues []*workQueue // hold the lanes; one per shard, or a single queue without shards

	mu        sync.Mutex
	all       sharedBytes     // in-flight bytes of all tenants
	pending   int             // publishes that are admitted and not finished
	executors int             // live on-demand executor goroutines
	emptied   []chan struct{} // see whenEmpty
	counts    ingressCounts
	tenants   map[string]*tenantIngress // immutable after the last addLane
}

func newIngress(cfg *Config) *ingress {
	in := &ingress{cfg: cfg, all: sharedBytes{max: cfg.PubInflightBytes}, tenants: make(map[string]*tenantIngress)}
	queues, permits := cfg.CoreShards, 1
	if cfg.CoreShards == 0 {
		queues, permits = 1, cfg.PubWorkers
	}
	for range queues {
		q := &workQueue{permits: permits, slotsPerTenant: cfg.PubQueueDepth}
		q.executor = func() { in.runExecutor(q) }
		in.queues = append(in.queues, q)
	}
	return in
}

// shardFor returns the index of the work queue for a stream. With shards, it is also the index of
// the shard that feeds the stream's subscriptions.
func (in *ingress) shardFor(stream uint64) int { return int(stream % uint64(len(in.queues))) }

// addLane sets up the lane of a stream. It must not be called after the first publish.
func (in *ingress) addLane(l *lane, stream uint64, tenantName string, execute func(*batch, *waiter) bool) {
	q := in.queues[in.shardFor(stream)]
	l.stream, l.queue, l.tenant, l.execute = stream, q, in.tenantOf(q, tenantName), execute
	l.wait.ready = func() { in.finishParked(l) }
}

// tenantOf returns the tenant's state in q. If the tenant is new to q, tenantOf adds it and
// recomputes every tenant's share of the limits.
func (in *ingress) tenantOf(q *workQueue, name string) *tenantLanes {
	for _, t := range q.tenants {
		if t.name == name {
			return t
		}
	}
	overall := in.tenants[name]
	if overall == nil {
		overall = &tenantIngress{bytes: budget{shared: &in.all}}
		in.tenants[name] = overall
		in.all.division = divide(in.all.max, len(in.tenants))
	}
	t := &tenantLanes{name: name, counts: &overall.tenantCounts, bytes: &overall.bytes}
	q.tenants = append(q.tenants, t)
	// slotsPerTenant slots are reserved for each tenant. Any tenant may borrow the rest.
	totalSlots := in.cfg.PubQueueDepth * in.cfg.PubWorkers
	slotsPerQueue := (totalSlots + len(in.queues) - 1) / len(in.queues) // rounded up
	q.lendable = max(0, slotsPerQueue-q.slotsPerTenant*len(q.tenants))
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
	p := &b.ingress
	q := l.queue
	p.tenant, p.slot, p.waits = l.tenant.bytes, slotNone, nil
	in.mu.Lock()
	why = in.obstacle(b, l)
	// If only the queue is full, free a slot by executing ready publishes of other readers.
	for helped := 0; why == reasonItems && helped < maxHelpedPublishes && in.executeOther(q); helped++ {
		why = in.obstacle(b, l)
	}
	if why != reasonNone {
		switch policy {
		case enqueueDrop, enqueueFail:
			in.countRefused(b, l, why, policy == enqueueDrop)
		case enqueueWait, enqueueBackpressure:
			waits = true
			in.startWait(a, b, l)
		}
		in.mu.Unlock()
		return why, waits
	}
	p.connOvertook = p.conn.take(p.held)
	p.tenantOvertook = p.tenant.take(p.held)
	in.countAccepted(b)
	switch {
	case !q.executesNow(l): // the publish must queue
		p.slot = slotHeld
		q.takeSlot(l.tenant)
	case q.shard != nil: // the idle shard takes the publish next, so no slot is needed
		p.slot = slotDirect
		q.direct++
	default: // this goroutine is the executor
		q.running++
		l.state, l.current = laneRunning, b
		in.counts.inlineRuns.Record(1, uint64(p.held))
		in.mu.Unlock()
		in.executeInline(l, b)
		return reasonNone, false
	}
	q.push(l, b)
	in.ensureExecutor(q)
	in.mu.Unlock()
	return reasonNone, false
}

// obstacle returns the first limit that has no room for the batch, or reasonNone.
func (in *ingress) obstacle(b *batch, l *lane) reason {
	p := &b.ingress
	switch {
	case !p.conn.mayTake(p.held):
		return reasonConnBytes
	case !l.tenant.bytes.mayTake(p.held):
		return reasonBytes
	case !l.queue.executesNow(l) && !l.queue.hasSlotFor(l.tenant): // immediate execution needs no slot
		return reasonItems
	}
	return reasonNone
}

// executeInline executes a publish in the goroutine of a reader. The caller has counted it in
// q.running.
func (in *ingress) executeInline(l *lane, b *batch) {
	parked := l.execute(b, &l.wait)
	q := l.queue
	in.mu.Lock()
	ack := in.afterExecute(l, parked)
	if q.numReady > q.starting { // some ready lanes have no executor
		in.startExecutor(q) // the new goroutine inherits our count in q.running; the reader goes back to reading
	} else {
		q.running--
	}
	in.mu.Unlock()
	ack.complete("")
}

// maxHelpedPublishes limits how many publishes of other readers a reader executes before its own.
const maxHelpedPublishes = 16

// executeOther executes one ready publish of another reader, to free a slot for the caller's own
// publish. Without this help, the caller's publish could be dropped or delayed merely because an
// executor goroutine has not been scheduled yet.
//
// executeOther returns false if no publish is ready, q has a shard, or all executors are busy. The
// caller must hold in.mu, which is released during the execution.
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
	switch {
	case q.numReady <= q.starting: // enough executors are already starting
	case q.shard != nil:
		q.shard.wake()
	case q.running < q.permits:
		q.running++
		in.startExecutor(q)
	}
}

// startExecutor starts an executor goroutine. The caller has counted it in q.running.
func (in *ingress) startExecutor(q *workQueue) {
	q.starting++
	in.executors++
	go q.executor()
}

// runExecutor executes ready publishes until there are none.
func (in *ingress) runExecutor(q *workQueue) {
	in.mu.Lock()
	q.starting--
	in.counts.executorRuns.Record(0, 0) // count the wake-up; AddItem adds its publishes
	var found transport.WakeupWork
	var ack deferredAck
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
		q.slotWaiters--
		b.ingress.waits.link.unlink()
		in.admit(b.ingress.waits)
	}
	return l, b
}

// afterExecute updates the lane after its publish was executed. A parked publish remains l.current;
// any other publish is finished. The caller must complete the returned ack after releasing in.mu.
func (in *ingress) afterExecute(l *lane, parked bool) deferredAck {
	if parked && !l.unblocked {
		l.state, l.parkedAt = laneParked, time.Now()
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
	in.counts.parked.add(time.Since(l.parkedAt))
	ack := in.finishPublish(l)
	in.ensureExecutor(l.queue)
	in.mu.Unlock()
	ack.complete("")
}

// finishPublish releases the bytes and the batch of l.current, and admits waiting publishes that
// now fit. It returns the ack that the caller must send.
func (in *ingress) finishPublish(l *lane) deferredAck {
	b, ack := l.current, l.current.ingress.ack
	l.current = nil
	l.state = laneIdle
	if l.batches.n > 0 {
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
