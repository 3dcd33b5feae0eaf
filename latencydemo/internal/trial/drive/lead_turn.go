package drive

// A publisher that has waited for the lead gets a turn: room for several batches, which is set aside for it. If each were woken
// for one batch, most would send single messages, while the first to run took all the remaining room. A turn counts against the
// limit, but is no part of lead.ahead, because nothing of it is in flight.

// maxTurn is the most bytes of a turn. It covers a few writes of any system.
const maxTurn = 32 << 10

// turn returns the bytes that a waiting publisher needs to go on. All turns together leave half of the limit free.
func (c *leadClient) turn() int64 {
	if c.publishers == 1 {
		return c.wants
	}
	return max(c.wants, min(maxTurn, c.limit.bytes/int64(2*c.publishers)))
}

// useTurn takes what c wants from its turn. If that does not suffice, or its stream is full, the turn ends.
func (c *leadClient) useTurn() bool {
	if c.turnLeft < c.wants || !c.streams.hasRoom(c.stream, c.wants) {
		c.giveUpTurn()
		return false
	}
	c.setAside(-c.wants)
	c.take(c.stream, c.wants)
	return true
}

func (c *leadClient) setAside(bytes int64) {
	c.turnLeft += bytes
	c.inTurns += bytes
}

func (c *leadClient) endTurn() { c.setAside(-c.turnLeft) }

// giveUpTurn ends the turn of c. The next report of the subscribers hands its room on, but none comes if nothing is in flight.
func (c *leadClient) giveUpTurn() {
	hadTurn := c.turnLeft > 0
	c.endTurn()
	if hadTurn && c.ahead == 0 {
		c.admitWaiting()
	}
}

// endTurns ends the turns of all publishers.
func (l *lead) endTurns() {
	for _, ln := range l.lanes {
		ln.owner.endTurn()
	}
}
