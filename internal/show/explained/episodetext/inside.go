package episodetext

import (
	"fmt"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// notableCollector is the InsideCollector.Share from which the collector is mentioned.
const notableCollector = 0.25

// Inside returns a text such as "in (*Store).compact", or "" if in is nil or has nothing to tell.
func Inside(in *runrecord.Inside) string {
	if in == nil {
		return ""
	}
	var parts []string
	if in.Function != "" {
		parts = append(parts, "in "+shortFunction(in.Function))
	}
	if s := in.Stage; s != nil {
		parts = append(parts, fmt.Sprintf("stage %s %.0f %% (n=%d)", s.Name, 100*s.Share, s.N))
	}
	if c := in.Checkpoint; c != nil {
		what := "blocked for a total of " + phrase.Duration(c.BlockedNs)
		const firstAfterFanout = 5
		if c.Dropped > 0 && c.Number >= firstAfterFanout {
			what = "dropped " + phrase.Plural(c.Dropped, "delivery", "deliveries")
		} else if c.Dropped > 0 {
			what = "dropped " + phrase.Count(c.Dropped, "message")
		}
		parts = append(parts, fmt.Sprintf("%s (%d) %s", c.Name, c.Number, what))
	}
	if c := in.Collector; c != nil && c.Share >= notableCollector {
		parts = append(parts, fmt.Sprintf("%s used %s of CPU", phrase.Count(c.Cycles, "collection"), phrase.Duration(c.CPUNs)))
	}
	if in.ProfilerNs > 0 {
		parts = append(parts, "--pprof stored a piece for "+phrase.Duration(in.ProfilerNs))
	}
	return strings.Join(parts, "; ")
}

// shortFunction removes the path from the name of a Go function, and the package too if it has a pointer receiver.
func shortFunction(name string) string {
	const maxWidth = 60
	if pkg, _, isGo := strings.Cut(name, ".(*"); isGo {
		name = name[len(pkg)+len("."):]
	} else if beforeTypes, _, _ := strings.Cut(name, "["); !strings.Contains(name, "::") {
		name = name[strings.LastIndexByte(beforeTypes, '/')+1:]
	}
	return phrase.Cut(name, maxWidth)
}
