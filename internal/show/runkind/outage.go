package runkind

import (
	"fmt"
	"strings"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// RestText returns the figures of a run without its outages, or "" if it has had none, or nothing else.
func RestText(r *runrecord.Record) string {
	rest := optional.OrZero(r.Outages).Rest
	if rest.Messages == 0 || rest.Ns == 0 {
		return ""
	}
	parts := []string{phrase.Thousands(float64(rest.Messages)/time.Duration(rest.Ns).Seconds()) + " msg/s"}
	if rest.Latency != nil && r.Latency.Kind == workload.KindLatency {
		parts = append(KnownPercentiles(rest.Latency), parts...)
	}
	return fmt.Sprintf("%s  n=%d in %s", strings.Join(parts, "  "), rest.Messages, phrase.Stretch(rest.Ns))
}
