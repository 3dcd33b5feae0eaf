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

// A comparison may run a latencydemo (the benchmark program) built from an old commit, which cannot
// print its version or its dry run as JSON. This file parses the human-readable output instead.

// oldVersion matches the output of latencydemo --version, for example:
//
//	latencydemo  commit 1a2b DIRTY  tree 3c4d  bench 5e6f  binary 7a8b  (ldflags; go1.26, pgo, quic-go v0.59.0)
var oldVersion = regexp.MustCompile(`^latencydemo` +
	`  commit (?P<commit>\S+)(?P<dirty> DIRTY)?` +
	`  tree (?P<tree>\S+)` +
	`  bench (?P<bench>\S+)` +
	`  binary \S+` + // not captured: the caller hashes the binary itself
	`  \((?P<source>\S+); (?P<go>\S+?)(?P<pgo>, pgo)?, quic-go (?P<quic>\S+)\)$`)

// oldIdentity parses the output of --version. Unknown fields stay nil. If the text does not match
// oldVersion, the Source of the result is build.SourceNone.
func oldIdentity(text string) runrecord.Build {
	b := runrecord.Build{Source: string(build.SourceNone), Optimized: true}
	m := oldVersion.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return b
	}
	group := func(name string) string { return m[oldVersion.SubexpIndex(name)] }
	b.Commit = nilIfUnknown(group("commit"))
	if b.Commit != nil {
		dirty := group("dirty") != ""
		b.Dirty = &dirty
	}
	b.TreeDigest = nilIfUnknown(group("tree"))
	b.BenchDigest = nilIfUnknown(group("bench"))
	b.Source = group("source")
	b.Go = group("go")
	b.PGO = group("pgo") != ""
	b.QuicGo = nilIfUnknown(group("quic"))
	return b
}

func nilIfUnknown(s string) *string {
	if s == "unknown" {
		return nil
	}
	return &s
}

// oldPlan parses the output of latencydemo --dry-run for the workload c. The text supplies the
// settings and the "lossless" line. The rest of the plan comes from c.
func oldPlan(text string, c *workload.Cell) runrecord.Plan {
	p := runrecord.Plan{Case: plannedCase(c), Config: oldConfig(text)}
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, "lossless "); ok {
			p.Lossless = runrecord.Lossless(strings.TrimSpace(value))
		}
	}
	if p.Case.SendWindow == 0 {
		p.Case.SendWindow = oldConnWindow(p.Config)
	}
	return p
}

// plannedCase returns the part of a plan that follows from the workload alone.
func plannedCase(c *workload.Cell) runrecord.Case {
	sizes := &c.Sizes
	planned := runrecord.Case{
		Key:           c.Key(),
		Case:          c.Case,
		Total:         optional.NonZero(sizes.Total),
		Warmup:        sizes.Warmup,
		SendWindow:    sizes.SendWindow,
		MaxDeliveries: cmp.Or(sizes.MaxDeliveries, workload.DefaultMaxDeliveries),
		IdleTimeoutNs: int64(sizes.IdleTimeout),
	}
	if sizes.Seed != nil {
		planned.Seed = *sizes.Seed
	}
	if sizes.Duration > 0 {
		planned.DurationNs = new(int64(sizes.Duration))
	}
	return planned
}

// oldSetting matches a setting in a dry run, for example:
//
//	broker     log_capacity = 9  (flag --broker-set)
var oldSetting = regexp.MustCompile(
	`^(?P<section>broker|client|transport) +(?P<key>\S+) = (?P<value>.*)  \((?P<origin>.*)\)$`)

// oldConfig collects the settings in the output of a dry run. It ignores all other lines.
func oldConfig(text string) runrecord.Config {
	sections := map[string]map[string]runrecord.Setting{"broker": {}, "client": {}, "transport": {}}
	for line := range strings.Lines(text) {
		m := oldSetting.FindStringSubmatch(strings.TrimRight(line, "\n"))
		if m == nil {
			continue
		}
		group := func(name string) string { return m[oldSetting.SubexpIndex(name)] }
		section := sections[group("section")]
		section[group("key")] = runrecord.Setting{Value: oldValue(group("value")), From: group("origin")}
	}
	return runrecord.Config{
		Broker:    sections["broker"],
		Client:    sections["client"],
		Transport: sections["transport"],
	}
}

// oldValue converts the printed value of a setting. Numbers and booleans stay strings, which is
// enough for comparing values.
func oldValue(text string) any {
	switch text {
	case "map[]":
		return map[string]any{}
	case "[]":
		return []any{}
	}
	return text
}

// oldConnWindow returns the connection receive window in config, or 0 if the setting is missing or
// not a number.
func oldConnWindow(config runrecord.Config) int64 {
	text, _ := config.Transport["conn_recv_window"].Value.(string)
	window, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return window
}
