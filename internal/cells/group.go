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

// Grouper sorts benchmark records into cells, one record at a time. A record is the result of one trial (one run). A cell
// collects the trials that measured the same case (workload) on the same build, host and configuration.
//
// Call Add for each record, then Cells. A Grouper is not safe for concurrent use.
type Grouper struct {
	// KeepHistograms retains the latency histogram of every valid record, which Cell.EndToEnd needs. A histogram takes 1 to
	// 3 KiB. Set this field before the first call to Add.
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

// sizes holds the limits on the length of a run, which are not part of the case's key. Trials of different sizes share a
// cell, and the cell is flagged with CaveatSizes. The send window is not a size: it configures the broker, so a different
// window makes a different cell.
type sizes struct {
	total, duration, warmup, deliveries int64 // -1 if not set
}

// NewGrouper returns an empty Grouper.
func NewGrouper() *Grouper {
	return &Grouper{
		groups: map[string]*group{}, seenRuns: map[string]struct{}{},
		texts: map[string]string{}, configs: map[uint64]map[string]string{}, hostNames: map[string]string{},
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

// Add adds a record to its cell and returns the cell's ID. If the run was added before, Add ignores the record and returns
// "", so that overlapping input files do not count a trial twice.
func (g *Grouper) Add(r *runrecord.Record) (id string) {
	if r.RunID != "" {
		if _, duplicate := g.seenRuns[r.RunID]; duplicate {
			return ""
		}
		g.seenRuns[r.RunID] = struct{}{}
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
		for _, reason := range failureReasons(r) {
			target.cell.Reasons[g.intern(reason)]++
		}
	}
	target.cell.Trials = append(target.cell.Trials, t)
	return target.cell.ID
}

// Cells returns the cells with their statistics, in order of first appearance. The result is a snapshot: later calls to Add
// do not change it.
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

// newCell returns a cell without trials. It takes the properties that all trials share from r, the cell's first record.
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

// groupKey returns a key that is equal for two records if and only if they belong to the same cell.
func groupKey(r *runrecord.Record, configDigest uint64) string {
	var b strings.Builder
	add := func(texts ...string) {
		for _, text := range texts {
			b.WriteString(text)
			b.WriteByte(0)
		}
	}
	build := &r.Build
	add(r.Kind, optional.OrZero(r.Arm), r.Case.Key, strconv.FormatInt(r.Case.SendWindow, 10))
	add(r.Host.Fingerprint, string(r.Lossless))
	add(optional.OrZero(build.Commit), optional.OrZero(build.TreeDigest), optional.OrZero(build.BinarySHA256))
	add(optional.OrZero(build.QuicGo), build.Go)
	add(strconv.FormatBool(optional.OrZero(build.Dirty)), strconv.FormatBool(build.Race))
	add(strconv.FormatBool(build.Optimized), strconv.FormatBool(build.Coverage))
	add(strconv.FormatUint(configDigest, 16))
	if r.BenchBuild != nil { // the trial was driven by a different binary from the one measured
		add("bench", optional.OrZero(r.Bench))
		add(optional.OrZero(r.BenchBuild.BinarySHA256), optional.OrZero(r.BenchBuild.TreeDigest))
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
	// The digest is a sum of hashes, so it does not depend on map order. Sorting the keys took half of the time per record.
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

// valueText formats the value of a setting. The result is the same whether the value was set by a program or decoded from
// JSON, which turns all numbers into floats.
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

// newTrial extracts the parts of a record that the analysis needs.
func (g *Grouper) newTrial(r *runrecord.Record) Trial {
	t := Trial{
		RunID: r.RunID, Session: g.intern(optional.OrZero(r.SessionID)), Number: optional.Or(r.Trial, -1), Outcome: outcome(r),
		SizeGrade: workload.Grade(g.intern(r.SizeGrade)), Uncalibrated: r.Uncalibrated, SlowLink: r.LinkWasSlow(),
		Values: r.Values(), DroppedShare: droppedShare(&r.Counts), BrokerBytes: math.NaN(),
		DeliveredShare: optional.OrNaN(r.Rates.DeliveredGoodputShare), Lost: r.Counts.Lost,
	}
	t.Valid = t.Outcome == Valid
	// An interrupted trial must not make the losses of the whole cell unknown.
	t.LostUnknown = r.Counts.ExpectedUnknown && !r.Interrupted
	// A trial that failed before it published had nothing to lose.
	t.CouldLose = r.Error == nil || r.Counts.Published > 0 || r.Counts.ExpectedUnknown
	// Without an explicit pair, trials with the same number ran close together: a session runs trial 1 of every case, then
	// trial 2, and so on.
	t.Pair = optional.Or(r.Pair, t.Number)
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

// droppedShare returns the fraction of the expected deliveries that was dropped at each of DropPlaces. An entry is NaN if
// the record lacks the count or no deliveries were expected.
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

// failureReasons returns the distinct reasons why a record is not valid. It strips the details, so that the same reason can
// be counted across trials.
func failureReasons(r *runrecord.Record) []string {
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

// kindOfReason returns the first line of a reason, up to the first colon if there is one. For example, "undersized: 12.0 MB
// published" becomes "undersized".
func kindOfReason(reason string) string {
	reason, _, _ = strings.Cut(reason, "\n")
	if kind, _, ok := strings.Cut(reason, ":"); ok && kind != "" {
		return kind
	}
	return reason
}

// intern returns the canonical copy of text. A trial that referred to the record's own copy would keep the whole record in
// memory.
func (g *Grouper) intern(text string) string {
	if known, ok := g.texts[text]; ok {
		return known
	}
	g.texts[text] = text
	return text
}
