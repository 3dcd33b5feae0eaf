package trial

import (
	"fmt"
	"net/netip"
	"time"

	"felix/internal/build"
	"felix/internal/host"
	"felix/internal/runrecord"
)

// Observed holds everything that was seen of a trial. It is plain data: the runner fills it in, and a test can write it as a
// literal.
type Observed struct {
	// What identifies the trial and its circumstances.
	runID      string
	env        map[string]string // the variables that can change a result
	build      build.Identity
	facts      host.Info                          // of the runner's machine
	machine    machineResult                      // what that machine did
	interfaces map[netip.Addr]runrecord.Interface // of that machine, by the local addresses of its connections
	machines   *machineMap                        // the machines of all ranks; nil for a local trial

	// The times of the phases.
	started      time.Time
	took         time.Duration // the whole trial
	measureStart int64         // in ns on the clock that all processes share; 0 until the warm-up is over
	drainEnd     int64         // when the wait for the last deliveries (the drain) ended, in ns on the same clock

	// What the phases observed.
	streamsUsed    []int                // per connection, the QUIC streams that carried a batch
	warmupCounters *serverCounts        // the broker's counters at the end of the warm-up; nil if unknown
	lastSubs       []subscriberProgress // the most recent progress of the subscribers
	fellBehind     bool                 // a ramp ended because the system could no longer follow it
	// peakBacklog is the maximum of the bytes published but not yet delivered. It is 0 unless all
	// clients run in the runner.
	peakBacklog int64

	// Ways in which a trial can go wrong.
	interrupted  bool   // the user ended it
	aborted      bool   // a process died or failed, so the remaining messages are not awaited
	clientCutOff bool   // the system ended a client's streams, although all processes are alive
	endSignal    string // describes the first termination signal that a child received; "" for none

	// What the processes reported at the end.
	results   results
	processes []processResult   // the runner first
	profiles  map[string][]byte // by file name

	// What the runner has found already.
	reasons  []string // why the result is invalid
	warnings []string
}

// results holds the final reports of the sides.
type results struct {
	broker, subs, pubs, link *roleResult   // nil if the process was lost or the trial has no such side
	counters                 *serverCounts // read after publishers and subscribers were closed
}

func (o *Observed) reachedMeasuring() bool { return o.measureStart != 0 }

// invalidate marks the result of the trial as untrustworthy, for the given reason. It does not end the trial.
func (o *Observed) invalidate(format string, args ...any) {
	o.reasons = append(o.reasons, fmt.Sprintf(format, args...))
}

func (o *Observed) warn(format string, args ...any) {
	o.warnings = append(o.warnings, fmt.Sprintf(format, args...))
}

// wasCutShort reports whether the user, a failure or a signal to a child process has ended the trial.
func (o *Observed) wasCutShort() bool {
	return o.interrupted || o.aborted || o.endSignal != ""
}
