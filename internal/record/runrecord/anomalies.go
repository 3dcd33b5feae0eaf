package runrecord

import (
	"fmt"
	"math"

	"felix/internal/small/optional"
)

// AnomalyKind is a way in which a message can fail to arrive once, intact and in order. Its value is the word for it.
type AnomalyKind string

const (
	AnomalyLost         AnomalyKind = "lost"         // accepted and never delivered intact, even if the drop was reported
	AnomalyRefused      AnomalyKind = "refused"      // the server answered the publish with an error
	AnomalyDoubled      AnomalyKind = "doubled"      // each arrival after the first
	AnomalyReordered    AnomalyKind = "reordered"    // arrived after a later message of its publisher
	AnomalyCorrupt      AnomalyKind = "corrupt"      // its length or content has changed
	AnomalyMisaddressed AnomalyKind = "misaddressed" // belongs to another run or stream, or came under a wrong name
	AnomalyInDoubt      AnomalyKind = "in doubt"     // its publisher gave up, or the final read could not look for it
)

// AnomalyKinds lists all kinds, in the order in which they are printed.
var AnomalyKinds = []AnomalyKind{
	AnomalyLost, AnomalyRefused, AnomalyDoubled, AnomalyReordered, AnomalyCorrupt, AnomalyMisaddressed, AnomalyInDoubt,
}

// OfPublishes reports whether the kind counts published messages. The others count deliveries.
func (k AnomalyKind) OfPublishes() bool { return k == AnomalyRefused || k == AnomalyInDoubt }

// Phase is a part of a trial in which anomalies are counted. Its value is the word for it.
type Phase string

const (
	PhaseWarmup      Phase = "warm-up"
	PhaseMeasurement Phase = "measurement"
	PhaseFinalRead   Phase = "final read"
)

// Phases lists all phases, in the order of time.
var Phases = []Phase{PhaseWarmup, PhaseMeasurement, PhaseFinalRead}

// Anomalies counts all that happened to the messages of a trial, whether the guarantee allows it or not. A phase that did not
// take place is null. The final read looks at the messages of the measurement again, so those two must not be added.
type Anomalies struct {
	Warmup      *PhaseAnomalies `json:"warmup"`      // in the warm-up
	Measurement *PhaseAnomalies `json:"measurement"` // in the measurement
	FinalRead   *PhaseAnomalies `json:"final_read"`  // in the final read
}

// PhaseAnomalies holds the counts of one phase. What was not looked for is null, and no count is negative.
type PhaseAnomalies struct {
	// The denominators. In the final read, both are the number of messages that the streams which it read should hold.
	Published int64 `json:"published"` // messages that were offered; the total for Refused and InDoubt
	Expected  int64 `json:"expected"`  // deliveries that were due; the total for the other counts

	Lost         *int64 `json:"lost"`         // deliveries that never arrived
	Refused      *int64 `json:"refused"`      // messages that the server did not accept
	Doubled      *int64 `json:"doubled"`      // deliveries that arrived again
	Reordered    *int64 `json:"reordered"`    // deliveries that broke the order
	Corrupt      *int64 `json:"corrupt"`      // deliveries with a changed payload
	Misaddressed *int64 `json:"misaddressed"` // deliveries of another trial or stream, or under a wrong name
	InDoubt      *int64 `json:"in_doubt"`     // messages whose publisher never learnt their fate
}

// Tally is a count with its denominator. The zero value stands for what was not looked for.
type Tally struct {
	Count, Of int64
	Known     bool
}

// Share returns Count divided by Of, or NaN unless the count is Known. Doubled messages can take it above 1.
func (t Tally) Share() float64 {
	if !t.Known {
		return math.NaN()
	}
	return float64(t.Count) / float64(max(1, t.Of))
}

// Plus returns the sum of what is known.
func (t Tally) Plus(other Tally) Tally {
	return Tally{Count: t.Count + other.Count, Of: t.Of + other.Of, Known: t.Known || other.Known}
}

