package main

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// stages prints how long traced messages spent in each stage on their way from publisher to subscriber.
func (s *summary) stages() {
	t := s.run.Traces
	if t == nil || t.Whole == 0 {
		return
	}
	what := "end to end"
	if s.run.Latency.Kind == workload.KindQueueingDelay {
		what = "queueing delay"
	}
	s.Line("stages", "where the %s goes: mean %s of %d traced deliveries, 1 of %d messages%s", what, fine(t.MeanEndToEndNs), t.Deliveries, t.Every, reconciledText(t))
	var total int64
	for _, st := range s.run.Stages {
		total += optional.OrZero(st.MeanNs)
	}
	for _, st := range s.run.Stages {
		share := 100 * float64(optional.OrZero(st.MeanNs)) / float64(max(1, total))
		p99 := fmt.Sprintf("n/a (n=%d)", st.N)
		if st.P99Ns != nil {
			p99 = fine(st.P99Ns)
		}
		text := fmt.Sprintf("%-18s %5.1f %%  mean %8s  p50 %8s  p99 %-12s %s", st.Name, share, fine(st.MeanNs), fine(st.P50Ns), p99, strings.Repeat("#", int(share/5+0.5)))
		s.Line("", "%s", strings.TrimRight(text, " "))
	}
	if slices.ContainsFunc(s.run.Stages, func(st runrecord.Stage) bool { return st.Name == "network and broker" }) {
		s.Line("", "(\"network and broker\" includes the broker, which was not traced)")
	}
}

func reconciledText(t *runrecord.Traces) string {
	if t.Reconciled {
		return ""
	}
	return "   [DOUBTFUL: see the warnings]"
}

// fine formats a duration in ns. Below 10 us it adds a decimal, because many stages take less than 1 us. nil becomes "n/a".
func fine(ns *int64) string {
	switch {
	case ns == nil:
		return "n/a"
	case *ns < 10_000:
		return fmt.Sprintf("%.1f us", float64(*ns)/1e3)
	}
	return duration(*ns)
}
