package options

import (
	"strings"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// Limits is the value of --limit.
type Limits []verdict.Limit

func (l *Limits) Type() string { return "LIMIT" }

func (l *Limits) String() string {
	var texts []string
	for _, limit := range *l {
		texts = append(texts, limit.Text)
	}
	return strings.Join(texts, ", ")
}

func (l *Limits) Set(text string) error {
	limit, err := verdict.ParseLimit(text)
	*l = append(*l, limit)
	return err
}

// Check refuses a limit of which a run of the resolved case c could say nothing. That excludes less than a gate does, which
// also needs a metric to be fit for comparing builds.
func (l *Limits) Check(c workload.Case) error {
	recorded := &runrecord.Case{Key: c.Key(), Case: c}
	messages, bytes := recorded.RateMetrics()
	for _, limit := range *l {
		m := limit.Metric
		isLatency := m.Info().Kind == runrecord.LatencyMetric && strings.HasSuffix(m.Info().PlainName, "latency")
		switch {
		case !limit.Selects(recorded):
			return cli.Usagef("the case is "+recorded.Key, "--limit %s: it is meant for another case", limit.Text)
		case isLatency && c.LatencyKind() != workload.KindLatency:
			return cli.Usagef("add --rate, or limit the throughput, as 'delivered > 100MB/s'",
				"--limit %s: with load %s the time of a message is queueing delay, not latency", limit.Text, c.Load)
		case !m.Info().Meaningful(recorded) && m != messages && m != bytes && (!isLatency || c.OnlyWrites()):
			return cli.Usagef("docs/gate.md lists the metrics", "--limit %s: this case has no %s", limit.Text, m.Info().PlainName)
		}
	}
	return nil
}
