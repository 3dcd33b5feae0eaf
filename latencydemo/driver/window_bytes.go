package driver

// UnackedMessages returns how many messages fit into each of so many windows of unacknowledged publishes, which together may hold
// total bytes. One holds up to 32 MiB, as the buffer of Kafka's producer does. But it has room for a batch, and for all that a closed
// loop keeps in flight.
func (t *Trial) UnackedMessages(windows, total int) int {
	const mostEach = 32 << 20
	c, windows := &t.Case, max(1, windows)
	least := max(1, c.Batch)
	if c.Load == LoadClosed {
		least *= max(1, c.Inflight*((c.Publishers+windows-1)/windows))
	}
	return max(least, min(mostEach, total/windows)/max(1, c.MessageBytes()))
}

// UnackedBytes is the total for UnackedMessages, unless the server has a lower limit.
const UnackedBytes = 1 << 30
