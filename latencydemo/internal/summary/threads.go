package summary

import (
	"fmt"

	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// PrintThreads adds on how many threads the server ran in some trials of one case, if that is known.
func PrintThreads(p *display.Page, trials ...*runrecord.Record) {
	if len(trials) == 0 {
		return
	}
	if text := threadsText(trials); text != "" {
		p.Line("threads", "%s", text)
	}
}

func threadsText(trials []*runrecord.Record) string {
	server := trials[0].Server()
	var used runrecord.Threads
	for _, r := range trials {
		t := optional.OrZero(r.Server().Threads)
		used.OneNs, used.AllNs, used.Switches = used.OneNs+t.OneNs, used.AllNs+t.AllNs, used.Switches+t.Switches
	}
	const ranOn = "the broker ran on "
	switch all, reported := optional.OrZero(server.GOMAXPROCS), trials[0].Reported; {
	case all == 0 && len(reported) == 1 && reported[0].CPUs > 0:
		return "the server could use " + phrase.Count(reported[0].CPUs, "CPU") + " at once " + runrecord.ReportedText
	case all == 0:
		return ""
	case server.GCCycles == nil: // another project's server, which was seen from outside
		return "the server could use " + phrase.Count(all, "CPU") + " at once"
	case server.Threads == nil:
		return ranOn + phrase.Count(all, "thread")
	case used.AllNs == 0:
		return fmt.Sprintf(ranOn+"one of its %d threads", all)
	case used.OneNs == 0:
		return fmt.Sprintf(ranOn+"all its %d threads", all)
	default:
		return fmt.Sprintf(ranOn+"%d threads for %.0f %% of the time, and else on one (%s)",
			all, 100*used.ShareOnAll(), phrase.Plural(used.Switches, "switch", "switches"))
	}
}
