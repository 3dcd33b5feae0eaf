package explain

import (
	"slices"

	"felix/internal/record/runrecord"
)

// Switches compares the context switches per delivery of one process. A Change has an N of 0 if a side lacks the count.
type Switches struct {
	Process     string `json:"process"`
	All         Change `json:"all"`
	Voluntary   Change `json:"voluntary"`
	Involuntary Change `json:"involuntary"`
}

// switches returns the context switches of each process or only the server, or nil if none are known.
func (t *Trials) switches(onlyServer bool) (all []Switches) {
	for _, r := range slices.Concat(t.Base, t.Head) {
		for _, p := range r.Processes {
			leftOut := p.Name == runrecord.LinkProcess || onlyServer && p.Name != ServerProcess
			if leftOut || slices.ContainsFunc(all, func(s Switches) bool { return s.Process == p.Name }) {
				continue
			}
			of := func(name string, count func(*runrecord.Process) *int64) Change {
				q := quantity{name: name, at: p.Name, unit: "a delivery"}
				return changeOf(q, t.values(runrecord.PerDelivery(p.Name, count)))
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
