package history

import (
	"fmt"
	"strings"

	"felix/internal/cells"
	"felix/internal/phrase"
	"felix/internal/stat"
	"felix/internal/verdict"
)

// tally counts the trials of cells that have a fault of the system. Trials that share a server process count as one.
type tally struct{ faulty, trials int }

func (t *tally) add(c *cells.Cell) (causes []string) {
	var faulty, all stat.Blocks
	for i := range c.Trials {
		trial := &c.Trials[i]
		all.Add(trial.ServerID)
		if trial.Cause.IsFault() {
			faulty.Add(trial.ServerID)
			causes = append(causes, string(trial.Cause))
		}
	}
	t.faulty, t.trials = t.faulty+faulty.Len(), t.trials+all.Len()
	return causes
}

// findFaults judges the trials that the medians leave out, as the gate does, with the last session as head and the earlier ones
// as base. A fault forbids a pass, and so do too many disturbed trials. Several faults are a regression if the earlier
// sessions have none, or significantly fewer.
func (r *Report) findFaults() {
	var head, base tally
	for i := range r.Series {
		s := &r.Series[i]
		if s.Ended || s.Missed || s.Metric != s.last().Main.Metric { // the other metrics have the same trials
			continue
		}
		var last, earlier tally
		var causes []string
		var valid, notValid int
		for _, p := range s.Points {
			if p.Session != s.last().Session {
				earlier.add(p.Cell)
				continue
			}
			causes = append(causes, last.add(p.Cell)...)
			valid, notValid = valid+p.N, notValid+p.Invalid+p.Failed
		}
		switch {
		case last.faulty > 0:
			s.doubt = fmt.Sprintf("%s: %d of %d trials of the last session, %d of %d before",
				strings.Join(phrase.Distinct(causes), ", "), last.faulty, last.trials, earlier.faulty, earlier.trials)
		case float64(notValid) > verdict.DefaultMaxDropped*float64(valid+notValid):
			s.doubt = fmt.Sprintf("%d of %d trials of the last session are not valid", notValid, valid+notValid)
		}
		if earlier.trials >= last.trials { // base has had its chance
			head = tally{head.faulty + last.faulty, head.trials + last.trials}
			base = tally{base.faulty + earlier.faulty, base.trials + earlier.trials}
		}
	}
	r.blamed = head.faulty >= verdict.BlamedFaults &&
		(base.faulty == 0 || stat.FisherExact(head.faulty, head.trials, base.faulty, base.trials) <= r.Level)
}
