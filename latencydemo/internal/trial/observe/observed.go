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

// Observed holds everything that was seen of a trial. It is plain data, which a test can write as a literal. The runner puts it together
// from the results of its parts, and nothing changes it afterwards.
type Observed struct {
	// What identifies the trial and its circumstances.
	RunID      string
	Env        map[string]string // the variables that can change a result
	Build      build.Identity
	Facts      host.Info                          // of the runner's machine
	Machine    role.MachineResult                 // what that machine did
	Interfaces map[netip.Addr]runrecord.Interface // of that machine, by the local addresses of its connections
	Machines   *ranks.Map                         // the machines of all ranks; nil for a local trial
	Learnt     *runplan.Learnt                    // nil if the trial has not begun

	Timeline
	Course
	Load
	FinalRead
	Sampled
	Crowd CrowdSeen

	// What the processes reported at the end.
	Results   Results
	Processes []role.ProcessResult // the runner first
	Profiles  map[string][]byte    // by file name

	// What was seen within the server.
	Heard         asking.Heard // from the server about itself
	UnprovenPages []string     // the hosts of --broker-admin whose metrics may be those of an exporter
	ServerLines   []role.PrintedLine
	ServerProfile cputime.Timeline // nil without a CPU profile
}

// Timeline has the times of the phases.
type Timeline struct {
	Started time.Time
	Took    time.Duration        // the whole trial
	Phases  runrecord.PhaseTimes // the parts of Took

	MeasureStart     int64     // in ns on the clock that all processes share; 0 until the warm-up is over
	MeasureStartTime time.Time // MeasureStart as a clock time
	ProfileStart     int64     // of the first cycle of a rate profile, a little after MeasureStart; otherwise 0
	DrainEnd         int64     // when the wait for the last deliveries (the drain) ended, in ns on the same clock
}

// Course has the ways in which a trial has gone wrong.
type Course struct {
	Findings finding.Findings // what the runner has found already, in addition to the warnings of the plan

	Interrupted  bool   // the user ended it
	Aborted      bool   // a process died or failed, so the remaining messages are not awaited
	OutOfTime    bool   // the bench stopped waiting while messages may still have been on their way
	SparedOthers bool   // the bench stopped the load, because a server in use was nearly full, or others published too
	ClientCutOff bool   // the system ended a client's streams, although all processes are alive
	EndSignal    string // describes the first termination signal that a child received; "" for none
	GaveUp       string // why the wait for the last deliveries ended without them; may be ""
	LoginRefused string // see role.Progress; of the side that has said so first
}

// Load is what the runner has seen while it followed the messages.
type Load struct {
	control.Watched
	StreamsUsed    []int                     // per connection, the QUIC streams that carried a batch
	WarmupCounters *role.ServerCounts        // the broker's counters at the end of the warm-up; nil if unknown
	LastSubs       []role.SubscriberProgress // the most recent progress of the subscribers
	// PeakBacklog is the maximum of the bytes published but not yet delivered. It is 0 unless all clients run in the runner.
	PeakBacklog int64
	Ends        EndsSeen // zero unless a path has missing deliveries
}

// FinalRead is the search for missing messages in a server that stores.
type FinalRead struct {
	Searches      map[string]*finalread.Search // by subscriber; nil unless a system that stores has missing messages
	NearSearches  map[string]*finalread.Search // likewise, at the near end of a path
	ReplySearches map[int]*finalread.Search    // by the index of a group; empty unless such a system has missing replies
	Owed          map[string]int64             // by subscriber: at most so many of its messages may still go from the near end to the bridge
	ReadExactly   bool                         // the driver is a driver.ExactReader
	SearchFailure string                       // why a search is not complete
}

// Sampled is what the kernel of the runner's machine has shown of the server and the clients.
type Sampled struct {
	Readings     []meters.Reading // of the sampler, on the shared clock
	Activity     role.Activity
	LocalServer  role.LocalServerResult
	ServerMemory *runrecord.ServerMemory // nil if unknown
	ServerEnds   []meters.TCPEnd         // of the connections of other ranks, if the server is on this machine
}

// CrowdSeen is what the runner has seen of the server's memory in a case with a crowd. See runrecord.Crowd.
type CrowdSeen struct{ ServerBytesBefore, ServerBytesAfter *int64 }

// Results holds the final reports of the sides.
type Results struct {
	Broker, Subs, Pubs, Link *role.Result       // nil if the process was lost or the trial has no such side
	Crowd                    *role.Result       // likewise
	Counters                 *role.ServerCounts // read after publishers and subscribers were closed
}

// EndsSeen is what the servers of a path have told about its missing deliveries.
type EndsSeen struct {
	Waited                  time.Duration // without a delivery, before the trial gave up
	NearDropped, FarDropped int64         // since the trial began; 0 if unknown
}

func (t *Timeline) ReachedMeasuring() bool { return t.MeasureStart != 0 }

// WasCutShort reports whether the user, a failure, a limit or a signal to a child process has ended the trial.
func (c *Course) WasCutShort() bool {
	return c.Interrupted || c.Aborted || c.OutOfTime || c.SparedOthers || c.EndSignal != ""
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
func (t *Timeline) ClientsStart() int64 { return max(t.MeasureStart, t.ProfileStart) }
