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

// A comparison may run a latencydemo (the benchmark program) built from an old commit, which cannot print its version or its
// dry run as JSON. This file parses the human-readable output instead.

// oldVersion matches the output of latencydemo --version, for example:
//
//	latencydemo  commit 1a2b DIRTY  tree 3c4d  bench 5e6f  binary 7a8b  (ldflags; go1.26, pgo, quic-go v0.59.0)
var oldVersion = regexp.MustCompile(`^latencydemo  commit (\S+)( DIRTY)?  tree (\S+)  bench (\S+)  binary (\S+)  \((\S+); (\S+?)(, pgo)?, quic-go (\S+)\)$`)

// oldIdentity parses the output of --version. Unknown fields stay nil. If the text does not match oldVersion, the Source of
// the result is build.SourceNone.
func oldIdentity(text string) runrecord.Build {
	b := runrecord.Build{Source: string(build.SourceNone), Optimized: true}
	m := oldVersion.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return b
	}
	nilIfUnknown := func(s string) *string {
		if s == "unknown" {
			return nil
		}
		return &s
	}
	commit, dirty, tree, bench := m[1], m[2] != "", m[3], m[4] // m[5] is the digest of the binary, which the caller computes
	source, goVersion, pgo, quicGo := m[6], m[7], m[8] != "", m[9]
	b.Commit, b.QuicGo = nilIfUnknown(commit), nilIfUnknown(quicGo)
	b.TreeDigest, b.BenchDigest = nilIfUnknown(tree), nilIfUnknown(bench)
	if b.Commit != nil {
		b.Dirty = &dirty
	}
	b.Source, b.Go, b.PGO = source, goVersion, pgo
	return b
}

// oldSetting matches a setting in a dry run, such as "broker     log_capacity = 9  (flag --broker-set)".
var oldSetting = regexp.MustCompile(`^(broker|client|transport) +(\S+) = (.*)  \((.*)\)$`)

// oldPlan parses the output of latencydemo --dry-run for the workload c. The text supplies the settings and the "lossless"
// line. The rest of the plan comes from c.
func oldPlan(text string, c *workload.Cell) runrecord.Plan {
	sizes := &c.Sizes
	p := runrecord.Plan{
		Case: runrecord.Case{
			Key: c.Key(), Case: c.Case, SendWindow: sizes.SendWindow,
			MaxDeliveries: cmp.Or(sizes.MaxDeliveries, workload.DefaultMaxDeliveries),
			IdleTimeoutNs: int64(sizes.IdleTimeout), Warmup: sizes.Warmup,
		},
		Config: runrecord.Config{
			Broker:    map[string]runrecord.Setting{},
			Client:    map[string]runrecord.Setting{},
			Transport: map[string]runrecord.Setting{},
		},
	}
	sections := map[string]map[string]runrecord.Setting{
		"broker": p.Config.Broker, "client": p.Config.Client, "transport": p.Config.Transport,
	}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if m := oldSetting.FindStringSubmatch(line); m != nil {
			section, key, value, origin := m[1], m[2], m[3], m[4]
			sections[section][key] = runrecord.Setting{Value: oldValue(value), From: origin}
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

// oldValue converts the printed value of a setting. Numbers and booleans stay strings, which is enough for comparing values.
func oldValue(text string) any {
	switch text {
	case "map[]":
		return map[string]any{}
	case "[]":
		return []any{}
	}
	return text
}
