package cells

import (
	"math"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// newTrial reduces the record of one benchmark run to the parts that the analysis needs.
func (g *Grouper) newTrial(r *runrecord.Record) Trial {
	number := optional.Or(r.Trial, -1)
	outcome := outcomeOf(r)
	t := Trial{
		RunID:   r.RunID,
		Session: g.intern(optional.OrZero(r.SessionID)),
		Number:  number,
		// Without an explicit pair, trials with the same number ran close together: a session runs
		// trial 1 of every case, then trial 2, and so on.
		Pair: optional.Or(r.Pair, number),

		Outcome:      outcome,
		Valid:        outcome == Valid,
		SizeGrade:    workload.Grade(g.intern(r.SizeGrade)),
		Uncalibrated: r.Uncalibrated,
		SlowLink:     r.LinkWasSlow(),

		Values:         r.Values(),
		DroppedShare:   droppedShare(&r.Counts),
		DeliveredShare: optional.OrNaN(r.Rates.DeliveredGoodputShare),
		BrokerPeakRSS:  brokerPeakBytes(r),
		Lost:           r.Counts.Lost,
		// An interrupted trial must not make the losses of the whole cell unknown.
		LostUnknown: r.Counts.ExpectedUnknown && !r.Interrupted,
		// A trial that failed before it published had nothing to lose.
		CouldLose: r.Error == nil || r.Counts.Published > 0 || r.Counts.ExpectedUnknown,
	}
	if r.Host.Noise != nil {
		t.Noise = g.intern(r.Host.Noise.Grade)
	}
	if g.KeepHistograms && t.Valid {
		t.histogram = histogramOf(r.Latency.EndToEnd)
	}
	return t
}

func outcomeOf(r *runrecord.Record) Outcome {
	switch {
	case r.Interrupted:
		return Interrupted
	case r.Error != nil:
		return Failed
	case !r.Valid:
		return Invalid
	}
	return Valid
}

// droppedShare returns the fraction of the expected deliveries that was dropped at each of
// DropPlaces. An entry is NaN if the record lacks the count or no deliveries were expected.
func droppedShare(c *runrecord.Counts) (share [4]float64) {
	droppedAt := []*int64{c.Dropped.Ingress, c.Dropped.Subscriber, c.Dropped.Writer, c.Dropped.Client}
	for place, dropped := range droppedAt {
		share[place] = math.NaN()
		if dropped != nil && c.Expected > 0 {
			share[place] = float64(*dropped) / float64(c.Expected)
		}
	}
	return share
}

// brokerPeakBytes returns the peak resident memory of the broker process, or NaN if it is unknown.
func brokerPeakBytes(r *runrecord.Record) float64 {
	peak := math.NaN()
	for _, p := range r.Processes {
		if p.Name == "broker" && p.MaxRSSBytes != nil {
			peak = float64(*p.MaxRSSBytes)
		}
	}
	return peak
}

// failureReasons returns the distinct reasons why a record is not valid. It strips the details,
// so that the same reason can be counted across trials.
func failureReasons(r *runrecord.Record) []string {
	var kinds []string
	for _, reason := range r.Reasons {
		kinds = append(kinds, kindOfReason(reason))
	}
	if len(kinds) == 0 && r.Error != nil {
		kinds = append(kinds, kindOfReason(*r.Error))
	}
	if len(kinds) == 0 {
		kinds = append(kinds, "no reason given")
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// kindOfReason returns the first line of a reason, up to the first colon if there is one. For
// example, "undersized: 12.0 MB published" becomes "undersized".
func kindOfReason(reason string) string {
	reason, _, _ = strings.Cut(reason, "\n")
	if kind, _, ok := strings.Cut(reason, ":"); ok && kind != "" {
		return kind
	}
	return reason
}
