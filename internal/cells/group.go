package cells

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"hash/fnv"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Grouper sorts records into cells, one record at a time. It is not safe for concurrent use.
type Grouper struct {
	// KeepHistograms keeps the latency histogram of every valid record for Cell.EndToEnd. Each takes 1 to 3 KiB. Set it
	// before the first Add.
	KeepHistograms bool

	groups map[string]*group   // by groupKey
	order  []*group            // as they first appeared
	seen   map[string]struct{} // run ids

	// What many trials have in common is kept once.
	texts     map[string]string            // see intern
	configs   map[uint64]map[string]string // by digest
	hostNames map[string]string            // by fingerprint
}

// group is a cell to which records are still added.
type group struct {
	cell       Cell
	sizes      sizes // of its first trial
	mixedSizes bool  // whether another trial has other sizes
}

// sizes are the limits of a run that are not part of the case's key. Trials of different sizes share a cell, which then
// gets a caveat. The send window is not among them. It configures the broker, so another window makes another cell.
type sizes struct {
	total, duration, warmup, deliveries int64 // -1 if not set
}

func NewGrouper() *Grouper {
	return &Grouper{
		groups: map[string]*group{}, seen: map[string]struct{}{},
		texts: map[string]string{}, configs: map[uint64]map[string]string{}, hostNames: map[string]string{},
	}
}

// Group returns the cells of the records.
func Group(records []*runrecord.Record) []Cell {
	g := NewGrouper()
	for _, r := range records {
		g.Add(r)
	}
	return g.Cells()
}

// Add adds a record to its cell and returns the cell's ID. It ignores a run that was added before, and returns "".
// So overlapping files don't count a trial twice.
func (g *Grouper) Add(r *runrecord.Record) (id string) {
	if r.RunID != "" {
		if _, again := g.seen[r.RunID]; again {
			return ""
		}
		g.seen[r.RunID] = struct{}{}
	}
	config, configDigest := g.sharedConfig(&r.Config)
	key := groupKey(r, configDigest)
	target := g.groups[key]
	if target == nil {
		target = &group{cell: g.newCell(r, key, config), sizes: sizesOf(&r.Case)}
		g.groups[key] = target
		g.order = append(g.order, target)
	}
	if sizesOf(&r.Case) != target.sizes {
		target.mixedSizes = true
	}
	t := g.newTrial(r)
	if t.Outcome == Invalid || t.Outcome == Failed {
		for _, reason := range reasons(r) {
			target.cell.Reasons[g.intern(reason)]++
		}
	}
	target.cell.Trials = append(target.cell.Trials, t)
	return target.cell.ID
}

// Cells returns the cells with their figures, in the order in which they first appeared. More records may be added
// afterwards, which does not change the returned cells.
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

// newCell returns a cell without trials, with everything that its trials have in common. R is the first of them.
func (g *Grouper) newCell(r *runrecord.Record, groupKey string, config map[string]string) Cell {
	hostName, known := g.hostNames[r.Host.Fingerprint]
	if !known {
		hostName = r.Host.String()
		g.hostNames[r.Host.Fingerprint] = hostName
	}
	id := sha256.Sum256([]byte(groupKey))
	return Cell{
		ID: hex.EncodeToString(id[:6]), Key: r.Case.Key, Kind: r.Kind, Arm: optional.OrZero(r.Arm), Case: r.Case, Build: r.Build,
		Host: r.Host.Fingerprint, HostName: hostName,
		Env: maps.Clone(r.Env), Lossless: r.Lossless, Perturbed: slices.Clone(r.Perturbed), Config: config,
		Reasons: map[string]int{}, Throughput: r.Case.MeasuresRate(), Promise: r.Promise.String(),
	}
}

// groupKey joins everything that separates one cell from another.
func groupKey(r *runrecord.Record, configDigest uint64) string {
	var b strings.Builder
	add := func(texts ...string) {
		for _, text := range texts {
			b.WriteString(text)
			b.WriteByte(0)
		}
	}
	build := &r.Build
	add(r.Kind, optional.OrZero(r.Arm), r.Case.Key, strconv.FormatInt(r.Case.SendWindow, 10), r.Host.Fingerprint, string(r.Lossless),
		optional.OrZero(build.Commit), optional.OrZero(build.TreeDigest), optional.OrZero(build.BinarySHA256),
		optional.OrZero(build.QuicGo), build.Go,
		strconv.FormatBool(optional.OrZero(build.Dirty)), strconv.FormatBool(build.Race),
		strconv.FormatBool(build.Optimized), strconv.FormatBool(build.Coverage), strconv.FormatUint(configDigest, 16))
	if r.BenchBuild != nil { // another binary than the measured one drove the trial
		add("bench", optional.OrZero(r.Bench), optional.OrZero(r.BenchBuild.BinarySHA256), optional.OrZero(r.BenchBuild.TreeDigest))
	}
	for _, k := range slices.Sorted(maps.Keys(r.Env)) {
		add(k, r.Env[k])
	}
	add("perturbed")
	add(slices.Sorted(slices.Values(r.Perturbed))...)
	return b.String()
}

