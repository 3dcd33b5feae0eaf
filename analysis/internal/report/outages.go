package report

import (
	"strings"

	"felix/internal/show/explained/episodetext"
	"felix/internal/small/phrase"
)

// addOutages lists the outages that nobody had planned. They lead the page of a single run, as they lead its summary.
func (sr *Report) addOutages(p *Page) {
	first := sr.sessions[0]
	single := len(sr.sessions) == 1 && len(first.Runs) == 1
	var lines []string
	for _, s := range sr.sessions {
		for _, o := range s.Outages {
			run := phrase.Either(single, "", o.Run+": ")
			for _, line := range episodetext.OutageLines(o.Outages) {
				lines = append(lines, withSymbols(run+"outage "+line))
			}
			if o.RestText != "" {
				lines = append(lines, withSymbols(run+"the rest: "+strings.ReplaceAll(o.RestText, "  ", ", ")))
			}
		}
	}
	p.Reasons = append(lines, p.Reasons...)
	if single && len(first.Outages) > 0 && !first.Session.Unfinished {
		p.Trust = strings.TrimSuffix(p.Verdict, ".") + ". " + p.Trust
		p.Verdict, p.Tone = withSymbols("Outage "+episodetext.Outages(first.Outages[0].Outages)), Bad
	}
}
