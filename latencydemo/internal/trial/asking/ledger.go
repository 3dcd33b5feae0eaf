package asking

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/machine/serverstats"
	"felix/internal/small/optional"
	"felix/internal/small/thin"
	"felix/latencydemo/driver"
)

// Span is a stretch of time on the clock of the trial.
type Span = causes.Span

// Account is what one node has told, as far as it can be believed.
type Account struct {
	Source     string
	AdminHost  string // of the URL of --broker-admin that was asked; "" for none
	Unverified bool   // see Node
	Process    string // see driver.SelfReport

	Steps      serverstats.Series // each from one answer to the next
	Events     []causes.Event
	Others     map[string]driver.CommandTotal // in all Steps
	CPUs       int
	Monitors   int          // the most at a time
	SlowReader string       // the latest; see driver.SelfReport
	HeapOnly   bool         // see driver.SelfReport
	TellsCPU   bool         // an answer has had a CPU time or a load
	FromGauge  bool         // the CPU time of each step rests on one reading of the load
	Heap       *driver.Heap // of the latest step
	// These count all steps, also those that were joined or forgotten.
	Answers, AnsweredNs, UsedNs int64

	Cost   time.Duration // of a question, for the node
	Costly []Span        // the questions that may have held it up

	Changes  int   // how often another process has answered than the time before
	Cached   bool  // it repeats answers without telling their age, and has never shown that it can give new ones in a row
	Failure  error // of the last question that failed
	FailedNs int64 // the time of the measurement for which the questions failed

	ChangedAt []Span // between which answers of the measurement the Changes were
	Answered  Span   // from the first answer of the measurement to the last
}

// answer is a report with its times.
type answer struct {
	driver.SelfReport
	asked Span
	at    int64 // when its figures were taken
}

// provesNoCache is the number of new answers in a row after which a repeated one is only a gap, as when the node is idle.
const provesNoCache = 3

// ledger turns the answers of a node into an Account.
type ledger struct {
	Account
	lastAsked Span    // of the answer before, even if that was a copy
	base      *answer // from which the next step counts; nil until there is one
	newInARow int     // answers that differ from the one before, up to provesNoCache
}

// identify notes which process has answered, and reports whether it is that of the answer before.
func (l *ledger) identify(process string) (same bool) {
	if same = l.Process == "" || process == l.Process; !same {
		l.Changes++
	}
	l.Process = process
	return same
}

var eventKinds = map[driver.HoldupKind]causes.EventKind{
	driver.HoldupCommand: causes.OthersCommand, driver.HoldupFork: causes.Fork, driver.HoldupSync: causes.DelayedSync,
}

func (l *ledger) add(now answer) {
	same, base, before := l.identify(now.Process), l.base, l.lastAsked
	l.lastAsked, l.CPUs, l.Monitors = now.asked, max(l.CPUs, now.CPUs), max(l.Monitors, now.Monitors)
	l.HeapOnly, l.TellsCPU = l.HeapOnly || now.HeapOnly, l.TellsCPU || now.CPU != nil || now.Load != nil
	switch l.Answered.To = now.at; {
	case base == nil:
		l.base, l.Answered.From = &now, now.at
		return
	case !same:
		l.noteChange(Span{From: base.at, To: now.at})
		l.base = &now
		return
	}
	for _, h := range now.Holdups {
		if kind, known := eventKinds[h.Kind]; known {
			l.Events = appendEvent(l.Events, causes.Event{Within: before.Including(now.asked), Ns: int64(h.Length), Kind: kind, Command: h.Command})
		}
	}
	if l.isCopy(&now) {
		return
	}
	l.base = &now
	if !now.follows(base) {
		l.Changes++
		l.noteChange(Span{From: base.at, To: now.at})
		return
	}
	l.newInARow = min(l.newInARow+1, provesNoCache)
	l.Cached = l.Cached && l.newInARow < provesNoCache
	// The figures of an answer that follows copies may have been taken at any time since the last of these.
	doubt := time.Duration(base.asked.Length() + now.asked.Length())
	if before != base.asked {
		doubt += time.Duration(now.asked.From - before.From)
	}
	l.addStep(base, &now, doubt)
}

// isCopy reports whether an answer repeats the figures of the base.
func (l *ledger) isCopy(now *answer) bool {
	const sameMoment = int64(time.Millisecond)
	base := l.base
	switch {
	case !now.At.IsZero():
		return now.At.Equal(base.At)
	case now.Age > 0:
		return now.at-base.at < sameMoment+now.asked.Length()+base.asked.Length()
	case now.CPU == nil || base.CPU == nil || *now.CPU != *base.CPU || now.Resident != base.Resident || now.Bytes != base.Bytes:
		return now.at <= base.at
	}
	// After a shorter time, a coarse counter may have stood still.
	if now.at-base.at >= int64(usualPause/2) && l.newInARow < provesNoCache {
		l.Cached, l.newInARow = true, 0
	}
	return true
}

