package causes

import (
	"fmt"
	"strings"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// Limit is what limits the rate of several trials, and where it strikes. When the publishers send as fast as they can, Felix's queues
// are full before that place and empty behind it.
type Limit struct {
	Place   string   `json:"place"`           // such as "the broker's writers"; the name of Cause if no queue is full
	Waiting []Waiter `json:"waiting"`         // in order from publishers to subscribers
	Cause   *Common  `json:"cause,omitempty"` // what the trials themselves name
}

// Waiter is a component on the way of a message that waits for the next one.
type Waiter struct {
	Name  string  `json:"name"`
	Share float64 `json:"share"` // percentage of the time spent waiting
}

// LimitOf returns nil if the trials name no cause, and nothing in them is blocked for most of the time.
func LimitOf(trials []*runrecord.Record) *Limit {
	const leastPercent = 50
	l, percents := &Limit{Waiting: []Waiter{}}, make([][]float64, len(Handovers))
	if cause := OfAll(trials); cause != nil && cause.Known() {
		l.Cause, l.Place = cause, cause.Code.Name()
	}
	for _, r := range trials {
		for i, h := range Handovers {
			percents[i] = append(percents[i], 100*blockedAt(r, h))
		}
	}
	for i, h := range Handovers {
		if percent := stat.Median(percents[i]); percent >= leastPercent {
			l.Place, l.Waiting = h.WaitsFor, append(l.Waiting, Waiter{h.Waiter, percent})
		}
	}
	if l.Place == "" {
		return nil
	}
	return l
}

// Name returns the cause if it is known, and else the place.
func (l *Limit) Name() string {
	if l.Cause != nil {
		return l.Cause.Code.Name()
	}
	return l.Place
}

// String returns the cause with its evidence, or else the place and how long each waiter is blocked.
func (l *Limit) String() string {
	if l.Cause != nil {
		return l.Cause.String()
	}
	var waiting []string
	for _, w := range l.Waiting {
		waiting = append(waiting, fmt.Sprintf("%s %.0f %%", w.Name, min(100, w.Share)))
	}
	return fmt.Sprintf("%s; share of the time spent waiting: %s", l.Place, strings.Join(waiting, ", "))
}
