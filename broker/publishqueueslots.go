package broker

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

// takeSlot takes a slot for a batch of the tenant. The caller has checked that there is one.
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