// String returns "15 of 2000 (0.75 %)", "0 of 2000" or "not looked for".
func (t Tally) String() string {
	switch {
	case !t.Known:
		return "not looked for"
	case t.Count == 0 || t.Of == 0:
		return fmt.Sprintf("%d of %d", t.Count, t.Of)
	}
	percent := 100 * t.Share()
	decimals := max(0, 1-int(math.Floor(math.Log10(percent)))) // for two significant digits
	return fmt.Sprintf("%d of %d (%.*f %%)", t.Count, t.Of, decimals, percent)
}

// Tally returns the count of one kind. p may be nil.
func (p *PhaseAnomalies) Tally(kind AnomalyKind) Tally {
	if p == nil {
		return Tally{}
	}
	count := p.count(kind)
	switch {
	case count == nil:
		return Tally{}
	case kind.OfPublishes():
		return Tally{Count: *count, Of: p.Published, Known: true}
	}
	return Tally{Count: *count, Of: p.Expected, Known: true}
}

func (p *PhaseAnomalies) count(kind AnomalyKind) *int64 {
	switch kind {
	case AnomalyLost:
		return p.Lost
	case AnomalyRefused:
		return p.Refused
	case AnomalyDoubled:
		return p.Doubled
	case AnomalyReordered:
		return p.Reordered
	case AnomalyCorrupt:
		return p.Corrupt
	case AnomalyMisaddressed:
		return p.Misaddressed
	case AnomalyInDoubt:
		return p.InDoubt
	}
	return nil
}

// In returns the counts of a phase, or nil if it did not take place.
func (a Anomalies) In(phase Phase) *PhaseAnomalies {
	switch phase {
	case PhaseWarmup:
		return a.Warmup
	case PhaseMeasurement:
		return a.Measurement
	case PhaseFinalRead:
		return a.FinalRead
	}
	return nil
}

// Measured returns the count of a kind among the measured messages: that of the measurement, or that of the final read if
// it has found more.
func (a Anomalies) Measured(kind AnomalyKind) Tally {
	seen, read := a.Measurement.Tally(kind), a.FinalRead.Tally(kind)
	if !seen.Known || read.Count > seen.Count {
		return read
	}
	return seen
}

// Anomaly returns the count of a kind in the whole trial, warm-up included.
func (r *Record) Anomaly(kind AnomalyKind) Tally {
	all := r.AllAnomalies()
	return all.Warmup.Tally(kind).Plus(all.Measured(kind))
}

// AllAnomalies returns r.Anomalies. For a record without them, it returns what Counts tell.
func (r *Record) AllAnomalies() Anomalies {
	if r.Anomalies != nil {
		return *r.Anomalies
	}
	c := &r.Counts
	if c.Published == 0 && c.Expected == 0 && c.Delivered == 0 {
		return Anomalies{}
	}
	all := Anomalies{Measurement: c.Anomalies(r.Case.RunKind().End.HasLedger())}
	if c.FinalRead != nil {
		all.FinalRead = &PhaseAnomalies{
			Published: c.Expected, Expected: c.Expected, Lost: new(max(0, c.Lost)), InDoubt: new(c.FinalRead.Unknown),
		}
		if c.FinalRead.Unknown == c.Expected {
			all.FinalRead.Lost = nil
		}
	}
	return all
}

// Anomalies returns what the clients have seen of the messages in c. Without subscribers, only the publishers have looked.
func (c Counts) Anomalies(subscribed bool) *PhaseAnomalies {
	p := &PhaseAnomalies{Published: c.Published, Refused: new(OfAllCauses(c.Refused)), InDoubt: new(OfAllCauses(c.Failed))}
	if subscribed {
		p.Expected, p.Lost = max(optional.OrZero(c.Known(c.Expected)), c.Delivered), c.Known(max(0, c.Lost))
		p.Doubled, p.Reordered, p.Corrupt, p.Misaddressed = &c.Duplicate, &c.Reordered, &c.Corrupt, &c.Foreign
	}
	return p
}