// sharedConfig returns the effective settings of a record and their digest. Records with equal settings get the same map.
func (g *Grouper) sharedConfig(c *runrecord.Config) (config map[string]string, digest uint64) {
	sections := []struct {
		prefix   string
		settings map[string]runrecord.Setting
	}{{"broker.", c.Broker}, {"client.", c.Client}, {"transport.", c.Transport}}
	// A sum of hashes is the same in every order of the keys. Sorting the keys took half of the time per record.
	for _, section := range sections {
		for name, s := range section.settings {
			h := fnv.New64a()
			h.Write([]byte(section.prefix + name + "="))
			h.Write([]byte(valueText(s.Value)))
			digest += h.Sum64()
		}
	}
	if known, ok := g.configs[digest]; ok {
		return known, digest
	}
	config = map[string]string{}
	for _, section := range sections {
		for name, s := range section.settings {
			config[section.prefix+name] = valueText(s.Value)
		}
	}
	g.configs[digest] = config
	return config, digest
}

// valueText prints a setting alike whether it comes from a program or from JSON, where numbers are floats.
func valueText(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case bool:
		return strconv.FormatBool(v)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	b, err := json.Marshal(v)
	if err != nil {
		return "?"
	}
	return string(b)
}

func sizesOf(c *runrecord.Case) sizes {
	return sizes{optional.Or(c.Total, -1), optional.Or(c.DurationNs, -1), optional.Or(c.Warmup, -1), c.MaxDeliveries}
}

// newTrial takes from a record what is kept of it.
func (g *Grouper) newTrial(r *runrecord.Record) Trial {
	t := Trial{
		RunID: r.RunID, Session: g.intern(optional.OrZero(r.SessionID)), Number: optional.Or(r.Trial, -1), Outcome: outcome(r),
		SizeGrade: workload.Grade(g.intern(r.SizeGrade)), Uncalibrated: r.Uncalibrated, SlowLink: r.LinkWasSlow(),
		Values: r.Values(), DroppedShare: droppedShare(&r.Counts), BrokerBytes: math.NaN(),
		DeliveredShare: optional.OrNaN(r.Rates.DeliveredGoodputShare), Lost: r.Counts.Lost,
	}
	t.Valid = t.Outcome == Valid
	// A trial that somebody stopped must not make the losses of the whole cell unknown.
	t.LostUnknown = r.Counts.ExpectedUnknown && !r.Interrupted
	// A trial that failed before it published had nothing to lose.
	t.CouldLose = r.Error == nil || r.Counts.Published > 0 || r.Counts.ExpectedUnknown
	t.Pair = optional.Or(r.Pair, t.Number) // a grid runs trial 1 of every case, then trial 2 and so on
	if r.Host.Noise != nil {
		t.Noise = g.intern(r.Host.Noise.Grade)
	}
	for _, p := range r.Processes {
		if p.Name == "broker" && p.MaxRSSBytes != nil {
			t.BrokerBytes = float64(*p.MaxRSSBytes)
		}
	}
	if g.KeepHistograms && t.Valid {
		t.histogram = histogramOf(r.Latency.EndToEnd)
	}
	return t
}

// droppedShare returns, for each of DropPlaces, the share of the expected deliveries that was dropped there. It is NaN if
// the record lacks the count, or if nothing was expected.
func droppedShare(c *runrecord.Counts) (share [4]float64) {
	for i, n := range []*int64{c.Dropped.Ingress, c.Dropped.Subscriber, c.Dropped.Writer, c.Dropped.Client} {
		share[i] = math.NaN()
		if n != nil && c.Expected > 0 {
			share[i] = float64(*n) / float64(c.Expected)
		}
	}
	return share
}

func outcome(r *runrecord.Record) Outcome {
	switch {
	case r.Interrupted:
		return Interrupted
	case r.Error != nil:
		return Failed
	case !r.Valid:
		return Invalid
	}
	return Valid
}

// reasons returns why a record is not valid, each reason once. It cuts off the details, so that equal reasons of several
// trials can be counted.
func reasons(r *runrecord.Record) []string {
	var kinds []string
	for _, reason := range r.Reasons {
		kinds = append(kinds, kindOfReason(reason))
	}
	if len(kinds) == 0 && r.Error != nil {
		kinds = append(kinds, kindOfReason(*r.Error))
	}
	if len(kinds) == 0 {
		kinds = append(kinds, "no reason given")
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// kindOfReason returns the part of a reason before its first colon, as "undersized" of "undersized: 12.0 MB published". It
// returns the first line if that has no colon.
func kindOfReason(reason string) string {
	reason, _, _ = strings.Cut(reason, "\n")
	if kind, _, ok := strings.Cut(reason, ":"); ok && kind != "" {
		return kind
	}
	return reason
}

// intern returns the one shared copy of a text. A trial that kept the record's own copy would keep the whole record in
// memory.
func (g *Grouper) intern(text string) string {
	if known, ok := g.texts[text]; ok {
		return known
	}
	g.texts[text] = text
	return text
}
