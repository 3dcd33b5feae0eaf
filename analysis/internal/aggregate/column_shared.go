package aggregate

import (
	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// caseColumns describe a benchmark case: the workload and the configuration of the system under test.
var caseColumns = []column[*runrecord.Case]{
	text("key", "every factor that is not at its default",
		func(c *runrecord.Case) string { return c.Key }),
	text("probe", "probe that replaced the broker: none, raw, relay, echo or echo-relay",
		func(c *runrecord.Case) string { return c.Probe.String() }),
	text("transport", "quic; of a probe also tls or tcp",
		func(c *runrecord.Case) string { return c.Transport.String() }),

	// The load.
	integer("payload", "B", "size of a message; 0: only the time stamp, 32 bytes",
		func(c *runrecord.Case) int { return c.Payload }),
	integer("batch", "messages", "messages per publish frame",
		func(c *runrecord.Case) int { return c.Batch }),
	integer("fanout", "", "subscribers per stream",
		func(c *runrecord.Case) int { return c.Fanout }),
	text("load", "closed, open, flood or burst",
		func(c *runrecord.Case) string { return c.Load.String() }),
	maybeNumber("rate", "msg/s", "target rate of an open loop, all publishers together",
		targetRate),
	text("arrival", "spacing of the messages of an open loop: constant or poisson",
		arrivalPattern),
	text("acks", "none, per_message or per_batch",
		func(c *runrecord.Case) string { return c.Acks.String() }),
	integer("inflight", "batches", "batches that a publisher sends before it waits for an ack",
		func(c *runrecord.Case) int { return c.Inflight }),

	// The clients and their connections.
	integer("publishers", "", "number of parallel publishers",
		func(c *runrecord.Case) int { return c.Publishers }),
	integer("streams", "", "logical streams",
		func(c *runrecord.Case) int { return c.Streams }),
	integer("pub_conns", "", "connections of all publishers",
		func(c *runrecord.Case) int { return c.PubConns }),
	integer("pub_streams_per_conn", "", "QUIC streams of each publisher connection",
		func(c *runrecord.Case) int { return c.PubStreamsPerConn }),
	text("sharding", "hash_stream or rr",
		func(c *runrecord.Case) string { return c.Sharding.String() }),
	integer("sub_conns", "", "connections of all subscriptions",
		func(c *runrecord.Case) int { return c.SubConns }),
	text("encoding", "encoding of publishes and acks: binary or json",
		func(c *runrecord.Case) string { return c.Encoding.String() }),

	// The configuration and purpose of the case.
	text("policy", "lossless or production",
		func(c *runrecord.Case) string { return c.Policy.String() }),
	text("topology", "processes, split, inprocess, external or cluster",
		func(c *runrecord.Case) string { return c.Topology.String() }),
	text("profile", "named set of settings",
		func(c *runrecord.Case) string { return c.Profile }),
	text("lab",
		"special conditions: burst, payload_mix, tenants, stall, slow and overload, "+
			"as NAME=LEVEL, joined by semicolons",
		specialConditions),
	text("settings", "settings that differ from the profile, as broker.KEY=VALUE, joined by semicolons",
		changedSettings),
	text("measures", "throughput, capacity or latency: what the main figure of the case is",
		measuredQuantity),
}

// targetRate returns the rate at which the case publishes, or nil if it has no fixed rate.
func targetRate(c *runrecord.Case) *float64 {
	if c.Rate > 0 {
		return &c.Rate
	}
	return nil
}

// arrivalPattern returns how the messages are spaced in time, or "" if the case has no fixed rate.
func arrivalPattern(c *runrecord.Case) string {
	if c.Rate > 0 {
		return c.Arrival.String()
	}
	return ""
}

// specialConditions lists the stress parameters that the case sets, such as bursts or slow
// subscribers, as NAME=VALUE.
func specialConditions(c *runrecord.Case) string {
	var conditions []string
	for _, factor := range workload.Factors {
		level := factor.Level(&c.Case)
		if factor.Overload && level != "" {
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

func measuredQuantity(c *runrecord.Case) string {
	switch {
	case c.Ramp > 0: // the rate rises during the run, to find the limit
		return "capacity"
	case c.MeasuresThroughput():
		return "throughput"
	default:
		return "latency"
	}
}

// buildColumns identify the measured build.
var buildColumns = []column[*runrecord.Build]{
	text("commit", "commit that was built",
		func(b *runrecord.Build) string { return optional.OrZero(b.Commit) }),
	maybeBoolean("dirty", "whether the working tree had uncommitted changes",
		func(b *runrecord.Build) *bool { return b.Dirty }),
	text("tree_digest", "git's id of the working tree",
		func(b *runrecord.Build) string { return optional.OrZero(b.TreeDigest) }),
	text("bench_digest", "digest of the measuring code",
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
		func(b *runrecord.Build) string { return joined(cells.DistortingFlags(b)) }),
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
