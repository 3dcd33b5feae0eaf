package cputime

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// Report sums the CPU profiles of one or more benchmark runs into a table, with one column per
// process and one row per Group, such as "crypto" or "scheduling".
//
// The zero value is an empty report. The caller passes each profile to Add, sets Runs and RunBytes,
// and then calls one of the Write methods.
type Report struct {
	Processes []*Process // in the order in which they were added
	Runs      int        // number of runs
	// RunBytes is the total payload published during the measured part of all runs. If it is
	// positive, the report shows CPU seconds per GB.
	RunBytes int64
}

// Process is one column of the table: the CPU time of all processes with this name, summed over all runs.
type Process struct {
	Name    string
	Total   Spent
	ByGroup map[Group]*Spent // has an entry for every group
}

func newProcess(name string) *Process {
	p := &Process{Name: name, ByGroup: map[Group]*Spent{}}
	for _, g := range Groups {
		p.ByGroup[g] = &Spent{}
	}
	return p
}

func (p *Process) add(g Group, s Spent) {
	p.Total.add(s)
	p.ByGroup[g].add(s)
}

// Add reads a CPU profile and adds it to the column of the named process.
// It fails if the input is not a CPU profile.
func (r *Report) Add(process string, in io.Reader) error {
	stacks, err := readProfile(in)
	if err != nil {
		return err
	}
	column := r.column(process)
	for _, s := range stacks {
		column.add(GroupOf(s.stack), s.Spent)
	}
	return nil
}

// column returns the process with this name, which it adds to the report if necessary.
func (r *Report) column(name string) *Process {
	for _, p := range r.Processes {
		if p.Name == name {
			return p
		}
	}
	p := newProcess(name)
	r.Processes = append(r.Processes, p)
	return p
}

// sum returns the sum of all processes, as a process with the name "all".
func (r *Report) sum() *Process {
	all := newProcess("all")
	for _, p := range r.Processes {
		for g, s := range p.ByGroup {
			all.add(g, *s)
		}
	}
	return all
}

// columns returns the processes, and their sum if there are several.
func (r *Report) columns() []*Process {
	if len(r.Processes) < 2 {
		return r.Processes
	}
	return append(slices.Clone(r.Processes), r.sum())
}

// caption describes the data behind the table.
func (r *Report) caption() string {
	all := r.sum().Total
	runs := "profiles of 1 run"
	if r.Runs != 1 {
		runs = fmt.Sprintf("profiles of %d runs", r.Runs)
	}
	text := fmt.Sprintf("CPU time by purpose, %s: %.2f s in n=%d samples", runs, all.CPU.Seconds(), all.Samples)
	if r.knowsBytes() {
		text += fmt.Sprintf(", divided by the %.3f GB published", r.publishedGB())
	}
	return text
}

// rows returns the table: the heading, one line per group, then the sums.
func (r *Report) rows() [][]string {
	columns := r.columns()
	row := func(label string, cellOf func(*Process) string) []string {
		texts := []string{label}
		for _, p := range columns {
			texts = append(texts, cellOf(p))
		}
		return texts
	}

	heading := row("group", func(p *Process) string { return p.Name })
	rows := [][]string{heading}
	for _, g := range Groups {
		groupRow := row(string(g), func(p *Process) string { return r.cell(p, p.ByGroup[g].CPU) })
		rows = append(rows, groupRow)
	}
	total := row("total", func(p *Process) string { return r.cell(p, p.Total.CPU) })
	samples := row("samples", func(p *Process) string { return fmt.Sprintf("n=%d", p.Total.Samples) })
	return append(rows, total, samples)
}

// cell formats cpu, a part of p's CPU time, with its share of p's total: for example "1.20 s   35.0 %".
func (r *Report) cell(p *Process, cpu time.Duration) string {
	percent := 100 * share(cpu, p.Total.CPU)
	if r.knowsBytes() {
		return fmt.Sprintf("%.3f s/GB  %5.1f %%", r.perGB(cpu), percent)
	}
	return fmt.Sprintf("%.2f s  %5.1f %%", cpu.Seconds(), percent)
}

// knowsBytes reports whether CPU time can be given per published GB.
func (r *Report) knowsBytes() bool { return r.RunBytes > 0 }

// publishedGB returns RunBytes in GB (10^9 bytes).
func (r *Report) publishedGB() float64 { return float64(r.RunBytes) / 1e9 }

// perGB converts cpu to CPU seconds per published GB.
func (r *Report) perGB(cpu time.Duration) float64 { return cpu.Seconds() / r.publishedGB() }

// share returns part / whole, or 0 if whole is 0.
func share(part, whole time.Duration) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}
