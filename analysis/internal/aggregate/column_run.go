package aggregate

import (
	"slices"
	"time"

	"felix/analysis/internal/load"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// run is one row of the runs table, which exports every benchmark run as CSV or JSON, including runs
// without a result.
type run struct {
	*load.Record        // the run's record and session
	cellID       string // row of the cells table that summarises this run and its repetitions
}

// RunColumns describes the columns of the runs table.
func RunColumns() []Column { return descriptions(runColumns()) }

// runColumns defines the runs table. Each entry of a group gives the column's
// name, its unit if it is numeric, its description for "analysis aggregate --columns", and a function
// that extracts its value from a row.
func runColumns() []column[run] {
	caseOf := func(r run) *runrecord.Case { return &r.Case }
	columns := withNew(slices.Concat(
		// What ran, where, and whether it can be trusted.
		runIdentityColumns,
		verdictColumns,
		partColumns(caseColumns(), caseOf),
		sizeColumns,
		partColumns(buildColumns, func(r run) *runrecord.Build { return &r.Build }),
		hostColumns,

		// What it measured.
		countColumns,
		flowColumns,
		rateColumns,
		latencyColumns,
		costColumns,
	), metricColumns())
	return append(columns, memberColumns...)
}

// memberColumns say how evenly the members of groups were served.
var memberColumns = []column[run]{
	number("member_share_min", "", "deliveries to the least served member of a group, over an even share",
		func(r run) float64 {
			least, _ := runrecord.MemberShares(r.Subscribers)
			return least
		}),
	number("member_share_max", "", "deliveries to the most served member of a group, over an even share",
		func(r run) float64 {
			_, most := runrecord.MemberShares(r.Subscribers)
			return most
		}),
}

// metricColumns returns a column for each metric that names one.
func metricColumns() (columns []column[run]) {
	for _, info := range runrecord.MetricInfos {
		if name := info.Export.Column; name != "" {
			columns = append(columns, number(name, info.Unit, info.Export.Doc,
				func(r run) float64 { return info.Value(r.Record.Record) }))
		}
	}
	return columns
}

// runIdentityColumns locate the run within its session, the series of runs recorded together.
var runIdentityColumns = []column[run]{
	text("run_id", "UUIDv7 of the run",
		func(r run) string { return r.RunID }),
	text("session_id", "session of the run",
		func(r run) string { return r.Session.SessionID }),
	text("session_kind", "grid, ab, capacity or single",
		func(r run) string { return r.Session.Kind.String() }),
	text("grid", "name of the session's grid",
		func(r run) string { return optional.OrZero(r.Session.Grid).Name }),
	text("cell_id", "row of the run in the table of cases",
		func(r run) string { return r.cellID }),
	text("cell", "name of the case in the session's grid",
		func(r run) string { return r.Cell }),
	text("kind", "case, or a probe: raw, relay, echo",
		func(r run) string { return r.Kind }),
	maybeInteger("trial", "", "number of the trial within its case",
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
	maybeInteger("asked_warmup_ns", "ns", "requested duration of the warm-up; empty if automatic or given in messages",
		func(r run) *int64 { return optional.NonZero(r.Case.WarmupNs) }),
	integer("asked_send_window", "B", "requested send window of each of the broker's connections",
		func(r run) int64 { return r.Case.SendWindow }),
	integer("max_deliveries", "deliveries", "limit of an automatic total, 0 for none",
		func(r run) int64 { return r.Case.MaxDeliveries }),
	integer("idle_timeout_ns", "ns", "time without a delivery after which the run ends",
		func(r run) int64 { return r.Case.IdleTimeoutNs }),
	integer("seed", "", "random seed of payloads and Poisson arrivals; up to 2^64-1",
		func(r run) uint64 { return r.Case.Seed }),
}

// hostColumns identify the machine, and say how busy it was with other work.
var hostColumns = []column[run]{
	text("host", "fingerprint of the machine",
		func(r run) string { return r.Host.Fingerprint }),
	text("noise", "how much other programs used the machine: quiet, noisy or contaminated",
		func(r run) string { return optional.OrZero(r.Host.Noise).Grade }),
	maybeNumber("others_cpu", "share", "share of the machine's CPU that other programs used",
		func(r run) *float64 { return optional.OrZero(r.Host.Noise).OthersCPU }),
	maybeNumber("steal", "share", "share of the machine's CPU that the hypervisor took",
		func(r run) *float64 { return optional.OrZero(r.Host.Noise).Steal }),
	maybeNumber("load1", "", "one-minute load average at the end",
		func(r run) *float64 { return optional.OrZero(r.Host.Noise).Load }),
}

// countColumns account for every message. Counts.Known returns nil if the run was cut short, because
// the expected number of deliveries is then unknown.
//
// A message is counted once, when it is published. A delivery is one message to one subscriber.
var countColumns = []column[run]{
	integer("published", "messages", "published in the measure phase",
		func(r run) int64 { return r.Counts.Published }),
	integer("refused", "messages", "negative acks, all causes",
		func(r run) int64 { return runrecord.OfAllCauses(r.Counts.Refused) }),
	integer("failed", "messages", "send errors, all causes",
		func(r run) int64 { return runrecord.OfAllCauses(r.Counts.Failed) }),
	maybeInteger("expected", "deliveries", "accepted messages times subscribers",
		func(r run) *int64 { return r.Counts.Known(r.Counts.Expected) }),
	integer("delivered", "deliveries", "messages delivered, each counted once",
		func(r run) int64 { return r.Counts.Delivered }),
	maybeInteger("dropped_ingress", "deliveries", "dropped by the broker's ingress",
		func(r run) *int64 { return r.Counts.Dropped.Ingress }),
	maybeInteger("dropped_subscriber", "deliveries", "dropped by subscriber queues",
		func(r run) *int64 { return r.Counts.Dropped.Subscriber }),
	maybeInteger("dropped_writer", "deliveries", "dropped by the broker's writers",
		func(r run) *int64 { return r.Counts.Dropped.Writer }),
	maybeInteger("dropped_client", "deliveries", "dropped by the client's subscription queue",
		func(r run) *int64 { return r.Counts.Dropped.Client }),
	maybeInteger("discarded_on_close", "deliveries", "still queued when a subscription ended",
		func(r run) *int64 { return r.Counts.DiscardedOnClose }),
	maybeInteger("lost", "deliveries", "expected, but neither delivered nor found in the server",
		func(r run) *int64 { return r.Counts.Known(r.Counts.Lost) }),
	maybeInteger("unaccounted", "deliveries", "lost, but not counted by any queue",
		func(r run) *int64 { return r.Counts.Known(r.Counts.Unaccounted) }),
	integer("stored_not_delivered", "deliveries", "missing, but found in the server by the final read",
		func(r run) int64 { return optional.OrZero(r.Counts.FinalRead).Stored }),
	integer("fate_unknown", "deliveries", "missing, and the final read could not look for them",
		func(r run) int64 { return optional.OrZero(r.Counts.FinalRead).Unknown }),
	integer("removed_by_retention", "deliveries", "missing, because a retention limit had removed them",
		func(r run) int64 { return optional.OrZero(r.Counts.FinalRead).Removed }),
	integer("duplicate", "deliveries", "delivered more than once",
		func(r run) int64 { return r.Counts.Duplicate }),
	integer("reordered", "deliveries", "delivered after a later message",
		func(r run) int64 { return r.Counts.Reordered }),
	integer("foreign", "deliveries", "messages of another run",
		func(r run) int64 { return r.Counts.Foreign }),
	integer("corrupt", "deliveries", "delivered with a changed payload",
		func(r run) int64 { return r.Counts.Corrupt }),
	integer("late_warmup", "deliveries", "messages of the warm-up that came after its end",
		func(r run) int64 { return r.Counts.LateWarmup }),
}

// flowColumns count the messages at each step from publisher to application. A difference between
// two steps shows where messages were lost.
var flowColumns = []column[run]{
	integer("flow_offered", "messages", "handed to the client",
		func(r run) int64 { return r.Flow.Offered }),
	maybeInteger("flow_written", "messages", "written to QUIC by the client",
		func(r run) *int64 { return r.Flow.Written }),
	maybeInteger("flow_received", "messages", "received by the broker",
		func(r run) *int64 { return r.Flow.Received }),
	maybeInteger("flow_accepted", "messages", "accepted by the broker's ingress",
		func(r run) *int64 { return r.Flow.Accepted }),
	maybeInteger("flow_published", "messages", "fanned out by the broker",
		func(r run) *int64 { return r.Flow.Published }),
	maybeInteger("flow_queued", "deliveries", "put into subscriber queues",
		func(r run) *int64 { return r.Flow.Queued }),
	maybeInteger("flow_sent", "deliveries", "written to event streams",
		func(r run) *int64 { return r.Flow.Sent }),
	integer("flow_delivered", "deliveries", "delivered to the application",
		func(r run) int64 { return r.Flow.Delivered }),
}

// rateColumns hold the throughput, and the byte counts needed to interpret it.
var rateColumns = []column[run]{
	integer("window_ns", "ns", "first measured publish to last measured delivery: the time of all rates",
		func(r run) int64 { return r.Rates.WindowNs }),
	maybeNumber("published_msgs_per_sec", "msg/s", "all publishers together",
		func(r run) *float64 { return r.Rates.PublishedMsgsPerSec }),
	maybeNumber("published_bytes_per_sec", "B/s", "payload, all publishers together",
		func(r run) *float64 { return r.Rates.PublishedBytesPerSec }),
	maybeNumber("delivered_msgs_per_sec", "msg/s", "all subscribers together",
		func(r run) *float64 { return r.Rates.DeliveredMsgsPerSec }),
	maybeNumber("delivered_bytes_per_sec", "B/s", "payload, all subscribers together",
		func(r run) *float64 { return r.Rates.DeliveredBytesPerSec }),
	maybeNumber("steady_bytes_per_sec", "B/s",
		"from when the backlog stops growing until the last publish",
		func(r run) *float64 { return r.Rates.SteadyBytesPerSec }),
	maybeNumber("last_half_bytes_per_sec", "B/s", "delivered in the second half of the window",
		func(r run) *float64 { return r.Rates.LastHalfBytesPerSec }),
	maybeNumber("offered_msgs_per_sec", "msg/s", "target rate of an open loop",
		func(r run) *float64 { return r.Rates.OfferedMsgsPerSec }),
	maybeNumber("drain_share", "share", "part of the window after the last publish",
		func(r run) *float64 { return r.Rates.DrainShare }),
	integer("peak_backlog_bytes", "B", "published minus delivered, slowest subscriber",
		func(r run) int64 { return r.Rates.PeakBacklogBytes }),
	maybeInteger("lead_bytes", "B", "mean lead of a saturating load; empty for other loads",
		func(r run) *int64 { return optional.NonZero(optional.OrZero(r.Rates.Lead).MeanBytes) }),
	integer("run_bytes", "B", "payload published",
		func(r run) int64 { return r.Rates.RunBytes }),
	integer("send_window_bytes", "B", "bytes that publishers can send ahead inside QUIC",
		func(r run) int64 { return r.Rates.SendWindowBytes }),
	maybeInteger("absorption_bytes", "B", "bytes that all buffers and queues can hold",
		func(r run) *int64 { return r.Rates.AbsorptionBytes }),
	maybeNumber("delivered_share", "share", "delivered divided by expected",
		func(r run) *float64 { return r.Rates.DeliveredGoodputShare }),
	maybeInteger("wire_bytes_sent", "B",
		"UDP payload sent on all connections; a message counts on each of its two hops",
		func(r run) *int64 { return r.Rates.WireBytesSent }),
	maybeNumber("wire_bytes_per_sec", "B/s", "wire_bytes_sent per second",
		func(r run) *float64 { return r.Rates.WireBytesPerSec }),
}

// latencyColumns hold the percentiles of each kind of latency.
var latencyColumns = slices.Concat(
	[]column[run]{
		text("latency_kind",
			"what the percentiles measure: latency, or queueing_delay, which is mostly time in queues",
			func(r run) string { return string(r.Latency.Kind) }),
	},
	partColumns(distributionColumns("end_to_end", "received minus intended"),
		func(r run) *runrecord.Distribution { return r.Latency.EndToEnd }),
	partColumns(distributionColumns("network", "received minus sent"),
		func(r run) *runrecord.Distribution { return r.Latency.Network }),
	partColumns(distributionColumns("publish_delay", "sent minus intended"),
		func(r run) *runrecord.Distribution { return r.Latency.PublishDelay }),
	partColumns(distributionColumns("ack_rtt", "publish to ack"),
		func(r run) *runrecord.Distribution { return r.Latency.AckRTT }),
)

// costColumns hold the resources that the run consumed.
var costColumns = []column[run]{
	maybeInteger("user_ns", "ns", "CPU of all processes, in user mode",
		sumOfProcesses(func(p *runrecord.Process) *int64 { return p.UserNs })),
	maybeInteger("system_ns", "ns", "CPU of all processes, in the kernel",
		sumOfProcesses(func(p *runrecord.Process) *int64 { return p.SystemNs })),
	number("cpu_seconds_per_gb", "s/GB",
		"CPU of all processes per 10^9 delivered bytes; not known at payload 0",
		func(r run) float64 { return runrecord.CPUSecondsPerGB.Value(r.Record.Record) }),
	text("server_usage_from", "who has told the server's CPU time or memory: kernel or server; never compare the two",
		func(r run) string {
			switch server := r.Server(); {
			case server.Reported != nil:
				return "server"
			case server.UserNs != nil:
				return "kernel"
			}
			return ""
		}),
	maybeInteger("max_rss_bytes", "B", "peak memory, summed over the processes",
		sumOfProcesses(func(p *runrecord.Process) *int64 { return p.MaxRSSBytes })),
	maybeInteger("voluntary_switches", "",
		"context switches because a process had to wait, all processes",
		sumOfProcesses(func(p *runrecord.Process) *int64 { return p.VoluntarySwitches })),
	maybeInteger("involuntary_switches", "",
		"context switches because another process got the CPU, all processes",
		sumOfProcesses(func(p *runrecord.Process) *int64 { return p.InvoluntarySwitches })),
	maybeInteger("udp_rcvbuf_errors", "datagrams",
		"dropped by the kernel's receive buffers, machine-wide",
		receiveBufferErrors),
}

// sumOfProcesses returns a function that adds up one counter over all processes of a run.
func sumOfProcesses(counter func(*runrecord.Process) *int64) func(run) *int64 {
	return func(r run) *int64 { return r.SumOfProcesses(counter) }
}

func receiveBufferErrors(r run) *int64 {
	if r.UDP == nil {
		return nil
	}
	return &r.UDP.RcvbufErrors
}
