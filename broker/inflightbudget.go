package broker

import (
	"time"

	"felix/broker/internal/chain"
	"felix/broker/internal/shares"
)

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
	max             int64
	shares.Division       // splits max into a share per tenant and a common pool to borrow from
	lent            int64 // bytes that all tenants hold beyond their shares
	held            int64
	high            int64 // high-water mark of held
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
	lentToOthers := shared.lent - shared.Division.Borrowed(b.held)
	assumedLent := lentToOthers + shared.Division.Borrowed(assumedHeld)
	return shared.Division.Fits(assumedHeld, n, assumedLent)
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
		borrowedBefore := shared.Division.Borrowed(b.held)
		borrowedAfter := shared.Division.Borrowed(b.held + delta)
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
