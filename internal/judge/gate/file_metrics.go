package gate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gopkg.in/yaml.v3"

	"felix/internal/judge/absolute"
	"felix/internal/judge/stat"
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

// margin is the YAML form of a verdict.Margin: {fail: 20%, pass: 30%}, either of them, or one share for both. It may have
// a floor.
type margin struct {
	Fail  *share  `yaml:"fail"`
	Pass  *share  `yaml:"pass"`
	Floor *string `yaml:"floor"`
}

// parseMargins reads the value of the key margins. A margin that is left out is the inherited one or else that of the gate,
// as far as the other allows. No inherited margin is stricter than that of the gate.
func parseMargins(n *yaml.Node, gate verdict.Margin, inherited verdict.Margins) (verdict.Margins, error) {
	inherited = maps.Clone(inherited)
	for m, ours := range inherited {
		inherited[m] = ours.AtLeast(gate)
	}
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
		own, err := parseMargin(value, metrics, cmp.Or(inherited[metrics[0]], gate))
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

func parseMargin(n *yaml.Node, metrics []runrecord.Metric, gate verdict.Margin) (verdict.Margin, error) {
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
	case m == margin{}:
		return verdict.Margin{}, fmt.Errorf("line %d: margins: want a share such as 20%%, or fail and pass", n.Line)
	case m.Floor == nil:
		return m.over(gate), nil
	case len(metrics) > 1:
		return verdict.Margin{}, fmt.Errorf("line %d: margins: a floor has one unit: name %s or %s", n.Line, metrics[0], metrics[1])
	}
	own := m.over(gate)
	if own.Floor, err = absolute.ParseValue(metrics[0], *m.Floor); err != nil {
		return own, fmt.Errorf("line %d: floor %q: %w", n.Line, *m.Floor, err)
	}
	if !stat.Positive(own.Floor) {
		return own, fmt.Errorf("line %d: floor %q: want more than 0", n.Line, *m.Floor)
	}
	return own, nil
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
