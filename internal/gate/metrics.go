package gate

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/enum"
	"felix/internal/quantity"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// metricsNamed returns the metric with the given name, or those with that label, in any letter case. Only "delivered" names
// two: the rate in bytes and in messages.
func metricsNamed(name string) ([]runrecord.Metric, error) {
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

// metricOf returns the one metric that name stands for. Any other name is returned as it is, for the spec to refuse.
func metricOf(name string) runrecord.Metric {
	if found, _ := metricsNamed(name); len(found) == 1 {
		return found[0]
	}
	return runrecord.Metric(name)
}

// margin is the YAML form of a verdict.Margin: {fail: 20%, pass: 30%}, either of them, or one share for both.
type margin struct {
	Fail *share `yaml:"fail"`
	Pass *share `yaml:"pass"`
}

// parseMargins reads the value of the key margins. A margin that is left out is that of the gate, as far as the other allows.
func parseMargins(n *yaml.Node, gate verdict.Margin) (verdict.Margins, error) {
	if n.IsZero() || n.Tag == "!!null" {
		return nil, nil
	}
	if n.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: margins: want lines such as p99: {fail: 20%%, pass: 30%%}", n.Line)
	}
	margins := verdict.Margins{}
	for entry := range slices.Chunk(n.Content, 2) {
		name, value := entry[0], entry[1]
		metrics, err := metricsNamed(name.Value)
		if err != nil {
			return nil, fmt.Errorf("line %d: margins: %w", name.Line, err)
		}
		own, err := parseMargin(value, gate)
		if err != nil {
			return nil, err
		}
		for _, m := range metrics {
			if _, twice := margins[m]; twice {
				return nil, fmt.Errorf("line %d: margins: %s is named twice", name.Line, m)
			}
			margins[m] = own
		}
	}
	return margins, nil
}

func parseMargin(n *yaml.Node, gate verdict.Margin) (verdict.Margin, error) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	var m margin
	var err error
	if n.Kind == yaml.ScalarNode {
		err = n.Decode(&m.Fail)
		m.Pass = m.Fail
	} else if err = checkKeys(n, "a margin", keysOf[margin]()); err == nil {
		err = n.Decode(&m)
	}
	switch {
	case err != nil:
		return verdict.Margin{}, err
	case m.Fail == nil && m.Pass == nil:
		return verdict.Margin{}, fmt.Errorf("line %d: margins: want a share such as 20%%, or fail and pass", n.Line)
	case m.Fail == nil:
		return verdict.Margin{Fail: min(gate.Fail, float64(*m.Pass)), Pass: float64(*m.Pass)}, nil
	case m.Pass == nil:
		return verdict.Margin{Fail: float64(*m.Fail), Pass: max(gate.Pass, float64(*m.Fail))}, nil
	}
	return verdict.Margin{Fail: float64(*m.Fail), Pass: float64(*m.Pass)}, nil
}

// limitSyntax matches "p99 < 5ms" and "delivered >= 100 MB/s at fanout=10 payload=4KiB".
var limitSyntax = regexp.MustCompile(`^([^ <>]+) ?([<>])=? ?(.+?)(?: at((?: [^ =]+=[^ ]+)+))?$`)

func parseLimits(n *yaml.Node) ([]verdict.Limit, error) {
	var texts []string
	if !n.IsZero() && n.Decode(&texts) != nil {
		return nil, fmt.Errorf("line %d: limits: want a list such as [p99 < 5ms, rss < 200MB]", n.Line)
	}
	var limits []verdict.Limit
	for _, text := range texts {
		text = strings.Join(strings.Fields(text), " ")
		l, err := parseLimit(text)
		if err != nil {
			return nil, fmt.Errorf("limit %q: %w", text, err)
		}
		limits = append(limits, l)
	}
	return limits, nil
}

func parseLimit(text string) (verdict.Limit, error) {
	parts := limitSyntax.FindStringSubmatch(text)
	if parts == nil {
		return verdict.Limit{}, errors.New("want a metric, < or >, and a value, as in p99 < 5ms or p99 < 5ms at fanout=10")
	}
	name, relation, value, where := parts[1], parts[2], parts[3], parts[4]
	metrics, err := metricsNamed(name)
	if err != nil {
		return verdict.Limit{}, err
	}
	if isFloor := relation == ">"; isFloor != metrics[0].HigherIsBetter() {
		return verdict.Limit{}, fmt.Errorf("%s is better for %s: turn the %s round", metrics[0].Better(), name, relation)
	}
	var firstErr error
	for _, m := range metrics { // the unit of the value chooses between bytes and messages
		bound, err := parseValue(m, value)
		if err == nil {
			return verdict.Limit{Text: text, Metric: m, Bound: bound, Where: strings.Fields(where)}, nil
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return verdict.Limit{}, firstErr
}

// parseValue parses a value of the metric, and returns it in the metric's unit.
func parseValue(m runrecord.Metric, text string) (float64, error) {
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
	case "msg/s":
		return quantity.ParseRate(text)
	default:
		return quantity.ParseNumber(strings.TrimSpace(strings.TrimSuffix(text, unit)))
	}
}
