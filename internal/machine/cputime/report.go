package cputime

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// Report sums the CPU profiles of one or more benchmark runs into a table, with one column per
// process and one row per Group, such as "crypto" or "scheduling". It also sums their heap profiles.
//
// The zero value is an empty report. The caller passes each profile to Add, sets Runs and RunBytes,
// and then calls WriteJSON or hands it to table.OfCPU.
type Report struct {
	Processes []*Process // in the order in which they were added
	Heaps     []*Heap    // likewise
	Runs      int        // number of runs
	// RunBytes is the payload published during the measured part of the runs, by arm. Unless it is
	// empty, the report shows CPU seconds per GB.
	RunBytes map[string]int64
}

// Source says whose profile it is. Only the profiles of the same Source are added up.
type Source struct {
	Name string `json:"process"`
	Arm  string `json:"arm,omitempty"` // the side of a comparison, or ""
}

// Label returns the name with the arm, as in "broker in base".
func (s Source) Label() string { return strings.TrimSuffix(s.Name+" in "+s.Arm, " in ") }

// Process is one column of the table: the CPU time of all processes with this name, summed over all runs.
type Process struct {
	Source
	Total   Spent
	ByGroup map[Group]*Spent // has an entry for every group

	costs Costs
}

func newProcess(of Source) *Process {
	p := &Process{Source: of, ByGroup: map[Group]*Spent{}, costs: Costs{}}
	for _, g := range append([]Group{Server}, Groups...) {
		p.ByGroup[g] = &Spent{}
	}
	return p
}

func (p *Process) add(g Group, s Spent) {
	p.Total.add(s)
	p.ByGroup[g].add(s)
}

// Add reads a CPU or heap profile, and adds it to those of its source. It fails for any other input.
func (r *Report) Add(of Source, in io.Reader) (isCPU bool, err error) {
	p, err := profile.Parse(in)
	if err != nil {
		return false, err
	}
	if isHeap(p) {
		r.addHeap(of, p)
		return false, nil
	}
	stacks, err := stackTimes(p)
	if err != nil {
		return false, errors.New("neither a CPU profile nor a heap profile")
	}
	column := r.column(of)
	for _, s := range stacks {
		column.add(s.group, s.Spent)
		column.costs.addStack(s)
	}
	return true, nil
}

func (r *Report) addHeap(of Source, p *profile.Profile) {
	i := slices.IndexFunc(r.Heaps, func(h *Heap) bool { return h.Source == of })
	if i < 0 {
		i, r.Heaps = len(r.Heaps), append(r.Heaps, &Heap{Source: of, Allocations: newAllocations()})
	}
	r.Heaps[i].Profiles++
	r.Heaps[i].add(p)
}

// column returns the process of a source, which it adds to the report if necessary.
func (r *Report) column(of Source) *Process {
	for _, p := range r.Processes {
		if p.Source == of {
			return p
		}
	}
	p := newProcess(of)
	r.Processes = append(r.Processes, p)
	return p
}

// Sum returns the sum of all processes, as a process with the name "all".
func (r *Report) Sum() *Process {
	all := newProcess(Source{Name: "all"})
	for _, p := range r.Processes {
		for g, s := range p.ByGroup {
			all.add(g, *s)
		}
	}
	return all
}

// Columns returns the processes, and their sum if there are several. The arms of a comparison have no sum.
func (r *Report) Columns() []*Process {
	if len(r.Processes) < 2 || slices.ContainsFunc(r.Processes, func(p *Process) bool { return p.Arm != "" }) {
		return r.Processes
	}
	return append(slices.Clone(r.Processes), r.Sum())
}

// Groups returns the groups of the rows. Only a report on another project's server has a row for its code.
func (r *Report) Groups() []Group {
	if r.Sum().ByGroup[Server].Samples == 0 {
		return Groups
	}
	return slices.Insert(slices.Clone(Groups), slices.Index(Groups, Copies), Server)
}

// Published returns the sum of RunBytes.
func (r *Report) Published() (bytes int64) {
	for _, n := range r.RunBytes {
		bytes += n
	}
	return bytes
}

// PerGB returns a part of p's CPU seconds per GB (10^9 bytes) that its arm has published, or nil if that is unknown.
func (r *Report) PerGB(p *Process, part Spent) *float64 {
	if r.RunBytes[p.Arm] <= 0 {
		return nil
	}
	return new(part.CPU.Seconds() / (float64(r.RunBytes[p.Arm]) / 1e9))
}

// Share returns the fraction of the process's CPU time that part is, or 0 if it has none.
func (p *Process) Share(part Spent) float64 {
	if p.Total.CPU == 0 {
		return 0
	}
	return float64(part.CPU) / float64(p.Total.CPU)
}

// Schema identifies the format and version of the document that WriteJSON writes.
const Schema = "felix.cpu/1"

// Figure is the CPU time that one process spent on one group. It is one row of the CSV output and
// one element of "cells" in the JSON output.
type Figure struct {
	Source
	Group    Group    `json:"group"`
	Samples  int64    `json:"samples"`
	CPUNs    int64    `json:"cpu_ns"`
	Share    float64  `json:"share"`        // fraction of the process's total CPU time
	SecPerGB *float64 `json:"cpu_s_per_gb"` // null if the published bytes are unknown
}

// Figures returns one figure per process and group. With several processes, their sum follows
// as the process "all".
func (r *Report) Figures() []Figure {
	var out []Figure
	for _, p := range r.Columns() {
		for _, g := range r.Groups() {
			s := p.ByGroup[g]
			out = append(out, Figure{
				Source:   p.Source,
				Group:    g,
				Samples:  s.Samples,
				CPUNs:    int64(s.CPU),
				Share:    p.Share(*s),
				SecPerGB: r.PerGB(p, *s),
			})
		}
	}
	return out
}

// TopSites returns the top sites of each heap.
func (r *Report) TopSites() (all []TopSite) {
	for _, h := range r.Heaps {
		all = append(all, h.Top(ReportedFunctions)...)
	}
	return all
}

// jsonReport is the document that WriteJSON writes.
type jsonReport struct {
	Schema    string        `json:"schema"`
	Runs      int           `json:"runs"`
	RunBytes  *int64        `json:"run_bytes"` // null if unknown
	Cases     []Figure      `json:"cells"`
	Functions []TopFunction `json:"functions"`
	Sites     []TopSite     `json:"allocations,omitempty"`
}

// WriteJSON writes the report as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	doc := jsonReport{Schema: Schema, Runs: r.Runs, Cases: r.Figures()}
	for _, p := range r.Processes {
		doc.Functions = append(doc.Functions, p.Top(ReportedFunctions)...)
	}
	doc.Sites = r.TopSites()
	if published := r.Published(); published > 0 {
		doc.RunBytes = &published
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(doc)
}
