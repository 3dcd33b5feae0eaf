package explain

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Switches compares the context switches per delivery of one process. A Change has an N of 0 if a side lacks the count.
type Switches struct {
	Process     string `json:"process"`
	All         Change `json:"all"`
	Voluntary   Change `json:"voluntary"`
	Involuntary Change `json:"involuntary"`
}

const switchesLabel = "switches"

// switches returns the context switches of each process or only the server, or nil if none are known.
func (t *Trials) switches(onlyServer bool) (all []Switches) {
	for _, r := range slices.Concat(t.Base, t.Head) {
		for _, p := range r.Processes {
			leftOut := p.Name == runrecord.LinkProcess || onlyServer && p.Name != serverProcess
			if leftOut || slices.ContainsFunc(all, func(s Switches) bool { return s.Process == p.Name }) {
				continue
			}
			of := func(name string, count func(*runrecord.Process) *int64) Change {
				q := quantity{name: name, at: p.Name, unit: "a delivery"}
				return compare(q, t.values(runrecord.PerDelivery(p.Name, count)))
			}
			all = append(all, Switches{
				Process:     p.Name,
				All:         of("context switches", (*runrecord.Process).Switches),
				Voluntary:   of("voluntary", func(p *runrecord.Process) *int64 { return p.VoluntarySwitches }),
				Involuntary: of("involuntary", func(p *runrecord.Process) *int64 { return p.InvoluntarySwitches }),
			})
		}
	}
	if !slices.ContainsFunc(all, func(s Switches) bool { return s.All.N > 0 }) {
		return nil
	}
	return all
}

// tellingSwitches leaves out those of two sessions that have been tested. Where they differ, they are among the changes.
func (c *Case) tellingSwitches() []Switches {
	if slices.ContainsFunc(c.Switches, func(s Switches) bool { return s.All.apart && s.All.Enough }) {
		return nil
	}
	return c.Switches
}

func (s *Switches) sentence() string {
	if s.All.N == 0 {
		return s.Process + ": unknown on at least one side"
	}
	return fmt.Sprintf("%s: %s, %s of them involuntary; n=%d", s.Process, s.All.relativeChange(),
		strings.TrimSuffix(s.Involuntary.medians(), " a delivery"), s.All.N)
}

// switchSentences gives the context switches of a run that stands on both sides of c.
func (c *Case) switchSentences() []string {
	var lines []string
	for _, s := range c.Switches {
		text := "unknown"
		if s.All.N > 0 {
			text = fmt.Sprintf("%s voluntary and %s involuntary a delivery",
				phrase.Digits(s.Voluntary.Head), phrase.Digits(s.Involuntary.Head))
		}
		lines = append(lines, s.Process+": "+text)
	}
	if lines == nil {
		lines = []string{"unknown"}
	}
	return lines
}