// follows reports whether the counters of both answers can be those of one process.
func (now *answer) follows(base *answer) bool {
	fell := func(pair [2]*time.Duration) bool { return pair[0] != nil && pair[1] != nil && *pair[1] < *pair[0] }
	return !slices.ContainsFunc([][2]*time.Duration{
		{base.CPU, now.CPU}, {base.MainThread, now.MainThread}, {base.Collector, now.Collector}, {base.Disk, now.Disk},
	}, fell)
}

// addStep adds the step between two answers of one process. doubt is by how much its length may be wrong.
func (l *ledger) addStep(base, now *answer, doubt time.Duration) {
	const (
		clockTolerance = 0.1
		tick           = 20 * time.Millisecond // of a coarse clock or counter, at both ends
		mostCPUs       = 1024
		mostConns      = 1 << 16
		// A gauge tells of the second or so before it was last updated.
		gaugeLag, longestForGauge = int64(1900 * time.Millisecond), 10 * time.Second
	)
	step := serverstats.Gap(base.at, now.at)
	step.ServerRSSBytes = cmp.Or(now.Resident, serverstats.Unknown)
	length, scale := time.Duration(step.Ns), 1.0
	if length <= 0 {
		return
	}
	if !now.At.IsZero() {
		theirs := now.At.Sub(base.At)
		if theirs <= 0 || (theirs-length).Abs() > doubt+tick+time.Duration(clockTolerance*float64(length)) {
			return // its clock is wrong, or one of the answers was stale
		}
		if doubt > usualPause/2 {
			scale = float64(length) / float64(theirs)
		}
	}
	// spent returns Unknown for a counter that somebody has reset, and for more time than so many threads have had.
	spent := func(before, after *time.Duration, threads int) int64 {
		if before == nil || after == nil || *after < *before || *after-*before > time.Duration(threads)*(length+doubt+length/10+tick) {
			return serverstats.Unknown
		}
		return int64(scale * float64(*after-*before))
	}
	step.ServerCPUNs, step.MainThreadNs = spent(base.CPU, now.CPU, mostCPUs), spent(base.MainThread, now.MainThread, 1)
	step.CollectorNs, step.DiskNs = spent(base.Collector, now.Collector, 1), spent(base.Disk, now.Disk, mostCPUs)
	step.ExpiryNs, step.PausedNs = spent(base.Expiry, now.Expiry, 1), spent(base.Paused, now.Paused, mostConns)
	if step.PausedNs > 0 {
		l.SlowReader = now.SlowReader
	}
	if load := optional.OrNaN(now.Load); now.CPU == nil && 0 <= load && load <= mostCPUs && now.at-l.Answered.From >= gaugeLag && length <= longestForGauge {
		step.ServerCPUNs, l.FromGauge = int64(load*float64(length)), true
	}
	if l.Heap = now.Heap; l.Heap != nil && base.Heap != nil && l.Heap.Collections > base.Heap.Collections && l.Heap.Retained > 0 {
		step.SurvivedBytes, step.RetainedBytes = l.Heap.Survived, l.Heap.Retained
	}
	l.Steps.Add(thin.Full, step)
	l.Answers, l.AnsweredNs, l.UsedNs = l.Answers+1, l.AnsweredNs+step.Ns, l.UsedNs+max(0, step.ServerCPUNs)
	l.addOthers(base.Others, now.Others)
}

// addOthers adds the commands between two answers. It leaves out one whose counter somebody has reset.
func (l *ledger) addOthers(before, after map[string]driver.CommandTotal) {
	if before == nil {
		return
	}
	for name, total := range after {
		calls, spent := total.Calls-before[name].Calls, total.Time-before[name].Time
		if calls <= 0 || spent < 0 {
			continue
		}
		if l.Others == nil {
			l.Others = map[string]driver.CommandTotal{}
		}
		l.Others[name] = driver.CommandTotal{Calls: l.Others[name].Calls + calls, Time: l.Others[name].Time + spent}
	}
}

// appendEvent adds e to events, which are in chronological order. If they are too many, the shorter half goes.
func appendEvent(events []causes.Event, e causes.Event) []causes.Event {
	const most = 32768
	if len(events) == most {
		weight := func(e causes.Event) int64 { return cmp.Or(e.Ns, e.Within.Length()) }
		slices.SortFunc(events, func(a, b causes.Event) int { return cmp.Compare(weight(b), weight(a)) })
		events = events[:most/2]
		slices.SortFunc(events, func(a, b causes.Event) int { return cmp.Compare(a.Within.To, b.Within.To) })
	}
	return append(events, e)
}
