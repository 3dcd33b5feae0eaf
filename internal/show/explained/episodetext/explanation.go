package episodetext

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/causes"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Explanation returns the cause with its evidence, as "server busy: 1.0 CPU, usually 0.1". What else is known about the
// episode follows, each part after a semicolon.
func Explanation(e *runrecord.Episode) string {
	v := &e.Evidence
	parts := []string{causes.SignText(e), Inside(v.Inside), plannedText(v), ruledOutText(v), unseenText(v), rateText(e.Rate), hitText(e.Hit)}
	if e.PeriodNs > 0 {
		parts = append(parts, "every "+phrase.Stretch(e.PeriodNs))
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	if len(parts) == 0 {
		return string(e.Cause)
	}
	return string(e.Cause) + ": " + strings.Join(parts, "; ")
}

func plannedText(v *runrecord.Evidence) string {
	if v.Planned == "" || v.Sign == runrecord.SignPlanned || v.Sign == runrecord.SignKilled {
		return ""
	}
	return "during the planned " + v.Planned
}

func ruledOutText(v *runrecord.Evidence) string {
	if len(v.RuledOut) == 0 || v.Sign != "" {
		return ""
	}
	names := phrase.Each(v.RuledOut, func(cause runrecord.EpisodeCause) string { return string(cause) })
	return "ruled out " + strings.Join(names, ", ")
}

func unseenText(v *runrecord.Evidence) string {
	if len(v.Unseen) == 0 || v.Sign != "" {
		return ""
	}
	return "could not see the " + strings.Join(v.Unseen, ", the ")
}

func rateText(r *runrecord.EpisodeRate) string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf("%s msg/s, usually %s", phrase.Thousands(r.MsgsPerSec), phrase.Thousands(r.UsualMsgsPerSec))
}

func hitText(h *runrecord.EpisodeHit) string {
	if h == nil {
		return ""
	}
	who := fmt.Sprintf("%d of %d subscribers", h.Count, h.Of)
	switch {
	case h.Count == h.Of:
		return fmt.Sprintf("all %d subscribers", h.Of)
	case h.Count == 1 && len(h.IDs) == 1:
		who = "subscriber " + h.IDs[0]
	}
	if h.OthersMaxNs != nil {
		return fmt.Sprintf("%s; the others saw at most %s", who, phrase.Duration(*h.OthersMaxNs))
	}
	return "only " + who
}
