package episodetext

import (
	"fmt"
	"strings"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Outages sums the outages of a run up in one short line.
func Outages(all *runrecord.Outages) string {
	first := &all.First[0]
	clock := first.Time.Local().Format(time.TimeOnly)
	if all.Count == 1 {
		return fmt.Sprintf("at %s %s; %s", clock, outageLength(first), restartText(first.Restarted))
	}
	text := fmt.Sprintf("%d times from %s on, for %s in all", all.Count, clock, phrase.Stretch(all.Ns))
	if all.Restarts > 0 {
		text += "; the server restarted " + phrase.Either(all.Restarts == 1, "once", phrase.Count(all.Restarts, "time"))
	}
	return text
}

// outage says all that is known of one outage.
func outage(o *runrecord.Outage) string {
	losses := "losses unknown"
	if o.Lost != nil {
		losses = fmt.Sprintf("%d lost", *o.Lost)
	}
	if o.InDoubt > 0 {
		losses += fmt.Sprintf(", %d in doubt", o.InDoubt)
	}
	sign := "no message got through"
	switch {
	case o.Publishers && o.Subscribers:
		sign = "publishers and subscribers were cut off: " + o.Error
	case o.Publishers || o.Subscribers:
		sign = phrase.Either(o.Publishers, "publishers", "subscribers") + " were cut off: " + o.Error
	}
	if o.ClientTimeout != "" {
		named := strings.Contains(o.Error, o.ClientTimeout)
		sign += "; our own timeout may have set its length or its losses" + phrase.Either(named, "", " ("+o.ClientTimeout+")")
	}
	return fmt.Sprintf("at %s (%s) %s: %s; %s; %s",
		phrase.Moment(o.AtNs), o.Time.Local().Format(time.TimeOnly), outageLength(o), losses, restartText(o.Restarted), sign)
}

func outageLength(o *runrecord.Outage) string {
	return "for " + phrase.Stretch(o.Ns) + phrase.Either(o.Ended, "", ", until the end")
}

func restartText(restarted *bool) string {
	if restarted == nil {
		return "unknown whether the server restarted"
	}
	return phrase.Either(*restarted, "the server restarted", "the server did not restart")
}

// OutageLines has a line for each of the first outages of a run, and one that counts the others. all may be nil.
func OutageLines(all *runrecord.Outages) (lines []string) {
	if all == nil {
		return nil
	}
	for i := range all.First {
		lines = append(lines, outage(&all.First[i]))
	}
	if more := all.Count - len(all.First); more > 0 {
		lines = append(lines, fmt.Sprintf("%d more times: --out DIR or --session DIR keeps them in %s", more, runrecord.OutagesFile))
	}
	return lines
}
