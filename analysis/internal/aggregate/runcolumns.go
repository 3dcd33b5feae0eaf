package aggregate

import (
	"slices"
	"time"

	"felix/analysis/internal/load"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// run is one row of the runs table, which exports every benchmark run as CSV or JSON, including runs
// without a result.
type run struct {
	*load.Record        // the run's record and session
	cellID       string // row of the cells table that summarises this run and its repetitions
}

// RunColumns describes the columns of the runs table.
func RunColumns() []Column { return descriptions(runColumns) }

// runColumns defines the runs table, from left to right. Each entry of a group gives the column's
// name, its unit if it is numeric, its description for "analysis aggregate --columns", and a function
// that extracts its value from a row.
var runColumns = slices.Concat(
	// What ran, where, and whether it can be trusted.
	runIdentityColumns,
	verdictColumns,
	partColumns(caseColumns, func(r run) *runrecord.Case { return &r.Case }),
	sizeColumns,
	partColumns(buildColumns, func(r run) *runrecord.Build { return &r.Build }),
	hostColumns,

	// What it measured. These groups are in runmetriccolumns.go.
	countColumns,
	flowColumns,
	rateColumns,
	latencyColumns,
	costColumns,
)

// runIdentityColumns locate the run within its session, the series of runs recorded together.
var runIdentityColumns = []column[run]{
	text("run_id", "UUIDv7 of the run",
		func(r run) string { return r.RunID }),
	text("session_id", "session of the run",
		func(r run) string { return r.Session.SessionID }),
	text("session_kind", "grid, ab, capacity or single",
		func(r run) string { return r.Session.Kind.String() }),
	text("grid", "name of the session's grid",
		func(r run) string { return gridName(r.Session) }),
	text("cell_id", "row of the run in the cells table",
		func(r run) string { return r.cellID }),
	text("cell", "name of the case in the session's grid",
		func(r run) string { return r.Cell }),
	text("kind", "case, or a probe: raw, relay, echo",
		func(r run) string { return r.Kind }),
	maybeInteger("trial", "", "number of the trial within its cell",
		func(r run) *int { return r.Trial }),
	text("arm", "base, head or the name of another arm, in a session of matrix ab",
		func(r run) string { return optional.OrZero(r.Arm) }),
	maybeInteger("pair", "",
		"number of the pair, in a session of matrix ab; the trials of a pair ran close together",
		func(r run) *int { return r.Pair }),
	maybeInteger("order", "", "number of the trial within the session",
		func(r run) *int { return r.Order }),
	timestamp("started_at", "RFC 3339, UTC",
		func(r run) time.Time { return r.StartedAt }),
	integer("duration_ns", "ns", "duration of the whole trial, with starting and stopping the processes",
		func(r run) int64 { return r.DurationNs }),
}

// verdictColumns say whether the run can be trusted, and if not, why.
var verdictColumns = []column[run]{
	boolean("valid", "whether the run can be trusted",
		func(r run) bool { return r.Valid }),
	text("reasons", "why it is not valid, joined by semicolons",
		func(r run) string { return joined(r.Reasons) }),
	text("error", "why it left no result",
		func(r run) string { return optional.OrZero(r.Error) }),
	boolean("interrupted", "whether the user stopped the run",
		func(r run) bool { return r.Interrupted }),
	integer("warnings", "", "number of warnings",
		func(r run) int { return len(r.Warnings) }),
	text("perturbed", "instruments that disturbed the run, joined by semicolons",
		func(r run) string { return joined(r.Perturbed) }),
	text("lossless", "whether the configuration prevents every loss: yes, almost or no",
		func(r run) string { return string(r.Lossless) }),
	text("size_grade",
		"of a throughput run: sized, capped, undersized, buffer-absorbed; n/a for a latency run",
		func(r run) string { return r.SizeGrade }),
}

// sizeColumns hold the requested length of the run and other settings that are not part of the key
// of its benchmark case.
var sizeColumns = []column[run]{
	maybeInteger("asked_total", "messages", "requested size of the measure phase; empty if automatic",
		func(r run) *int64 { return r.Case.Total }),
	maybeInteger("asked_duration_ns", "ns", "requested duration of the measure phase; empty if unlimited",
		func(r run) *int64 { return r.Case.DurationNs }),
	maybeInteger("asked_warmup", "messages", "requested size of the warm-up; empty if automatic",
		func(r run) *int64 { return r.Case.Warmup }),
	integer("asked_send_window", "B", "requested send window of each of the broker's connections",
		func(r run) int64 { return r.Case.SendWindow }),
	integer("max_deliveries", "deliveries", "limit of an automatic total, 0 for none",
		func(r run) int64 { return r.Case.MaxDeliveries }),
	integer("idle_timeout_ns", "ns", "time without a delivery after which the run ends",
		func(r run) int64 { return r.Case.IdleTimeoutNs }),
	unsigned("seed", "", "random seed of payloads and Poisson arrivals; up to 2^64-1",
		func(r run) uint64 { return r.Case.Seed }),
}

// hostColumns identify the machine, and say how busy it was with other work.
var hostColumns = []column[run]{
	text("host", "fingerprint of the machine",
		func(r run) string { return r.Host.Fingerprint }),
	text("noise", "how much other programs used the machine: quiet, noisy or contaminated",
		func(r run) string { return noise(r).Grade }),
	maybeNumber("others_cpu", "share", "share of the machine's CPU that other programs used",
		func(r run) *float64 { return noise(r).OthersCPU }),
	maybeNumber("steal", "share", "share of the machine's CPU that the hypervisor took",
		func(r run) *float64 { return noise(r).Steal }),
	maybeNumber("load1", "", "one-minute load average at the end",
		func(r run) *float64 { return noise(r).Load }),
}

// noise returns the load that other programs put on the machine during the run, or the zero
// value if it was not measured.
func noise(r run) runrecord.Noise {
	if r.Host.Noise == nil {
		return runrecord.Noise{}
	}
	return *r.Host.Noise
}

// gridName returns the name of the session's list of benchmark cases, or "" if it has none.
func gridName(s *runrecord.Session) string {
	if s.Grid == nil {
		return ""
	}
	return s.Grid.Name
}
