// Package observe holds what the runner has seen of a trial, from which package recorder builds the record.
package observe

import (
	"net/netip"
	"slices"
	"time"

	"felix/internal/build"
	"felix/internal/machine/cputime"
	"felix/internal/machine/host"
	"felix/internal/machine/meters"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Observed holds everything that was seen of a trial. It is plain data: the runner fills it in, and a test can write it as a
// literal.
type Observed struct {
	// What identifies the trial and its circumstances.
	RunID      string
	Env        map[string]string // the variables that can change a result
	Build      build.Identity
	Facts      host.Info                          // of the runner's machine
	Machine    role.MachineResult                 // what that machine did
	Interfaces map[netip.Addr]runrecord.Interface // of that machine, by the local addresses of its connections
	Machines   *ranks.Map                         // the machines of all ranks; nil for a local trial

	// The times of the phases.
	Started      time.Time
	Took         time.Duration        // the whole trial
	Phases       runrecord.PhaseTimes // the parts of Took
	MeasureStart int64                // in ns on the clock that all processes share; 0 until the warm-up is over
	DrainEnd     int64                // when the wait for the last deliveries (the drain) ended, in ns on the same clock

	ProfileStart int64 // of the first cycle of a rate profile, a little after MeasureStart; otherwise 0

	MeasureStartTime time.Time // MeasureStart as a clock time

	// What the phases observed.
	Readings       []meters.Reading        // of the sampler, on the shared clock
	ServerMemory   *runrecord.ServerMemory // nil if unknown
	Heard          asking.Heard            // from the server about itself
	Activity       role.Activity
	UnprovenPages  []string        // the hosts of --broker-admin whose metrics may be those of an exporter
	ServerEnds     []meters.TCPEnd // of the connections of other ranks, if the server is on this machine
	LocalServer    role.LocalServerResult
	StreamsUsed    []int                     // per connection, the QUIC streams that carried a batch
	WarmupCounters *role.ServerCounts        // the broker's counters at the end of the warm-up; nil if unknown
	LastSubs       []role.SubscriberProgress // the most recent progress of the subscribers
	control.Watched
	// PeakBacklog is the maximum of the bytes published but not yet delivered. It is 0 unless all
	// clients run in the runner.
	PeakBacklog int64

	// The final read.
	GaveUp        string                       // why the wait for the last deliveries ended without them; may be ""
	Searches      map[string]*finalread.Search // by subscriber; nil unless a system that stores has missing messages
	NearSearches  map[string]*finalread.Search // likewise, at the near end of a path
	ReplySearches map[int]*finalread.Search    // by the index of a group; empty unless such a system has missing replies
	ReadExactly   bool                         // the driver is a driver.ExactReader
	SearchFailure string                       // why a search is not complete

	Ends EndsSeen // zero unless a path has missing deliveries

	// Ways in which a trial can go wrong.
	Interrupted  bool   // the user ended it
	Aborted      bool   // a process died or failed, so the remaining messages are not awaited
	OutOfTime    bool   // the bench stopped waiting while messages may still have been on their way
	NoHeadroom   bool   // the bench stopped the load, because a server in use was nearly full
	ClientCutOff bool   // the system ended a client's streams, although all processes are alive
	EndSignal    string // describes the first termination signal that a child received; "" for none

	// What the processes reported at the end.
	Results   Results
	Processes []role.ProcessResult // the runner first
	Profiles  map[string][]byte    // by file name

	// What was seen within the server.
	ServerLines   []role.PrintedLine
	ServerProfile cputime.Timeline // nil without a CPU profile

	Findings finding.Findings // what the runner has found already, in addition to the warnings of the plan
}

// Results holds the final reports of the sides.
type Results struct {
	Broker, Subs, Pubs, Link *role.Result       // nil if the process was lost or the trial has no such side
	Crowd                    *role.Result       // likewise
	Counters                 *role.ServerCounts // read after publishers and subscribers were closed
}

// EndsSeen is what the servers of a path have told about its missing deliveries.
type EndsSeen struct {
	Waited                  time.Duration    // without a delivery, before the trial gave up
	Owed                    map[string]int64 // by subscriber: at most so many of its messages may still go from the near end to the bridge
	NearDropped, FarDropped int64            // since the trial began; 0 if unknown
}

func (o *Observed) ReachedMeasuring() bool { return o.MeasureStart != 0 }

// Invalidate marks the result of the trial as untrustworthy, for the given reason. It does not end the trial.
func (o *Observed) Invalidate(code finding.Code, format string, args ...any) {
	o.Add(code.Reason(format, args...))
}

func (o *Observed) Warn(code finding.Code, format string, args ...any) {
	o.Add(code.Warning(format, args...))
}

// Add takes reasons and warnings alike.
func (o *Observed) Add(found ...finding.Finding) { o.Findings = append(o.Findings, found...) }

// WasCutShort reports whether the user, a failure, a limit or a signal to a child process has ended the trial.
func (o *Observed) WasCutShort() bool {
	return o.Interrupted || o.Aborted || o.OutOfTime || o.NoHeadroom || o.EndSignal != ""
}

// Excused returns what the whole trial excuses.
func (o *Observed) Excused(p *runplan.Plan) control.Excuses {
	e := o.Excuses(p)
	e.Losses = e.Losses || o.Findings.Has(finding.CodeSessionExpired) // its messages have gone with it
	return e
}

// MeasuredGaps returns the gaps of p that overlap the measurement, which includes the wait for the
// last deliveries.
func (o *Observed) MeasuredGaps(p role.ProcessResult) []role.GapLine {
	return slices.DeleteFunc(slices.Clone(p.Gaps), func(g role.GapLine) bool { return g.Start() >= o.DrainEnd || g.End <= o.MeasureStart })
}

// TimeoutThatEnded returns the settings of the latest timeout of a client in the last quarter of a stop, or "".
func (o *Observed) TimeoutThatEnded(stop runrecord.Stop) (settings string) {
	end := stop.AtNs + stop.Ns
	latest := end - stop.Ns/4
	for _, t := range slices.Concat(optional.OrZero(o.Results.Pubs).Timeouts, optional.OrZero(o.Results.Subs).Timeouts) {
		if latest < t.At && t.At <= end {
			latest, settings = t.At, t.Settings
		}
	}
	return settings
}

// ClientsStart returns the time with which publishers and subscribers are marked, and from which --stall counts.
func (o *Observed) ClientsStart() int64 { return max(o.MeasureStart, o.ProfileStart) }
