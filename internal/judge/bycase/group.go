package bycase

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/proviso"
	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Grouper sorts benchmark records into cases, one record at a time.
//
// Call Add for each record, then Cases. A Grouper is not safe for concurrent use.
type Grouper struct {
	// KeepHistograms retains the latency histogram of every valid record, which MeasuredCase.EndToEnd needs.
	// A histogram takes 1 to 3 KiB. Set this field before the first call to Add.
	KeepHistograms bool
	// Percentiles are taken from each record, even if they are none of runrecord.Metrics. Set it before the first call to Add.
	Percentiles []runrecord.Metric

	groups   map[string][]*group // by groupKey; several if the CPU's model, or the versions or the names of the server differ
	order    []*group            // in order of first appearance
	seenRuns map[string]struct{} // by run ID

	// Caches that let many trials share one copy of a value, to save memory.
	texts     map[string]string            // see intern
	configs   map[uint64]map[string]string // by digest
	hostNames map[runrecord.HostID]string
}

// group is a case under construction.
type group struct {
	measured   MeasuredCase
	sizes      sizes // sizes of the first trial
	mixedSizes bool  // whether any later trial has different sizes

	// A noisy trial may yet be superseded. The provisos of the others are added up at once, which saves memory.
	ofNoisy []trialProvisos
}

type trialProvisos struct {
	index    int // in MeasuredCase.Trials
	provisos proviso.Set
}

// sizes holds the limits on the length of a run. Trials of different sizes share a case, and the
// case is flagged with CaveatSizes.
type sizes struct {
	total, duration int64  // -1 if not set
	warmup          string // "" if not set
	deliveries      int64  // 0 if not set
}

// NewGrouper returns an empty Grouper.
func NewGrouper() *Grouper {
	return &Grouper{
		groups:    map[string][]*group{},
		seenRuns:  map[string]struct{}{},
		texts:     map[string]string{},
		configs:   map[uint64]map[string]string{},
		hostNames: map[runrecord.HostID]string{},
	}
}

// Group sorts the records into cases in a single call.
func Group(records []*runrecord.Record) []MeasuredCase {
	g := NewGrouper()
	for _, r := range records {
		g.Add(r)
	}
	return g.Cases()
}

// Add adds a record to its case and returns the case's ID. If the run was added before, Add ignores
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
	target.measured.Measuring.Add(r)
	trial := g.newTrial(r)
	if trial.Outcome == runrecord.Invalid || trial.Outcome == runrecord.Failed {
		for _, reason := range r.ReasonKinds() {
			target.measured.Reasons[g.intern(reason)]++
		}
	}
	if provisos := proviso.Of(r); trial.Noisy() {
		target.ofNoisy = append(target.ofNoisy, trialProvisos{len(target.measured.Trials), provisos})
	} else {
		target.measured.Provisos = target.measured.Provisos.Plus(provisos)
	}
	target.measured.Trials = append(target.measured.Trials, trial)
	return target.measured.ID
}

// Cases returns the cases with their statistics, in order of first appearance. The result is a
// snapshot: later calls to Add do not change it.
func (g *Grouper) Cases() []MeasuredCase {
	cases := make([]MeasuredCase, 0, len(g.order))
	for _, group := range g.order {
		c := group.measured
		c.Trials = slices.Clone(c.Trials)
		c.Reasons = maps.Clone(c.Reasons)
		c.histogramsKept, c.Percentiles = g.KeepHistograms, g.Percentiles
		c.summarise()
		for _, noisy := range group.ofNoisy {
			if c.Trials[noisy.index].Used() {
				c.Provisos = c.Provisos.Plus(noisy.provisos)
			}
		}
		cases = append(cases, c)
	}
	effects := NewSpeedEffects(cases)
	for i, group := range g.order {
		c := &cases[i]
		c.markSlowTrials(c.allowForMachine(effects))
		c.setMarks(group.mixedSizes)
	}
	markSlowPairs(cases)
	return cases
}

// groupFor returns the group that r belongs to, and creates it if r is its first record.
func (g *Grouper) groupFor(r *runrecord.Record) *group {
	digest := configDigest(&r.Config)
	key := groupKey(r, digest)
	// The versions and the CPU's model are not part of the key, because a trial that did not learn them must stay with the others.
	versions, host := optional.OrZero(r.Versions), r.HostID()
	for _, known := range g.groups[key] {
		if len(known.measured.Versions.ChangesTo(versions)) == 0 && known.measured.ServerName == r.ServerName && known.measured.Host.Same(host) {
			known.measured.Versions = known.measured.Versions.Or(versions)
			known.measured.Host.CPUModel = cmp.Or(known.measured.Host.CPUModel, host.CPUModel)
			return known
		}
	}
	created := &group{
		measured: g.newCase(r, key, g.sharedConfig(&r.Config, digest)),
		sizes:    sizesOf(&r.Case),
	}
	if slices.ContainsFunc(g.groups[key], func(known *group) bool { return known.measured.ID == created.measured.ID }) {
		created.measured.ID = caseID(created.measured.ID + r.ServerName + host.CPUModel) // only then, so that the case of one session keeps its ID
	}
	g.groups[key] = append(g.groups[key], created)
	g.order = append(g.order, created)
	return created
}

