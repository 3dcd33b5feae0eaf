package absolute

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/enum"
	"felix/internal/small/quantity"
	"felix/internal/small/secret"
)

// MetricsNamed returns the metric with the given name, or those with that label, in any letter case. Only "delivered" names
// two: the rate in bytes and in messages.
func MetricsNamed(name string) ([]runrecord.Metric, error) {
	if m, ok := growthNamed(name); ok {
		return []runrecord.Metric{m}, nil
	}
	var found []runrecord.Metric
	var labels []string
	for _, m := range runrecord.Metrics() {
		if strings.EqualFold(name, string(m)) || strings.EqualFold(name, m.Label()) {
			found = append(found, m)
		}
		labels = append(labels, strings.ToLower(m.Label()))
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("unknown metric %q: want %s", name, enum.OneOf(slices.Compact(labels)))
	}
	return found, nil
}

// limitSyntax matches "p99 < 5ms", "p99=5ms" as in an SLO, and "delivered >= 100 MB/s at fanout=10 payload=4KiB".
var limitSyntax = regexp.MustCompile(`^([^ <>=]+(?i: growth)?) ?([<>=])=? ?(.+?)(?: at((?: [^ =]+=[^ ]+)+))?$`)

// ParseLimit parses a limit as gates and --limit write it.
func ParseLimit(text string) (Limit, error) {
	text = secret.Key(strings.Join(strings.Fields(text), " "))
	parts := limitSyntax.FindStringSubmatch(text)
	if parts == nil {
		return Limit{}, errors.New("want a metric, < or >, and a value, as in p99 < 5ms or p99 < 5ms at fanout=10")
	}
	name, relation, value, where := parts[1], parts[2], parts[3], parts[4]
	metrics, err := MetricsNamed(name)
	if m, ok := runrecord.PercentileMetric(strings.ToLower(name)); ok {
		metrics = []runrecord.Metric{m}
	} else if err != nil {
		return Limit{}, fmt.Errorf("%w, or a percentile such as p95", err)
	}
	if isFloor := relation == ">"; relation != "=" && isFloor != metrics[0].HigherIsBetter() {
		return Limit{}, fmt.Errorf("%s is better for %s: turn the %s round", metrics[0].Better(), name, relation)
	}
	var firstErr error
	for _, m := range metrics { // the unit of the value chooses between bytes and messages
		bound, err := ParseValue(m, value)
		if err == nil {
			l := Limit{Text: text, Metric: m, Bound: bound, Where: strings.Fields(where)}
			return l, l.Check()
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return Limit{}, firstErr
}

// ParseValue parses a value of the metric, and returns it in the metric's unit.
func ParseValue(m runrecord.Metric, text string) (float64, error) {
	switch unit := m.Unit(); unit {
	case "ns":
		d, err := quantity.ParseDuration(text)
		return float64(d), err
	case "B":
		n, err := quantity.ParseSize(text)
		return float64(n), err
	case "B/s":
		if _, err := quantity.ParseRate(text); err == nil {
			return 0, errors.New("want a rate with its unit, as 100MB/s")
		}
		bits, err := quantity.ParseBitRate(text)
		return float64(bits) / 8, err
	case runrecord.BytesPerMinute:
		return parseGrowth(text, "1MB/min or 50MB/h", quantity.ParseSize)
	case runrecord.NsPerMinute:
		return parseGrowth(text, "10us/min or 1ms/h", quantity.ParseDuration)
	case "msg/s":
		return quantity.ParseRate(text)
	default:
		return quantity.ParseNumber(strings.TrimSpace(strings.TrimSuffix(text, unit)))
	}
}
