package summary

import (
	"fmt"
	"io"
	"strings"

	"felix/internal/judge/proviso"
	"felix/internal/machine/noise"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/explained/episodetext"
	"felix/internal/show/runkind"
)

// PrintTrial prints one line with the main figures of a trial (benchmark run) in a series, followed
// by the reasons if the trial is invalid. Every trial gets a line, because the median of the series
// would hide a few slow trials.
func PrintTrial(w io.Writer, label string, r *runrecord.Record, verbose bool) {
	tone := display.Plain
	columns := []string{runkind.Line(r)}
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
	if text := proviso.Of(r).Without(proviso.Drifts, proviso.Perturbed).Brief(); text != "" { // these two follow, with more detail
		caveats = append(caveats, text)
	}
	if verbose {
		caveats = append(caveats, "size "+r.SizeGrade)
	}
	if verbose || IsNoisy(r.Host.Noise) {
		caveats = append(caveats, NoiseText(r.Host.Noise))
	}
	if text := worstEpisodeText(r); text != "" {
		caveats = append(caveats, text)
	}
	if len(r.Drift) > 0 {
		caveats = append(caveats, "drifts")
	}
	if g := r.Growth; g != nil {
		caveats = append(caveats, "memory "+episodetext.BriefMemory(g))
	}
	if len(r.Perturbed) > 0 {
		caveats = append(caveats, "perturbed by "+strings.Join(r.Perturbed, ", "))
	}
	return caveats
}

// IsNoisy reports whether the load on the machine was recorded, and not graded as quiet.
func IsNoisy(n *runrecord.Noise) bool { return n != nil && n.Grade != string(noise.Quiet) }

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