// newCase returns a case without trials. It takes the properties that all trials share from r, the
// case's first record.
func (g *Grouper) newCase(r *runrecord.Record, key string, config map[string]string) MeasuredCase {
	versions := optional.OrZero(r.Versions)
	return MeasuredCase{
		ID: caseID(key + optional.OrZero(versions.Server) + optional.OrZero(versions.Client)),

		Key:        r.Case.Key,
		Kind:       r.Kind,
		Case:       r.Case,
		Config:     config,
		Reported:   reportedIn(&r.Config),
		Lossless:   r.Lossless,
		Promise:    r.Promise,
		MainIsRate: r.Case.MeasuresRate(),

		Arm:        optional.OrZero(r.Arm),
		Build:      r.Build,
		ServerName: r.ServerName,
		Versions:   versions,
		Host:       r.HostID(),
		HostName:   g.hostName(&r.Host),
		Env:        maps.Clone(r.Env),
		Perturbed:  slices.Clone(r.Perturbed),
		reach:      unvaried.ReachOf(r),

		Reasons: map[string]int{},
	}
}

func reportedIn(c *runrecord.Config) (settings []string) {
	for _, name := range slices.Sorted(maps.Keys(c.System)) {
		if s := c.System[name]; s.Reported() {
			settings = append(settings, name+"="+ValueText(s.Value))
		}
	}
	return settings
}

func sizesOf(c *runrecord.Case) sizes {
	return sizes{
		total:      optional.Or(c.Total, -1),
		duration:   optional.Or(c.DurationNs, -1),
		warmup:     c.WarmupText(),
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
	id := host.ID()
	name, known := g.hostNames[id]
	if !known {
		name = host.String()
		g.hostNames[id] = name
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

// groupKey returns a key that is equal for two benchmark records if and only if they measured
// the same workload on the same build, host and configuration.
//
// MeasuredCase.ID is a hash of the key, so any change to the fields or their order changes the IDs.
func groupKey(r *runrecord.Record, settingsDigest uint64) string {
	var key keyBuilder
	key.add(r.Kind, optional.OrZero(r.Arm), r.Case.Key)
	// Unlike the limits on the length of a run, the send window configures the broker, so a
	// different window makes a different case.
	key.add(strconv.FormatInt(r.Case.SendWindow, 10))
	key.add(r.Host.Fingerprint, string(r.Lossless))
	key.addBuild(&r.Build)
	key.add(strconv.FormatUint(settingsDigest, 16))
	if r.BenchBuild != nil { // the trial was driven by a different binary from the one measured
		key.add("bench", optional.OrZero(r.Bench))
		key.add(optional.OrZero(r.BenchBuild.BinarySHA256))
		key.add(optional.OrZero(r.BenchBuild.TreeDigest))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Env)) {
		key.add(name, r.Env[name])
	}
	key.add("perturbed")
	key.add(slices.Sorted(slices.Values(r.Perturbed))...)
	return key.String()
}

// caseID shortens a groupKey to 12 hexadecimal digits.
func caseID(key string) string {
	hash := sha256.Sum256([]byte(key))
	return hex.EncodeToString(hash[:6])
}

// keyBuilder joins fields into a key. It ends each field with a zero byte, so that the fields
// "ab", "c" and the fields "a", "bc" give different keys.
type keyBuilder struct{ strings.Builder }

func (k *keyBuilder) add(fields ...string) {
	for _, field := range fields {
		k.WriteString(field)
		k.WriteByte(0)
	}
}

func (k *keyBuilder) addBuild(b *runrecord.Build) {
	k.add(
		optional.OrZero(b.Commit),
		optional.OrZero(b.TreeDigest),
		optional.OrZero(b.BinarySHA256),
		optional.OrZero(b.QuicGo),
		b.Go,
		strconv.FormatBool(optional.OrZero(b.Dirty)),
		strconv.FormatBool(b.Race),
		strconv.FormatBool(b.Optimized),
		strconv.FormatBool(b.Coverage),
	)
}

// configDigest returns a hash of all settings in c. It adds up one hash per setting, so it does not
// depend on map order. Sorting the keys instead took half of the time per record.
func configDigest(c *runrecord.Config) uint64 {
	var digest uint64
	for _, component := range componentsOf(c) {
		for name, setting := range component.settings {
			h := fnv.New64a()
			h.Write([]byte(component.prefix + name + "="))
			h.Write([]byte(ValueText(setting.Value)))
			digest += h.Sum64()
		}
	}
	return digest
}

// flattenConfig returns all settings in c as text, under keys such as "broker.NAME".
func flattenConfig(c *runrecord.Config) map[string]string {
	config := map[string]string{}
	for _, component := range componentsOf(c) {
		for name, setting := range component.settings {
			config[component.prefix+name] = ValueText(setting.Value)
		}
	}
	return config
}

type componentSettings struct {
	prefix   string
	settings map[string]runrecord.Setting
}

func componentsOf(c *runrecord.Config) [3]componentSettings {
	return [3]componentSettings{
		{prefix: "broker.", settings: c.Broker},
		{prefix: "client.", settings: c.Client},
		{prefix: "transport.", settings: c.Transport},
	}
}

// ValueText formats the value of a setting, or returns "?" if it has no JSON form. The result is
// the same whether the value was set by a program or decoded from JSON, which turns all numbers
// into floats.
func ValueText(v any) string {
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
