package validity

import (
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/lag"
)

// judgeClosedLoop warns if the acks have outrun the deliveries. If a closed loop waits only for the ack, its messages travel
// alone only if the server delivers as fast as it acks. median is that of their latencies.
func (j *judgement) judgeClosedLoop(w measure.Window, median time.Duration) {
	const (
		crowded = 10          // times the messages that may be without an ack
		lasting = time.Second // no pause of a busy machine moves the median of so long a run
	)
	c := &j.Case
	inflight := c.Inflight * c.AllPublishers()
	if !c.WaitsForAcksOnly() || j.ByClients.Published <= int64(inflight) || j.WasCutShort() {
		return
	}
	publishing, drain := time.Duration(w.LastPublishAt-w.FirstPublishAt), time.Duration(w.LastDeliveryAt-w.LastPublishAt)
	underWay := min(median.Seconds()*optional.OrZero(j.AcceptedPerSec), float64(j.ByClients.Published)) // by Little's law
	const text, advice = "the subscribers fell behind the acks, so these are not lone messages: ", ": use a --rate that they can follow"
	switch {
	case drain > max(publishing, pauseOfABusyMachine)+4*c.Link.RTT:
		j.Warn(finding.CodeAcksAhead, text+"publishing took %s, and delivering %s"+advice,
			phrase.Duration(int64(publishing)), phrase.Duration(int64(publishing+drain)))
	case underWay > float64(crowded*inflight) && (publishing >= lasting || median > lag.MinGrowth):
		j.Warn(finding.CodeAcksAhead, text+"about %.0f were under way at a time"+advice, underWay)
	}
}

// judgeLoneMessages warns if the publishers have stopped waiting for so many deliveries that it can move p99. Lost messages are
// left out: they have a finding of their own, and are in nobody's way.
func (j *judgement) judgeLoneMessages(c *runrecord.Counts) {
	late := optional.OrZero(j.Results.Pubs).GivenUp - max(0, c.Expected-c.Delivered)
	if 100*late > c.Published {
		j.Warn(finding.CodeAcksAhead, "the deliveries of at least %d of %d messages were so late that the next one did not wait, "+
			"so these are not lone messages: use a --rate that the subscribers can follow", late, c.Published)
	}
}
