package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// PartKind is what a Part of a change is spent on.
type PartKind string

const (
	PartCPU         PartKind = "cpu" // of the server, like the next three
	PartDisk        PartKind = "disk"
	PartSleep       PartKind = "sleep" // includes locks
	PartRunQueue    PartKind = "run-queue"
	PartNetwork     PartKind = "network"
	PartClients     PartKind = "clients"
	PartUnexplained PartKind = "unexplained"
)

var partNames = map[PartKind]string{
	PartCPU:      "the server's CPU time",
	PartDisk:     "waiting for the disk",
	PartSleep:    "sleeping and locks",
	PartRunQueue: "waiting for a CPU",
	PartNetwork:  "the network",
	PartClients:  "the clients",
}

// String returns the kind in words, such as "waiting for the disk".
func (k PartKind) String() string { return cmp.Or(partNames[k], string(k)) }

// Part is a share of the change of a latency. For a rate or a cost, it is a share of the change of the time per published
// message. The parts of a case have the sign of the change, and add up to it. The largest comes first, and the unexplained last.
type Part struct {
	Kind PartKind `json:"kind"`
	Ns   float64  `json:"ns"`

	// Where most of the time goes. Each is "" if unknown.
	Function string `json:"function,omitempty"`
	Line     string `json:"line,omitempty"`
	Call     string `json:"call,omitempty"` // in which it waits, such as "fdatasync"

	FunctionNs float64 `json:"-"` // the CPU time that is new in Function itself, and has no sign; 0 for a wait

	Output bool   `json:"-"` // the wait is for a pipe or a file to take a write
	Lock   bool   `json:"-"` // the wait is for a lock
	File   string `json:"-"` // a profile that has Function
}

// divider estimates the parts of one effect. Its estimates are positive if they go in the direction of the effect.
type divider struct {
	*Case
	effect  *Effect
	sign    float64             // 1 if head takes longer, and otherwise -1
	slower  []*runrecord.Record // the trials of the side that takes longer
	faster  []*runrecord.Record
	totalNs float64 // the size of the change
	// delayed is the number of messages whose result includes the time that the server spends on one of them.
	delayed float64
}

// divideChange sets c.Parts, or else c.Overload. The effects must be tested, and the profiles compared.
//
// Times that are measured apart can overlap: while one thread syncs a file under a lock, others wait for the lock, and the sync
// takes CPU time too. So the estimates claim the change in order from cause to consequence, until none of it is left.
func (c *Case) divideChange() {
	effect := c.LeadingEffect()
	if effect == nil {
		c.Overload = c.findOverload()
		return
	}
	changeNs := c.changeNs(effect)
	if !optional.Finite(changeNs) || changeNs == 0 {
		return
	}
	d := &divider{Case: c, effect: effect, sign: 1, slower: c.Trials.Head, faster: c.Trials.Base, totalNs: math.Abs(changeNs)}
	if changeNs < 0 {
		d.sign, d.slower, d.faster = -1, d.faster, d.slower
	}
	d.delayed = d.delayedMessages()
	c.Parts, c.PartsOf = allot(d.totalNs, d.estimates()), effect.Metric
	for i := range c.Parts {
		c.Parts[i].Ns *= d.sign
	}
}

// LeadingEffect returns the significant effect whose cause is stated, or nil. A regression comes before an improvement. The
// median and the rate come before the tail, and all three before a cost, which also rises if the server waits.
func (c *Case) LeadingEffect() *Effect {
	const (
		failedAlone = iota
		typical
		tail
		cost
		other
		improved
	)
	ofMessages := func(m runrecord.Metric) bool {
		return !isOfMemory(m) && !m.OfChurn() && m != runrecord.StartTime
	}
	rank := func(e *Effect) (rank int) {
		switch info := e.Metric.Info(); {
		case slices.Contains(c.Trials.KnownWorse, e.Metric) && !slices.ContainsFunc(c.Trials.KnownWorse, ofMessages):
			rank = failedAlone
		case math.IsNaN(c.changeNs(e)) || e.Metric.OfChurn():
			rank = other
		case info.Kind == runrecord.CostMetric:
			rank = cost
		case info.Percentile > medianPercentile:
			rank = tail
		default:
			rank = typical
		}
		if !e.LooksWorse() {
			rank += improved
		}
		return rank
	}
	var leading *Effect
	for i := range c.Effects {
		if e := &c.Effects[i]; e.Established && (leading == nil || rank(e) < rank(leading)) {
			leading = e
		}
	}
	return leading
}

