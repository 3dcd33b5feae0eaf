// Package episodetext puts the episodes and the drift of a run into words, the same in a summary, an explanation, a chart and a
// report. It is apart from package explained, so that latencydemo need not link the gate and the explanations.
package episodetext

import (
	"fmt"
	"math"
	"strings"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// When returns the start of e, as "6.3 s (08:34:30.1)". The clock is the local one, as in the log of a server.
func When(e *runrecord.Episode) string {
	return fmt.Sprintf("%s (%s)", phrase.Moment(e.AtNs), e.Time.Local().Format("15:04:05.0"))
}

// Length returns the duration of e, as "405 ms".
func Length(e *runrecord.Episode) string {
	if d := time.Duration(e.DurationNs).Round(time.Millisecond); d < time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return phrase.Stretch(e.DurationNs)
}

// Messages says which messages e has delayed. It returns "" if only the rate has fallen.
func Messages(c *runrecord.Case, e *runrecord.Episode) string {
	var parts []string
	if e.Messages > 0 {
		parts = append(parts, fmt.Sprintf("%s, max %s", c.Counted(e.Messages), phrase.Duration(e.MaxNs)))
	}
	if m := e.Slowest; m != nil {
		parts = append(parts, fmt.Sprintf("the slowest is seq %d of publisher %d on stream %d", m.Seq, m.Publisher, m.Stream))
	}
	if e.SilentNs > 0 {
		parts = append(parts, "none arrived for "+phrase.Stretch(e.SilentNs))
	}
	return strings.Join(parts, "; ")
}

// Effect continues a sentence that begins with Record.EpisodeCount: "hold 97 % of the messages above p99". It returns ""
// without EpisodeTotals.
func Effect(r *runrecord.Record) string {
	t := r.EpisodeTotals
	if t == nil {
		return ""
	}
	var text string
	_, units := r.Case.Units()
	switch {
	case t.TailShare != nil && t.Count == 1:
		text = "holds " + wholePercent(*t.TailShare) + " of the " + units + " above p99"
	case t.TailShare != nil:
		text = "hold " + wholePercent(*t.TailShare) + " of the " + units + " above p99"
	case t.Messages > 0 && !r.Case.MeasuresThroughput():
		text = fmt.Sprintf("delayed %d of %s", t.Messages, r.Case.Counted(r.Completed()))
	default:
		text = "in which the rate was far below the usual"
	}
	if t.Recurring > 0 {
		text += fmt.Sprintf("; %d recur every %s", t.Recurring, phrase.Stretch(t.PeriodNs))
	}
	if t.UncountedNs > 0 {
		text += "; there were more, of up to " + phrase.Duration(t.UncountedNs) + " and too many to count"
	}
	return text
}

// wholePercent rounds a share, but never up to all.
func wholePercent(share float64) string {
	if share > 0 && share < 0.01 {
		return "less than 1 %"
	}
	return fmt.Sprintf("%.0f %%", math.Floor(100*share))
}
