package summary

import (
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained/episodetext"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
)

// leftOutByOutage says how many messages have no latency. They are those of the outage, so even the longest latency may not show it.
func (s *summary) leftOutByOutage() {
	r, c := s.run, &s.run.Counts
	if r.Fault == nil || c.ExpectedUnknown {
		return
	}
	unacked := runrecord.OfAllCauses(c.Failed) + runrecord.OfAllCauses(c.Refused)
	missing, all, what, why := unacked, c.Published, "messages", "got no ack"
	if r.Case.RunKind().End.HasLedger() {
		ofAcked := c.Expected - r.Fault.InDoubtDelivered
		all = ofAcked + unacked*int64(r.Case.Fanout)
		missing, what, why = all-c.Delivered, "deliveries", "did not arrive"
	}
	if missing > 0 {
		s.Line("", "leaves out %d of %d %s (%s), which %s", missing, all, what, phrase.Share(100*float64(missing)/float64(all)), why)
	}
}

// outages adds those that nobody has planned, and the figures of the rest.
func (s *summary) outages() {
	for _, line := range episodetext.OutageLines(s.run.Outages) {
		s.Line("outage", "%s", line)
	}
	s.Line("hint", "%s", finding.CodeOutage.Info().Hint)
	if rest := runkind.RestText(s.run); rest != "" {
		s.Line("the rest", "%s", rest)
		s.Line("", "the latencies and rates below include the %s", phrase.Either(s.run.Outages.Count == 1, "outage", "outages"))
	}
}
