package broker

import "time"

// A budget caps the bytes of in-flight publishes for one connection or one tenant, so that no client
// can fill the broker's memory. A publish must fit into both budgets. It is in flight from when its
// frame is read until it has been offered to all subscriptions. All budgets are guarded by ingress.mu.
//
// A publish that does not fit waits in a line. Later publishes that do fit may overtake the line, so
// a publish that waits for a stalled stream does not hold up smaller ones. Overtaking stops as soon
// as the head of the line would fit without the overtaking bytes, so a large publish never starves.
type budget struct {
	max    int64        // limit in bytes; used only for a connection
	shared *sharedBytes // the limit shared by all tenants; nil for a connection
	held   int64        // bytes in flight

	line       chain[admissionWait] // waiting publishes, oldest first
	overtaking int64                // the part of held that overtook the current head of the line
	headID     uint64               // identifies the current head of the line; incremented when the head changes
}

// sharedBytes limits the bytes of all tenants together.
type sharedBytes struct {
	max      int64
	division       // splits max into a share per tenant and a common pool to borrow from
	lent     int64 // bytes that all tenants hold beyond their shares
	held     int64
	high     int64 // high-water mark of held
}

// mayTake reports whether a publish that is not in the line may take n bytes now.
func (b *budget) mayTake(n int64) bool { return b.fits(b.held, n) && b.mayOvertake() }

// mayOvertake reports whether publishes that fit may overtake the line. It returns false if only
// the overtaking bytes keep the head of the line waiting.
func (b *budget) mayOvertake() bool {
	first := b.line.first()
	return first == nil || !b.fits(b.held-b.overtaking, first.bytes())
}

// fits reports whether the budget has room for n bytes on top of held bytes. A publish that is
// larger than the whole budget fits when nothing else is held.
func (b *budget) fits(held, n int64) bool {
	if b.shared == nil {
		return held == 0 || held+n <= b.max
	}
	s := b.shared
	lentToOthers := s.lent - s.division.borrowed(b.held)
	lentToAll := lentToOthers + s.division.borrowed(held)
	return s.division.fits(held, n, lentToAll)
}

// take adds n bytes to the budget. The caller has checked that they fit. take returns the headID of the
// publish that the bytes overtook, or 0 if the line is empty. The caller must pass this value to release.
func (b *budget) take(n int64) (overtook uint64) {
	b.addHeld(n)
	if b.line.n == 0 {
		return 0
	}
	b.overtaking += n
	return b.headID
}

// release removes n bytes from the budget. overtook is the value that take or grantNext returned
// for those bytes.
func (b *budget) release(n int64, overtook uint64) {
	b.addHeld(-n)
	if b.line.n > 0 && overtook == b.headID { // the overtaken publish is still the head of the line
		b.overtaking -= n
	}
}

func (b *budget) addHeld(n int64) {
	if s := b.shared; s != nil {
		s.lent += s.division.borrowed(b.held+n) - s.division.borrowed(b.held)
		s.held += n
		s.high = max(s.high, s.held)
	}
	b.held += n
}

// joinLine adds a waiting publish at the end of the line.
func (b *budget) joinLine(a *admissionWait) {
	if b.line.n == 0 {
		b.changeFirst()
	}
	b.line.pushBack(a, &a.link)
}

// leaveLine removes a waiting publish from the line.
func (b *budget) leaveLine(a *admissionWait) {
	wasFirst := b.line.first() == a
	a.link.unlink()
	if wasFirst {
		b.changeFirst()
	}
}

// changeFirst records that the head of the line has changed. Nothing has overtaken the new head yet.
func (b *budget) changeFirst() {
	b.headID++
	b.overtaking = 0
}

// grantNext finds a waiting publish that now fits, preferring the head of the line. It takes the
// publish's bytes and removes the publish from the line. It returns nil if no publish can proceed.
// The caller must pass overtook to release.
func (b *budget) grantNext() (a *admissionWait, overtook uint64) {
	first := b.line.first()
	if first == nil {
		return nil, 0
	}
	if b.fits(b.held, first.bytes()) {
		b.leaveLine(first)
		b.addHeld(first.bytes()) // bypass take: the head of the line overtakes nothing
		return first, 0
	}
	if !b.mayOvertake() {
		return nil, 0
	}
	for at := b.line.head.next; at != nil; at = at.next {
		if a := at.owner; b.fits(b.held, a.bytes()) {
			b.leaveLine(a)
			return a, b.take(a.bytes())
		}
	}
	return nil, 0
}

// An admissionWait is the state of a client stream whose latest publish is waiting for room. The broker
// stops reading the stream during the wait. All fields except admitted are guarded by ingress.mu.
type admissionWait struct {
	link  link[admissionWait] // entry in the line for limit
	batch *batch              // the waiting publish
	lane  *lane               // the queue of the publish's stream
	limit reason              // the limit that is full; reasonNone if no publish is waiting
	began time.Time           // start of the whole wait
	since time.Time           // start of the wait for limit
	// admitted receives a value when the publish is admitted. Its capacity is 1.
	admitted chan struct{}
}

// bytes returns how many bytes the publish takes from the budgets.
func (a *admissionWait) bytes() int64 { return a.batch.ingress.held }

// A reason names the limit that had no room for a publish.
type reason uint8

const (
	reasonNone      reason = iota // all limits had room
	reasonConnBytes               // the budget of the connection
	reasonBytes                   // the budget of the tenant
	reasonItems                   // the number of queued publishes
	numReasons
)

// message returns the error message for the client if its publish is refused for this reason.
func (r reason) message() string {
	if r == reasonItems {
		return "overloaded: publish_queue_full"
	}
	return "overloaded: publish_bytes_full"
}

// An enqueuePolicy says what happens to a publish that finds no room, whatever the reason.
type enqueuePolicy uint8

const (
	enqueueDrop         enqueuePolicy = iota // the publish is dropped
	enqueueFail                              // the client gets an error at once
	enqueueWait                              // the publish waits; after Config.PublishQueueWait the client gets an error
	enqueueBackpressure                      // the publish waits for as long as its connection lives
)

var enqueueNames = [...]string{
	enqueueDrop: "drop", enqueueFail: "fail", enqueueWait: "wait", enqueueBackpressure: "backpressure",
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
