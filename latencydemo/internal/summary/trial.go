package summary

import (
	"fmt"
	"io"
	"strings"

	"felix/internal/display"
	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// PrintTrial prints one line with the main figures of a trial (benchmark run) in a series, followed
// by the reasons if the trial is invalid. Every trial gets a line, because the median of the series
// would hide a few slow trials.
func PrintTrial(w io.Writer, label string, r *runrecord.Record, verbose bool) {
	tone := display.Plain
	columns := []string{trialFigures(r)}
	switch {
	case r.Interrupted:
		tone = display.Doubtful
		columns = append(columns, "INTERRUPTED")
	case !r.Valid:
		tone = display.Bad
		columns = append(columns, "INVALID")
	case verbose:
		columns = append(columns, "valid")
	}
	columns = append(columns, trialCaveats(r, verbose)...)

	p := display.NewPage(w)
	p.Wide = verbose
	p.Toned(tone, label, "%s", strings.Join(columns, "   "))
	if !r.Interrupted {
		for _, reason := range r.Reasons {
			p.Line("", "INVALID RUN %s", reason)
		}
	}
	fmt.Fprint(w, p.String())
}

// trialCaveats lists what may have distorted a trial. If verbose is set, it gives the trial's size and
// the machine's noise even if they are fine.
func trialCaveats(r *runrecord.Record, verbose bool) []string {
	var caveats []string
	if share := refusedShare(r); share != "" {
		caveats = append(caveats, share)
	}
	wasCutShort := r.SizeGrade == string(workload.GradeCapped) // by --max-deliveries
	if verbose || wasCutShort {
		caveats = append(caveats, "size "+r.SizeGrade)
	}
	if verbose || IsNoisy(r.Host.Noise) {
		caveats = append(caveats, NoiseText(r.Host.Noise))
	}
	if len(r.Perturbed) > 0 {
		caveats = append(caveats, "perturbed by "+strings.Join(r.Perturbed, ", "))
	}
	return caveats
}

// trialFigures formats the main result of a trial, which depends on the kind of workload.
func trialFigures(r *runrecord.Record) string {
	switch {
	case r.Case.MeasuresThroughput() || r.Case.OnlyWrites():
		return trialThroughputText(r)
	case r.Case.Backlog > 0:
		figure, text := backlogFigure(r.Backlog)
		return fmt.Sprintf("%12s %s", figure, text)
	case r.Case.Fault.Planned():
		figure, text := faultFigure(r)
		return fmt.Sprintf("%12s %s", figure, text)
	case r.Case.Ramp > 0: // the rate rises until the system cannot follow
		return trialCapacityText(r)
	default:
		return trialLatencyText(r)
	}
}

func trialThroughputText(r *runrecord.Record) string {
	msgsPerSec, bytesPerSec := r.CompletedRates()
	if bytesPerSec == nil || msgsPerSec == nil {
		return r.Case.Outcome() + " n/a"
	}
	return fmt.Sprintf("%7s MB/s  %8s msg/s", inMB(*bytesPerSec), display.Thousands(*msgsPerSec))
}

func trialCapacityText(r *runrecord.Record) string {
	if r.Rates.CapacityMsgsPerSec == nil {
		return "capacity n/a"
	}
	return fmt.Sprintf("capacity %8s msg/s", display.Thousands(*r.Rates.CapacityMsgsPerSec))
}

func trialLatencyText(r *runrecord.Record) string {
	d := r.Latency.EndToEnd
	if d == nil {
		return "p50 n/a"
	}
	text := fmt.Sprintf("p50 %s  p99 %s  n=%d", quantile(d.P50Ns, d.N), quantile(d.P99Ns, d.N), d.N)
	if r.Latency.Kind == workload.KindQueueingDelay {
		text = "queueing delay " + text
	}
	return text
}

// IsNoisy reports whether the load on the machine was recorded, and not graded as quiet.
func IsNoisy(n *runrecord.Noise) bool { return n != nil && n.Grade != string(host.Quiet) }

// NoiseText describes the competing CPU load during a trial, from other programs and from other
// virtual machines (steal).
func NoiseText(n *runrecord.Noise) string {
	if n == nil || n.Grade == "" {
		return "noise unknown"
	}
	text := n.Grade
	if IsNoisy(n) && n.OthersCPU != nil && n.Steal != nil {
		text += fmt.Sprintf(" (others %.0f %%, steal %.0f %%)", *n.OthersCPU*100, *n.Steal*100)
	}
	return text
}
