package gate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gopkg.in/yaml.v3"

	"felix/internal/judge/absolute"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// metricOf returns the one metric that name stands for. Any other name is returned as it is, for the spec to refuse.
func metricOf(name string) runrecord.Metric {
	if found, _ := absolute.MetricsNamed(name); len(found) == 1 {
		return found[0]
	}
	return runrecord.Metric(name)
}

// margin is the YAML form of a verdict.Margin: {fail: 20%, pass: 30%}, either of them, or one share for both.
type margin struct {
	Fail *share `yaml:"fail"`
	Pass *share `yaml:"pass"`
}

// parseMargins reads the value of the key margins. A margin that is left out is the inherited one or else that of the gate,
// as far as the other allows.
func parseMargins(n *yaml.Node, gate verdict.Margin, inherited verdict.Margins) (verdict.Margins, error) {
	if n.IsZero() || n.Tag == "!!null" {
		return inherited, nil
	}
	if n.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: margins: want lines such as p99: {fail: 20%%, pass: 30%%}", n.Line)
	}
	margins := verdict.Margins{}
	for entry := range slices.Chunk(n.Content, 2) {
		name, value := entry[0], entry[1]
		metrics, err := absolute.MetricsNamed(name.Value)
		if err != nil {
			return nil, fmt.Errorf("line %d: margins: %w", name.Line, err)
		}
		own, err := parseMargin(value, cmp.Or(inherited[metrics[0]], gate))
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
	all := verdict.Margins{}
	maps.Copy(all, inherited)
	maps.Copy(all, margins)
	return all, nil
}

func parseMargin(n *yaml.Node, gate verdict.Margin) (verdict.Margin, error) {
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
	}
	return m.over(gate), nil
}

// over completes m from other margins. One that is taken from them gives way, so that the pass margin is never the smaller.
func (m margin) over(other verdict.Margin) verdict.Margin {
	switch {
	case m.Fail == nil && m.Pass == nil:
		return other
	case m.Fail == nil:
		return verdict.Margin{Fail: min(other.Fail, float64(*m.Pass)), Pass: float64(*m.Pass)}
	case m.Pass == nil:
		return verdict.Margin{Fail: float64(*m.Fail), Pass: max(other.Pass, float64(*m.Fail))}
	}
	return verdict.Margin{Fail: float64(*m.Fail), Pass: float64(*m.Pass)}
}

func parseLimits(n *yaml.Node) ([]absolute.Limit, error) {
	var texts []string
	if !n.IsZero() && n.Decode(&texts) != nil {
		return nil, fmt.Errorf("line %d: limits: want a list such as [p99 < 5ms, rss < 200MB]", n.Line)
	}
	var limits []absolute.Limit
	for _, text := range texts {
		l, err := absolute.ParseLimit(text)
		if err != nil {
			return nil, fmt.Errorf("limit %q: %w", text, err)
		}
		limits = append(limits, l)
	}
	return limits, nil
}
