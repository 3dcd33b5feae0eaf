package bycase

import (
	"math"

	"felix/internal/judge/bycase/hist"
	"felix/internal/judge/evidence"
	"felix/internal/judge/speed"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/runsize"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Trial is one run of a case, reduced to the parts of its record that the analysis needs.
type Trial struct {
	// Which run it was.
	RunID    string
	Session  string
	Number   int    // number of the trial in its session; -1 if unknown
	Pair     int    // trials with the same Pair ran close together and are compared; -1 if unknown
	ServerID string // equal in trials that shared a server process; "" otherwise

	// How far it can be trusted.
	Noise        string // "quiet", "noisy" or "contaminated"; "" if unknown
	SizeGrade    runsize.Grade
	Outcome      runrecord.Outcome
	Valid        bool // Outcome == Valid
	Superseded   bool // noisy, and repeated on a quiet machine; not part of the figures
	Slow         bool // much slower than the fastest trials of the case, at equal speed of the machine; see stat.SlowModes
	Uncalibrated bool // latency too low or rate too high to measure accurately, according to the session's calibration
	LostUnknown  bool // the trial ended too early to determine Lost
	CouldLose    bool // false if the trial failed before it published anything, or was cut short

	Speed  speed.Reading // of the machine
	WakeNs int64         // the time that it took to wake a thread; 0 if unknown

	// What it measured.
	Values runrecord.Values
	// DroppedShare is the fraction of the expected deliveries that was dropped at each of DropPlaces. An entry is NaN if the
	// record lacks the count.
	DroppedShare [4]float64
	// DeliveredShare is the fraction of the expected deliveries that arrived, or NaN if unknown.
	DeliveredShare float64
	Completed      int64 // see runrecord.Record.Completed
	Warmup         int64 // messages published in the warm-up; 0 if unknown
	Lost           int64 // expected deliveries that did not arrive
	Duplicate      int64 // deliveries of a message that had already arrived
	InDoubt        int64 // messages whose publisher never learnt their fate
	// FinalRead holds the missing deliveries that are not Lost. It may be nil.
	FinalRead *runrecord.FinalRead
	// LeastShare and MostShare are the results of runrecord.MemberShares, or NaN without groups.
	LeastShare, MostShare float64

	Bottleneck *runrecord.Bottleneck // may be nil
	Clues      Clues

	percentiles map[runrecord.Metric]float64 // see Grouper.Percentiles

	conditions unvaried.Conditions

	found    evidence.Trial
	obscured []obscuredValue // see Obscured

	histogram *hist.Histogram // end-to-end latency; nil if the record has no histogram or it was not kept
}

// Noisy reports whether other programs kept the machine busy.
func (t *Trial) Noisy() bool { return t.Noise == "noisy" || t.Noise == "contaminated" }

// Used reports whether the trial is part of the case's figures.
func (t *Trial) Used() bool { return t.Valid && !t.Superseded }

// Value returns the trial's value of m. The boolean is false if the trial is not Used or lacks the metric,
// or if its value is one of a few obscured ones.
func (t *Trial) Value(m runrecord.Metric) (value float64, ok bool) {
	if value, ok = t.percentiles[m]; !ok {
		value = t.Values.Of(m)
	}
	return value, t.Used() && optional.Finite(value) && !t.setsAside(m)
}

// Dropped returns the total fraction of the expected deliveries that was dropped. Unknown counts are ignored.
func (t *Trial) Dropped() float64 {
	total := 0.0
	for _, share := range t.DroppedShare {
		if share > 0 { // false if it is NaN
			total += share
		}
	}
	return total
}

// newTrial reduces the record of one benchmark run to the parts that the analysis needs.
func (g *Grouper) newTrial(r *runrecord.Record) Trial {
	number := optional.Or(r.Trial, -1)
	outcome := r.Outcome()
	t := Trial{
		RunID:    r.RunID,
		Session:  g.intern(optional.OrZero(r.SessionID)),
		Number:   number,
		ServerID: g.intern(r.ServerID),
		// Without an explicit pair, trials with the same number ran close together: a session runs
		// trial 1 of every case, then trial 2, and so on.
		Pair: optional.Or(r.Pair, number),

		Outcome:      outcome,
		Valid:        outcome == runrecord.Valid,
		SizeGrade:    runsize.Grade(g.intern(r.SizeGrade)),
		Uncalibrated: r.Uncalibrated,
		Speed:        speed.Of(r),
		WakeNs:       optional.OrZero(r.Host.WakeNs),

		Bottleneck:     r.Bottleneck,
		Clues:          cluesOf(r),
		Values:         r.Values(),
		obscured:       obscuredMetrics(r, g.Percentiles),
		DroppedShare:   droppedShare(&r.Counts),
		DeliveredShare: optional.OrNaN(r.Rates.DeliveredGoodputShare),
		Completed:      r.Completed(),
		Warmup:         optional.OrZero(optional.OrZero(r.Anomalies).Warmup).Published,
		Lost:           r.Counts.Lost,
		FinalRead:      r.Counts.FinalRead,
		Duplicate:      r.Counts.Duplicate,
		InDoubt:        runrecord.OfAllCauses(r.Counts.Failed),
		// An interrupted trial must not make the losses of the whole case unknown.
		LostUnknown: r.Counts.ExpectedUnknown && !r.Interrupted,
		// A trial that failed before it published had nothing to lose, and one that was cut short has counted nothing.
		CouldLose: (r.Error == nil || r.Counts.Published > 0) && !r.Counts.ExpectedUnknown,
	}
	t.found, t.conditions = evidence.Of(r), unvaried.Of(r)
	if len(g.Percentiles) > 0 {
		t.percentiles = map[runrecord.Metric]float64{}
		for _, m := range g.Percentiles {
			t.percentiles[m] = m.Value(r)
		}
	}
	if !r.Case.RunKind().End.HasLedger() { // only a final read can find a loss, and what is stored is where it belongs
		t.CouldLose, t.FinalRead = t.FinalRead != nil, &runrecord.FinalRead{Unknown: optional.OrZero(t.FinalRead).Unknown}
	}
	t.LeastShare, t.MostShare = runrecord.MemberShares(r.Subscribers)
	if r.Host.Noise != nil {
		t.Noise = g.intern(r.Host.Noise.Grade)
	}
	if g.KeepHistograms && t.Valid {
		t.histogram = hist.Of(r.RunID, r.Latency.EndToEnd)
	}
	return t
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