const medianPercentile = 50

// changeNs returns how much longer a message takes in head, or NaN if the effect is no such time.
func (c *Case) changeNs(e *Effect) float64 {
	base, head := e.Base, e.Base+float64(e.Delta)
	switch e.Metric {
	case runrecord.DeliveredBytesPerSec, runrecord.DeliveredMsgsPerSec, runrecord.PublishedBytesPerSec, runrecord.PublishedMsgsPerSec:
		perMessage := medianOf(c.Trials.Base, func(r *runrecord.Record) float64 { return e.Metric.Value(r) / messageRate(r) })
		return 1e9 * perMessage * (1/head - 1/base)
	case runrecord.CPUSecondsPerGB: // which is ns per byte
		return (head - base) * medianOf(c.Trials.Base, perPublished((*runrecord.Record).DeliveredBytes))
	case runrecord.ClientCPUPerDelivery:
		return (head - base) * medianOf(c.Trials.Base, perPublished(func(r *runrecord.Record) float64 { return float64(r.Completed()) }))
	case runrecord.ServerCPUPerMessage, runrecord.P50, runrecord.P90, runrecord.P99, runrecord.P999, runrecord.MaxLatency:
		return head - base
	}
	if e.Metric.Info().OfAcks || e.Metric.OfChurn() {
		return head - base
	}
	return math.NaN()
}

// delayedMessages returns d.delayed. A message waits for its whole batch, and for the messages that queue up with it. By
// Little's law, the change has added its own size times the rate to these.
func (d *divider) delayedMessages() float64 {
	if !d.effect.IsLatency() {
		return 1
	}
	if d.effect.Metric.OfChurn() { // which turns a time per message into one per new client
		return medianOf(d.slower, messageRate) / float64(d.Trials.Case.Churn)
	}
	typicalNs := d.totalNs
	if d.effect.Metric.Info().Percentile > medianPercentile {
		typicalNs = d.rise(runrecord.P50.Value)
	}
	return max(1, float64(d.Trials.Case.Batch), positive(typicalNs/1e9*medianOf(d.slower, messageRate)))
}

// allot divides totalNs among the estimates, one tier after the other. A tier that asks for more than is left shares the rest.
func allot(totalNs float64, tiers [][]Part) []Part {
	const negligible = 0.01 // of the total
	var granted []Part
	left := totalNs
	for _, tier := range tiers {
		asked := 0.0
		for _, p := range tier {
			asked += positive(p.Ns)
		}
		share := min(1, left/asked)
		for _, p := range tier {
			if p.Ns *= share; p.Ns >= negligible*totalNs {
				granted, left = append(granted, p), max(0, left-p.Ns)
			}
		}
	}
	slices.SortStableFunc(granted, largestFirst)
	var parts []Part
	for _, p := range granted {
		if i := slices.IndexFunc(parts, func(larger Part) bool { return larger.Kind == p.Kind }); i >= 0 {
			parts[i].Ns += p.Ns
		} else {
			parts = append(parts, p)
		}
	}
	slices.SortStableFunc(parts, largestFirst)
	const roundingError = 1e-9
	if left > roundingError*totalNs {
		parts = append(parts, Part{Kind: PartUnexplained, Ns: left})
	}
	return parts
}

func largestFirst(a, b Part) int { return cmp.Compare(b.Ns, a.Ns) }

// positive returns x, or 0 if x is negative or unknown.
func positive(x float64) float64 {
	if optional.Finite(x) {
		return max(0, x)
	}
	return 0
}

func medianOf(trials []*runrecord.Record, valueOf func(*runrecord.Record) float64) float64 {
	return stat.Median(finiteValues(trials, valueOf))
}

// messageRate returns how many published messages the system has handled per second. The publishers can be faster than that.
func messageRate(r *runrecord.Record) float64 {
	completedPerSec, _ := r.CompletedRates()
	return optional.OrNaN(completedPerSec) * float64(r.Counts.Published) / float64(r.Completed())
}

func perPublished(valueOf func(*runrecord.Record) float64) func(*runrecord.Record) float64 {
	return func(r *runrecord.Record) float64 { return valueOf(r) / float64(r.Counts.Published) }
}
