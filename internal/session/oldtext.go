package session

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"felix/internal/build"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// This file reads what a latencydemo of an older commit prints, which a comparison may run. It prints no JSON, only text for
// people.

// oldVersion matches the line that latencydemo --version prints.
var oldVersion = regexp.MustCompile(`^latencydemo  commit (\S+)( DIRTY)?  tree (\S+)  bench (\S+)  binary (\S+)  \((\S+); (\S+?)(, pgo)?, quic-go (\S+)\)$`)

// oldIdentity returns the build that the line names. Unknown fields stay nil. If the text is no such line, Source is
// build.SourceNone.
func oldIdentity(text string) runrecord.Build {
	b := runrecord.Build{Source: string(build.SourceNone), Optimized: true}
	m := oldVersion.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return b
	}
	known := func(s string) *string {
		if s == "unknown" {
			return nil
		}
		return &s
	}
	commit, dirty, tree, bench := m[1], m[2] != "", m[3], m[4] // m[5] is the digest of the binary, which the caller computes
	source, goVersion, pgo, quicGo := m[6], m[7], m[8] != "", m[9]
	b.Commit, b.TreeDigest, b.BenchDigest, b.QuicGo = known(commit), known(tree), known(bench), known(quicGo)
	if b.Commit != nil {
		b.Dirty = &dirty
	}
	b.Source, b.Go, b.PGO = source, goVersion, pgo
	return b
}

// oldSetting matches a setting in a dry run, such as "broker     log_capacity = 9  (flag --broker-set)".
var oldSetting = regexp.MustCompile(`^(broker|client|transport) +(\S+) = (.*)  \((.*)\)$`)

// oldPlan returns the plan that latencydemo --dry-run printed for a cell. The text has the settings. The rest of the plan
// comes from the cell.
func oldPlan(text string, c *workload.Cell) runrecord.Plan {
	sizes := &c.Sizes
	p := runrecord.Plan{
		Case: runrecord.Case{
			Key: c.Key(), Case: c.Case, SendWindow: sizes.SendWindow,
			MaxDeliveries: cmp.Or(sizes.MaxDeliveries, workload.DefaultMaxDeliveries),
			IdleTimeoutNs: int64(sizes.IdleTimeout), Warmup: sizes.Warmup,
		},
		Config: runrecord.Config{
			Broker: map[string]runrecord.Setting{}, Client: map[string]runrecord.Setting{}, Transport: map[string]runrecord.Setting{},
		},
	}
	sections := map[string]map[string]runrecord.Setting{"broker": p.Config.Broker, "client": p.Config.Client, "transport": p.Config.Transport}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if m := oldSetting.FindStringSubmatch(line); m != nil {
			sections[m[1]][m[2]] = runrecord.Setting{Value: oldValue(m[3]), From: m[4]}
		} else if v, ok := strings.CutPrefix(line, "lossless "); ok {
			p.Lossless = runrecord.Lossless(strings.TrimSpace(v))
		}
	}
	if sizes.Seed != nil {
		p.Case.Seed = *sizes.Seed
	}
	p.Case.Total = optional.NonZero(sizes.Total)
	if sizes.Duration > 0 {
		p.Case.DurationNs = new(int64(sizes.Duration))
	}
	if text, ok := p.Config.Transport["conn_recv_window"].Value.(string); ok && p.Case.SendWindow == 0 {
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			p.Case.SendWindow = n
		}
	}
	return p
}

// oldValue converts a printed value. Numbers and booleans stay text, which is enough to see whether two values are equal.
func oldValue(text string) any {
	switch text {
	case "map[]":
		return map[string]any{}
	case "[]":
		return []any{}
	}
	return text
}
