package aggregate

import (
	"strconv"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// caseColumns describe a benchmark case: the workload and the configuration of the system under test.
func caseColumns() []column[*runrecord.Case] {
	columns := []column[*runrecord.Case]{
		text("key", "every factor that is not at its default",
			func(c *runrecord.Case) string { return c.Key }),
	}
	for i := range workload.Factors {
		if f := &workload.Factors[i]; f.Group != workload.GroupOverload {
			columns = append(columns, factorColumn(f))
		}
	}
	return append(columns,
		text("lab",
			"special conditions: "+overloadFactorNames()+", as NAME=LEVEL, joined by semicolons",
			specialConditions),
		text("settings", "settings that differ from the profile, as broker.KEY=VALUE, joined by semicolons",
			changedSettings),
		text("measures", "throughput, capacity, latency, backlog or fault: what the main figure of the case is",
			measuredQuantity),
	)
}

// factorColumn returns the column of a factor. The value is unknown if the factor is not set or does not apply.
func factorColumn(f *workload.Factor) column[*runrecord.Case] {
	level := func(c *runrecord.Case) string {
		if !f.Applies(&c.Case) {
			return ""
		}
		return f.Level(&c.Case)
	}
	switch f.Type() {
	case "int":
		return maybeInteger(f.Name, f.Column.Unit, f.Column.Doc, func(c *runrecord.Case) *int64 {
			return nilIfError(strconv.ParseInt(level(c), 10, 64))
		})
	case "float":
		return maybeNumber(f.Name, f.Column.Unit, f.Column.Doc, func(c *runrecord.Case) *float64 {
			return nilIfError(strconv.ParseFloat(level(c), 64))
		})
	default:
		return text(f.Name, f.Column.Doc, level)
	}
}

func nilIfError[T any](v T, err error) *T {
	if err != nil {
		return nil
	}
	return &v
}

// overloadFactorNames lists the factors of the column "lab", as "a, b and c".
func overloadFactorNames() string {
	var names []string
	for _, factor := range workload.Factors {
		if factor.Group == workload.GroupOverload {
			names = append(names, factor.Name)
		}
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// specialConditions lists the stress parameters that the case sets, such as bursts or slow
// subscribers, as NAME=VALUE.
func specialConditions(c *runrecord.Case) string {
	var conditions []string
	for _, factor := range workload.Factors {
		level := factor.Level(&c.Case)
		if factor.Group == workload.GroupOverload && level != "" {
			conditions = append(conditions, factor.Name+"="+level)
		}
	}
	return joined(conditions)
}

// changedSettings lists the settings that the case overrides, as SECTION.KEY=VALUE.
func changedSettings(c *runrecord.Case) string {
	var all []string
	for _, section := range workload.Sections {
		settings := *section.SettingsOf(&c.Case)
		all = append(all, assignments(section.Name+".", settings)...)
	}
	return joined(all)
}

func measuredQuantity(c *runrecord.Case) string { return workload.KindOf(&c.Case).Name }

// buildColumns identify the measured build.
var buildColumns = []column[*runrecord.Build]{
	text("commit", "commit that was built",
		func(b *runrecord.Build) string { return optional.OrZero(b.Commit) }),
	maybeBoolean("dirty", "whether the working tree had uncommitted changes",
		func(b *runrecord.Build) *bool { return b.Dirty }),
	text("tree_digest", "git's id of the working tree",
		func(b *runrecord.Build) string { return optional.OrZero(b.TreeDigest) }),
	text("bench_digest", "digest of the benchmark harness",
		func(b *runrecord.Build) string { return optional.OrZero(b.BenchDigest) }),
	text("binary_sha256", "SHA-256 of the binary that ran",
		func(b *runrecord.Build) string { return optional.OrZero(b.BinarySHA256) }),
	text("go", "version of the toolchain",
		func(b *runrecord.Build) string { return b.Go }),
	text("quic_go", "version of the QUIC library",
		func(b *runrecord.Build) string { return optional.OrZero(b.QuicGo) }),
	boolean("pgo", "whether the compiler used a CPU profile; false in old records",
		func(b *runrecord.Build) bool { return b.PGO }),
	text("build_flags",
		"build flags that distort the figures: race, coverage, unoptimized; joined by semicolons",
		func(b *runrecord.Build) string { return joined(b.DistortingFlags()) }),
}

// distributionColumns returns the sample count and percentile columns for one kind of latency. Every
// column name starts with prefix. A percentile is unknown if fewer than 10 samples lie beyond it.
func distributionColumns(prefix, doc string) []column[*runrecord.Distribution] {
	return []column[*runrecord.Distribution]{
		integer(prefix+"_n", "deliveries", doc+": samples",
			func(d *runrecord.Distribution) int64 { return d.N }),
		maybeInteger(prefix+"_p50_ns", "ns", doc,
			func(d *runrecord.Distribution) *int64 { return d.P50Ns }),
		maybeInteger(prefix+"_p90_ns", "ns", doc,
			func(d *runrecord.Distribution) *int64 { return d.P90Ns }),
		maybeInteger(prefix+"_p99_ns", "ns", doc,
			func(d *runrecord.Distribution) *int64 { return d.P99Ns }),
		maybeInteger(prefix+"_p999_ns", "ns", doc,
			func(d *runrecord.Distribution) *int64 { return d.P999Ns }),
		maybeInteger(prefix+"_max_ns", "ns", doc,
			func(d *runrecord.Distribution) *int64 { return d.MaxNs }),
	}
}
