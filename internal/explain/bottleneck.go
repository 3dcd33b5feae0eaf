package explain

import (
	"fmt"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Busy names the bottleneck that limits the message rate, and the components that wait for it.
//
// When the publishers send as fast as they can, queues are full upstream of the bottleneck and empty downstream. The
// bottleneck therefore comes right after the last component that is blocked.
type Busy struct {
	Place   string   `json:"place"`   // the bottleneck, for example "the broker's writers"
	Waiting []Waiter `json:"waiting"` // in order from publishers to subscribers
}

// Waiter is a component on the message path that waits for the next component.
type Waiter struct {
	Name  string  `json:"name"`
	Share float64 `json:"share"` // percentage of the time spent waiting
}

// waitingPlace is a point on the message path where one component can block on the next.
type waitingPlace struct {
	quantity string // name of the measurement that gives the percentage of time blocked
	at       string // the queue or connection that is measured
	waiter   string // the blocked component
	waitsFor string // the component that it waits for
}

// waitingPlaces lists the points in order from publishers to subscribers. In the broker, a feeder passes the messages for
// one subscriber to the writer of that subscriber's connection.
var waitingPlaces = []waitingPlace{
	{fullTime, "client admission", "the publishers", "the publishing client"},
	{fullTime, "client queue", "the publishers", "the publishing client"},
	{writeTime, toBroker, "the publishing client", "the connection to the broker, or the broker"},
	{fullTime, "ingress admission", "the broker's ingress", "the broker's publish queue"},
	{fullTime, "publish queue", "the broker's ingress", "the broker's publish queue"},
	{fullTime, "subscriber queue", "the broker's publish queue", "the broker's feeders"},
	{fullTime, "writer queue", "the broker's feeders", "the broker's writers"},
	{writeTime, toSubscribers, "the broker's writers", "the connections to the subscribers, or the subscribers"},
}

// bottleneck returns the bottleneck of one side of the comparison, or nil if nothing is blocked for long. median selects
// the side: it returns the Base or the Head of a Change.
func (c *Cell) bottleneck(median func(*Change) Number) *Busy {
	shares := make([]float64, len(waitingPlaces))
	for i, p := range waitingPlaces {
		if x := c.find(p.quantity, p.at); x != nil {
			shares[i] = float64(median(x))
		}
	}
	return findBottleneck(shares)
}

// bottleneckOf returns the bottleneck of the given benchmark runs, or nil if nothing was blocked for long.
func bottleneckOf(records []*runrecord.Record) *Busy {
	var all []reading
	for _, r := range records {
		all = append(all, readings(r)...)
	}
	shares := make([]float64, len(waitingPlaces))
	for i, p := range waitingPlaces {
		var values []float64
		for _, x := range all {
			if x.name == p.quantity && x.at == p.at {
				values = append(values, x.value)
			}
		}
		shares[i] = stat.Median(values) // NaN if no run has this measurement
	}
	return findBottleneck(shares)
}

// findBottleneck derives the bottleneck from shares, the percentage of time blocked at each of the waitingPlaces. It
// returns nil if nothing is blocked for long, for example when the publishers themselves are the limit.
func findBottleneck(shares []float64) *Busy {
	const minBlockedPercent = 50
	var b Busy
	for i, p := range waitingPlaces {
		if shares[i] >= minBlockedPercent {
			b.Place = p.waitsFor // the last blocked place wins
			b.Waiting = append(b.Waiting, Waiter{p.waiter, shares[i]})
		}
	}
	if len(b.Waiting) == 0 {
		return nil
	}
	return &b
}

func (b *Busy) String() string {
	var waiting []string
	for _, w := range b.Waiting {
		waiting = append(waiting, fmt.Sprintf("%s %.0f %%", w.Name, min(100, w.Share))) // concurrent waits can exceed 100 %
	}
	return fmt.Sprintf("%s; share of the time spent waiting: %s", b.Place, strings.Join(waiting, ", "))
}

// limitSentences describes the bottleneck of each side, in a single sentence if both sides have the same bottleneck.
func (c *Cell) limitSentences() []string {
	base, head := c.BaseBusy, c.HeadBusy
	switch {
	case base == nil || head == nil:
		return nil
	case base.Place == head.Place:
		return []string{"the limit is " + head.String()}
	}
	return []string{fmt.Sprintf("the limit of %s is %s", c.Base, base), fmt.Sprintf("the limit of %s is %s", c.Head, head)}
}
