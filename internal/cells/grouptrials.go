package cells

import (
	"maps"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Grouper sorts benchmark records into cells, one record at a time. A record is the result of one
// run, called a trial. A cell collects the trials that measured the same workload on the same
// build, host and configuration.
//
// Call Add for each record, then Cells. A Grouper is not safe for concurrent use.
type Grouper struct {
	// KeepHistograms retains the latency histogram of every valid record, which Cell.EndToEnd needs.
	// A histogram takes 1 to 3 KiB. Set this field before the first call to Add.
	KeepHistograms bool

	groups   map[string]*group   // by groupKey
	order    []*group            // in order of first appearance
	seenRuns map[string]struct{} // by run ID

	// Caches that let many trials share one copy of a value, to save memory.
	texts     map[string]string            // see intern
	configs   map[uint64]map[string]string // by digest
	hostNames map[string]string            // by fingerprint
}

// group is a cell under construction.
type group struct {
	cell       Cell
	sizes      sizes // sizes of the first trial
	mixedSizes bool  // whether any later trial has different sizes
}

// sizes holds the limits on the length of a run. Trials of different sizes share a cell, and the
// cell is flagged with CaveatSizes.
type sizes struct {
	total, duration, warmup int64 // -1 if not set
	deliveries              int64 // 0 if not set
}

// NewGrouper returns an empty Grouper.
func NewGrouper() *Grouper {
	return &Grouper{
		groups:    map[string]*group{},
		seenRuns:  map[string]struct{}{},
		texts:     map[string]string{},
		configs:   map[uint64]map[string]string{},
		hostNames: map[string]string{},
	}
}

// Group sorts the records into cells in a single call.
func Group(records []*runrecord.Record) []Cell {
	g := NewGrouper()
	for _, r := range records {
		g.Add(r)
	}
	return g.Cells()
}

// Add adds a record to its cell and returns the cell's ID. If the run was added before, Add ignores
// the record and returns "", so that overlapping input files do not count a trial twice.
func (g *Grouper) Add(r *runrecord.Record) (id string) {
	if r.RunID != "" {
		if _, duplicate := g.seenRuns[r.RunID]; duplicate {
			return ""
		}
		g.seenRuns[r.RunID] = struct{}{}
	}
	target := g.groupFor(r)
	if sizesOf(&r.Case) != target.sizes {
		target.mixedSizes = true
	}
	trial := g.newTrial(r)
	if trial.Outcome == Invalid || trial.Outcome == Failed {
		for _, reason := range failureReasons(r) {
			target.cell.Reasons[g.intern(reason)]++
		}
	}
	target.cell.Trials = append(target.cell.Trials, trial)
	return target.cell.ID
}

// Cells returns the cells with their statistics, in order of first appearance. The result is a
// snapshot: later calls to Add do not change it.
func (g *Grouper) Cells() []Cell {
	cells := make([]Cell, 0, len(g.order))
	for _, group := range g.order {
		c := group.cell
		c.Trials = slices.Clone(c.Trials)
		c.Reasons = maps.Clone(c.Reasons)
		c.histogramsKept = g.KeepHistograms
		c.summarise(group.mixedSizes)
		cells = append(cells, c)
	}
	return cells
}

// groupFor returns the group that r belongs to, and creates it if r is its first record.
func (g *Grouper) groupFor(r *runrecord.Record) *group {
	digest := configDigest(&r.Config)
	key := groupKey(r, digest)
	if known, ok := g.groups[key]; ok {
		return known
	}
	created := &group{
		cell:  g.newCell(r, key, g.sharedConfig(&r.Config, digest)),
		sizes: sizesOf(&r.Case),
	}
	g.groups[key] = created
	g.order = append(g.order, created)
	return created
}

// newCell returns a cell without trials. It takes the properties that all trials share from r, the
// cell's first record.
func (g *Grouper) newCell(r *runrecord.Record, key string, config map[string]string) Cell {
	return Cell{
		ID: cellID(key),

		Key:        r.Case.Key,
		Kind:       r.Kind,
		Case:       r.Case,
		Config:     config,
		Lossless:   r.Lossless,
		Promise:    r.Promise.String(),
		MainIsRate: r.Case.MeasuresRate(),

		Arm:       optional.OrZero(r.Arm),
		Build:     r.Build,
		Host:      r.Host.Fingerprint,
		HostName:  g.hostName(&r.Host),
		Env:       maps.Clone(r.Env),
		Perturbed: slices.Clone(r.Perturbed),

		Reasons: map[string]int{},
	}
}

func sizesOf(c *runrecord.Case) sizes {
	return sizes{
		total:      optional.Or(c.Total, -1),
		duration:   optional.Or(c.DurationNs, -1),
		warmup:     optional.Or(c.Warmup, -1),
		deliveries: c.MaxDeliveries,
	}
}

// sharedConfig returns the settings of c as one map. Configurations with the same digest get the
// same map.
func (g *Grouper) sharedConfig(c *runrecord.Config, digest uint64) map[string]string {
	config, known := g.configs[digest]
	if !known {
		config = flattenConfig(c)
		g.configs[digest] = config
	}
	return config
}

func (g *Grouper) hostName(host *runrecord.Host) string {
	name, known := g.hostNames[host.Fingerprint]
	if !known {
		name = host.String()
		g.hostNames[host.Fingerprint] = name
	}
	return name
}

// intern returns the canonical copy of text. A trial that referred to the record's own copy would
// keep the whole record in memory.
func (g *Grouper) intern(text string) string {
	if known, ok := g.texts[text]; ok {
		return known
	}
	g.texts[text] = text
	return text
}
