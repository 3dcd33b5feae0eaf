package verdict

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"felix/internal/judge/absolute"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Margin holds the two margins of a metric, as Spec.FailMargin and Spec.PassMargin do for all others.
type Margin struct {
	Fail float64 `json:"fail"`
	Pass float64 `json:"pass"`
	// Floor is the amount, in the unit of the metric, by which head must also be worse to fail. It is 0 if the user gives none.
	Floor float64 `json:"floor,omitempty"`
}

// AtLeast returns m with neither margin below that of least.
func (m Margin) AtLeast(least Margin) Margin {
	return Margin{Fail: max(m.Fail, least.Fail), Pass: max(m.Pass, least.Pass), Floor: m.Floor}
}

// forResult applies m.Floor to the figures of r. A margin is a share of base, or for a rate of head.
func (m Margin) forResult(r *MetricResult) Margin {
	size := r.Base
	if r.Metric.HigherIsBetter() {
		size = r.Head
	}
	if m.Floor > 0 && size > 0 {
		return m.aboveFloor(m.Floor, size)
	}
	return m
}

// aboveFloor moves both margins up until the fail margin of a figure of this size is at least floor.
func (m Margin) aboveFloor(floor, size float64) Margin {
	lacking := max(0, floor/size-m.Fail)
	return Margin{Fail: m.Fail + lacking, Pass: m.Pass + lacking}
}

// slowest returns the least speed of a metric that is within the fail margin or the floor of a figure of base.
func (m Margin) slowest(metric runrecord.Metric, base float64) float64 {
	if metric.HigherIsBetter() {
		return min(base/(1+m.Fail), base-m.Floor)
	}
	return metric.Speed(max(base*(1+m.Fail), base+m.Floor))
}

// Margins holds the metrics that have margins of their own.
type Margins map[runrecord.Metric]Margin

func (ms Margins) check() error {
	for _, m := range slices.Sorted(maps.Keys(ms)) {
		if err := CheckGateable(m); err != nil {
			return fmt.Errorf("margins: %w", err)
		}
		own := ms[m]
		inRange := own.Fail > 0 && own.Fail <= own.Pass && own.Pass <= maxMargin // false for NaN
		if !inRange {
			return fmt.Errorf("margins of %s: fail %s and pass %s: want 0 < fail <= pass <= %s",
				m, percent(own.Fail), percent(own.Pass), percent(maxMargin))
		}
	}
	return nil
}

// with sets the margins of m and returns the map, which it makes if ms is nil.
func (ms Margins) with(m runrecord.Metric, own Margin) Margins {
	if ms == nil {
		ms = Margins{}
	}
	ms[m] = own
	return ms
}

// String lists the margins as "p99 20 % and 30 %, RSS 10 % and 20 %", each fail margin before its pass margin.
func (ms Margins) String() string {
	var parts []string
	for _, m := range runrecord.Metrics() {
		if own, ok := ms[m]; ok {
			part := fmt.Sprintf("%s %s and %s", m.Label(), percent(own.Fail), percent(own.Pass))
			if own.Floor > 0 {
				part += " with a floor of " + phrase.Quantity(m.Unit(), own.Floor)
			}
			parts = append(parts, part)
		}
	}
	return strings.Join(slices.Compact(parts), ", ") // the two delivered rates share a label
}

// Guard names a metric that varies too much between equal servers to be proved within its pass margin in the time that a gate
// has. It fails like any other, but holds a pass up only while it looks worse. Without Spec.Scouting, it must be shown to be less
// than twice as bad.
type Guard struct {
	Metric runrecord.Metric `json:"metric"`
	Where  []string         `json:"where,omitempty"` // as in Limit
}

// guardPassMargin is the least pass margin of a Guard.
const guardPassMargin = 1.0

var guardSyntax = regexp.MustCompile(`^([^ ]+)(?: at((?: [^ =]+=[^ ]+)+))?$`)

// ParseGuards parses "p99" or "p99 at fanout=10". It returns a guard for each metric of that name.
func ParseGuards(text string) (guards []Guard, err error) {
	parts := guardSyntax.FindStringSubmatch(strings.Join(strings.Fields(text), " "))
	if parts == nil {
		return nil, errors.New("want a metric, as in p99 or p99 at fanout=10")
	}
	metrics, err := absolute.MetricsNamed(parts[1])
	for _, m := range metrics {
		guards, err = append(guards, Guard{Metric: m, Where: strings.Fields(parts[2])}), errors.Join(err, CheckGateable(m))
	}
	return guards, err
}

func (s *Spec) isGuard(key string, m runrecord.Metric) bool {
	return slices.ContainsFunc(s.Guards, func(g Guard) bool { return g.Metric == m && absolute.HasSettings(key, g.Where) })
}
