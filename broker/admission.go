package broker

import "time"

// A budget limits the bytes of the publishes that one connection, or one tenant, has in the broker.
// A publish must fit into both budgets. Its bytes count from when its frame was read until it has
// been offered to all subscriptions. The ingress admits publishes, and its lock guards all budgets.
//
// A publish that finds no room waits in a line. Later publishes that fit may overtake the line, but
// they must not make the first in the line wait longer. So the budget checks whether the first
// would fit if all overtaking publishes were gone. If it would, no more may overtake. A large
// publish therefore never starves, and a publish that waits for a stalled stream does not hold up
// smaller ones.
type budget struct {
	max    int64        // the limit of a connection's budget
	shared *sharedBytes // the limit of a tenant's budget; nil for a connection
	held   int64

	line        chain[admissionWait]
	overtaking  int64  // the held bytes that overtook the first in the line
	firstNumber uint64 // identifies the first in the line; rises by 1 whenever another becomes first
}

// sharedBytes limits the bytes of all tenants together.
type sharedBytes struct {
	max      int64
	division       // how the tenants share max: each has a share, and borrows what it holds beyond it
	lent     int64 // borrowed bytes of all tenants
	held     int64
	high     int64 // the highest value of held so far
}

// mayTake reports whether a publish that is not in the line may take n bytes now.
func (b *budget) mayTake(n int64) bool { return b.fits(b.held, n) && b.mayOvertake() }

// mayOvertake reports whether publishes that fit may overtake the line. Overtaking stops when it
// is the only reason why the first in the line still waits.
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

// take holds n bytes. The caller has checked that they fit. The result is for release: the number
// of the first in the line, which these bytes overtook, or 0 if the line is empty.
func (b *budget) take(n int64) (overtook uint64) {
	b.addHeld(n)
	if b.line.n == 0 {
		return 0
	}
	b.overtaking += n
	return b.firstNumber
}

// release gives back n bytes. overtook is the result of take or grantNext for them.
func (b *budget) release(n int64, overtook uint64) {
	b.addHeld(-n)
	if b.line.n > 0 && overtook == b.firstNumber { // the one they overtook is still first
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

// leaveLine removes a from the line.
func (b *budget) leaveLine(a *admissionWait) {
	wasFirst := b.line.first() == a
	a.link.unlink()
	if wasFirst {
		b.changeFirst()
	}
}

// changeFirst notes that another publish is the first in the line, or none. Only those that
// overtake it from now on count.
func (b *budget) changeFirst() {
	b.firstNumber++
	b.overtaking = 0
}

// grantNext takes the bytes for a waiting publish that now fits, the first one if possible, and
// removes it from the line. It returns nil if none may go on. overtook is for release, as in take.
func (b *budget) grantNext() (a *admissionWait, overtook uint64) {
	first := b.line.first()
	if first == nil {
		return nil, 0
	}
	if b.fits(b.held, first.bytes()) {
		b.leaveLine(first)
		b.addHeld(first.bytes()) // not take, because the first one overtakes nobody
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

// An admissionWait is the wait of a client stream whose last publish found no room. Nothing more is
// read from the stream meanwhile. The ingress's lock guards all fields but admitted.
type admissionWait struct {
	link  link[admissionWait] // in the line of the limit that it waits for
	batch *batch              // the publish
	lane  *lane               // the queue of the publish's stream
	limit reason              // what it waits for; reasonNone: it does not wait
	began time.Time           // start of the whole wait
	since time.Time           // start of the wait for limit
	// admitted receives a value when the publish was admitted. Its capacity is 1.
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
	reasonItems                   // the places in the queue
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

// enqueuePolicy returns the policy for a publish. acked says that the client wants a reply to it.
func (c *Config) enqueuePolicy(acked bool) enqueuePolicy {
	switch {
	case c.PubIngressWait:
		return enqueueBackpressure
	case !acked: // no reply could tell the client about an error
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
