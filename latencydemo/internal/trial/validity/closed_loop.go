package validity

import (
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/lag"
)

// judgeClosedLoop warns if the acks have outrun the deliveries. A closed loop waits only for the ack, so its messages travel
// alone only if the server delivers as fast as it acks.
func (j *judgement) judgeClosedLoop(r *runrecord.Record, w measure.Window) {
	const (
		crowded = 10          // times the messages that may be without an ack
		lasting = time.Second // no pause of a busy machine moves the median of so long a run
	)
	c := &j.Case
	inflight := c.Inflight * c.AllPublishers()
	waitsOnlyForAcks := c.Load == workload.LoadClosed && r.Case.RunKind().End.TwoClocks() && !c.Probe.Echo()
	if !waitsOnlyForAcks || c.LatencyKind() != workload.KindLatency || r.Counts.Published <= int64(inflight) || j.WasCutShort() {
		return
	}
	publishing, drain := time.Duration(w.LastPublishAt-w.FirstPublishAt), time.Duration(w.LastDeliveryAt-w.LastPublishAt)
	median := time.Duration(optional.OrZero(optional.OrZero(r.Latency.EndToEnd).P50Ns))
	underWay := min(median.Seconds()*optional.OrZero(r.Rates.PublishedMsgsPerSec), float64(r.Counts.Published)) // by Little's law
	const text, advice = "the subscribers fell behind the acks, so these are not lone messages: ", ": use a --rate that they can follow"
	switch {
	case drain > max(publishing, pauseOfABusyMachine)+4*c.Link.RTT:
		j.Warn(finding.CodeAcksAhead, text+"publishing took %s, and delivering %s"+advice,
			phrase.Duration(int64(publishing)), phrase.Duration(int64(publishing+drain)))
	case underWay > float64(crowded*inflight) && (publishing >= lasting || median > lag.MinGrowth):
		j.Warn(finding.CodeAcksAhead, text+"about %.0f were under way at a time"+advice, underWay)
	}
}
