package cputime

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// Report sums the CPU profiles of one or more benchmark runs into a table, with one column per process and one row per
// Group (a purpose such as "crypto" or "scheduling").
type Report struct {
	Processes []*Process // in the order in which they were added
	Runs      int        // number of runs
	// RunBytes is the total payload published during the measured part of all runs. If it is positive, the report shows
	// CPU seconds per GB.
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

// Add reads a CPU profile and adds it to the column of the named process. It fails if the input is not a CPU profile.
func (r *Report) Add(process string, in io.Reader) error {
	stacks, err := readProfile(in)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(r.Processes, func(p *Process) bool { return p.Name == process })
	if i < 0 {
		i = len(r.Processes)
		r.Processes = append(r.Processes, newProcess(process))
	}
	for _, s := range stacks {
		r.Processes[i].add(GroupOf(s.stack), s.Spent)
	}
	return nil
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
	if r.RunBytes > 0 {
		text += fmt.Sprintf(", divided by the %.3f GB published", r.publishedGB())
	}
	return text
}

// rows returns the table: the heading, one line per group, then the sums.
func (r *Report) rows() [][]string {
	columns := r.columns()
	head := []string{"group"}
	for _, p := range columns {
		head = append(head, p.Name)
	}
	rows := [][]string{head}
	for _, g := range Groups {
		row := []string{string(g)}
		for _, p := range columns {
			row = append(row, r.cell(p, p.ByGroup[g].CPU))
		}
		rows = append(rows, row)
	}
	total, samples := []string{"total"}, []string{"samples"}
	for _, p := range columns {
		total = append(total, r.cell(p, p.Total.CPU))
		samples = append(samples, fmt.Sprintf("n=%d", p.Total.Samples))
	}
	return append(rows, total, samples)
}

// cell formats cpu, a part of p's CPU time, with its share of p's total: for example "1.20 s   35.0 %".
func (r *Report) cell(p *Process, cpu time.Duration) string {
	percent := 100 * share(cpu, p.Total.CPU)
	if r.RunBytes > 0 {
		return fmt.Sprintf("%.3f s/GB  %5.1f %%", r.perGB(cpu), percent)
	}
	return fmt.Sprintf("%.2f s  %5.1f %%", cpu.Seconds(), percent)
}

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
