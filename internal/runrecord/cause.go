package runrecord

import (
	"regexp"
	"slices"
	"strings"

	"felix/internal/optional"
)

// Cause says why a trial is not valid. It is a disturbance, which says nothing about the system, or else a fault.
type Cause string

// Faults of the system. A trial that shows several has the first: a crash explains the messages that went with it.
const (
	CauseNoStart     Cause = "no start"
	CauseCrash       Cause = "crash"
	CauseHang        Cause = "hang"
	CauseCorrupt     Cause = "corrupt messages"
	CauseDoubled     Cause = "doubled messages"
	CauseReordered   Cause = "reordered messages"
	CauseRefused     Cause = "refused messages"
	CauseLost        Cause = "lost messages"
	CauseUndelivered Cause = "undelivered messages" // missing, but not shown to be lost
	CauseCutOff      Cause = "client cut off"
	CauseBehind      Cause = "fell behind" // the system did not carry the load
	// CauseUnexplained counts as a fault, because nothing shows that the system was sound.
	CauseUnexplained Cause = "unexplained"
)

// Disturbances.
const (
	CauseInterrupted   Cause = "interrupted"
	CauseSuspended     Cause = "suspension"
	CauseUnfairSlices  Cause = "unfair slices"
	CauseLateGenerator Cause = "late generator"
	CauseUnchecked     Cause = "no final read" // nothing is known to be missing, or to be there
)

// causeSigns lists the causes in order of precedence, each with a pattern of its reasons. Stored records hold the wording of
// their release, so a pattern is never removed.
var causeSigns = []causeSign{
	sign(CauseNoStart, `did not start|before clients could connect|no client could connect to the server`),
	sign(CauseNoStart, `(?s)^no result: attempt [^\n]*exit code 2: .*\n[^\n]*hint: `), // latencydemo has refused the server
	sign(CauseCrash, `^the [^:]* ended: |server was lost|broker died|failed while stopping`),
	sign(CauseHang, `(^|: )stalled:|^not-recovered:|it hangs|killed at the timeout|did not end within`),
	sign(CauseCrash, `^(no result|after its record):`),
	sign(CauseCorrupt, `corrupt messages|messages of another run or stream`),
	sign(CauseDoubled, `duplicate messages|late or duplicate`),
	sign(CauseReordered, `messages reordered`),
	sign(CauseRefused, `^refused:`),
	sign(CauseCutOff, `^(publishing failed|unconfirmed):|^[^:]* ended: `),
	sign(CauseBehind, `^stopped waiting for`),
	sign(CauseLost, `messages (lost|unaccounted)`),
	sign(CauseUndelivered, `^(not-delivered|not-verified):|^nothing was (delivered|acked|written)|messages missing|an unknown number of messages`),
	sign(CauseBehind, `^(rate-not-achieved|rate-not-sustained|buffer-absorbed|backlog-[a-z-]+):`),
	{cause: CauseUnexplained}, // whatever matches no pattern
	sign(CauseInterrupted, `^interrupted$`),
	sign(CauseSuspended, `^suspended:`),
	sign(CauseUnfairSlices, `^unfair slices:`),
	sign(CauseLateGenerator, `^(generator-bound|busy machine):`),
	sign(CauseUnchecked, `^not-checked:`),
}

type causeSign struct {
	cause   Cause
	pattern *regexp.Regexp
}

func sign(cause Cause, pattern string) causeSign {
	return causeSign{cause, regexp.MustCompile(pattern)}
}

// IsFault reports whether c is a fault of the system. That includes any cause that this build does not know.
func (c Cause) IsFault() bool {
	return !slices.Contains([]Cause{"", CauseInterrupted, CauseSuspended, CauseUnfairSlices, CauseLateGenerator, CauseUnchecked}, c)
}

// Why returns the cause of a trial that is not valid, and the reason that shows it. The cause is "" for a valid trial. A
// disturbance never hides a fault. But an interruption stops processes and leaves messages under way, so then only what
// has arrived wrongly counts.
func (r *Record) Why() (cause Cause, reason string) {
	if r.Outcome() == Valid {
		return "", ""
	}
	cause, reason = CauseUnexplained, "no reason given"
	reasons := r.Reasons
	if r.Error != nil {
		reasons = append(slices.Clip(reasons), *r.Error)
	}
	best := len(causeSigns)
	if r.Interrupted {
		cause, reason = CauseInterrupted, string(CauseInterrupted)
	}
	for _, text := range reasons {
		i := signOf(text)
		c := causeSigns[i].cause
		if arrived := c == CauseCorrupt || c == CauseDoubled || c == CauseReordered; i < best && (arrived || !r.Interrupted) {
			best, cause = i, c
			reason, _, _ = strings.Cut(text, "\n")
		}
	}
	return cause, reason
}

// HasFault reports whether the trial shows a fault of the system. A nil r stands for a missing trial, and shows none.
func (r *Record) HasFault() bool {
	if r == nil {
		return false
	}
	cause, _ := r.Why()
	return cause.IsFault()
}

// signOf returns the index in causeSigns of the entry that a reason belongs to.
func signOf(reason string) (index int) {
	for i, s := range causeSigns {
		if s.pattern == nil {
			index = i
		} else if s.pattern.MatchString(reason) {
			return i
		}
	}
	return index
}

// CrashAtEnd begins the reason for a server that has crashed after its last message.
const CrashAtEnd = "the server failed while stopping: "

// LastLinesWarning begins the warning that holds the end of the output of a server that has ended by itself.
const LastLinesWarning = "the last lines that the server printed: "

// LastOutput returns what the server, or the trial that left no record, printed last. It is "" if the record holds none of it.
func (r *Record) LastOutput() string {
	if r.ServerOutput != "" {
		return r.ServerOutput
	}
	for _, w := range r.Warnings {
		if lines, found := strings.CutPrefix(w, LastLinesWarning); found {
			return strings.ReplaceAll(lines, " | ", "\n")
		}
	}
	_, printed, _ := strings.Cut(optional.OrZero(r.Error), "\n")
	if _, ofServer, found := strings.Cut(printed, "output of the server:\n"); found {
		printed, _, _ = strings.Cut(ofServer, "\nlatencydemo: ")
	}
	return printed
}

// Outcome returns how the trial ended.
func (r *Record) Outcome() Outcome {
	switch {
	case r.Interrupted:
		return Interrupted
	case r.Error != nil:
		return Failed
	case !r.Valid:
		return Invalid
	}
	return Valid
}

// ReasonKinds returns the distinct reasons why a record is not valid, sorted. It strips the
// details, so that the same reason can be counted across trials.
func (r *Record) ReasonKinds() []string {
	var kinds []string
	for _, reason := range r.Reasons {
		kind := kindOfReason(reason)
		if strings.HasPrefix(kind, "subscriber ") || strings.HasPrefix(kind, "group ") { // names only the witness
			kind = string(causeSigns[signOf(reason)].cause)
		}
		kinds = append(kinds, kind)
	}
	if len(kinds) == 0 && r.Error != nil {
		kinds = append(kinds, kindOfReason(*r.Error))
	}
	if len(kinds) == 0 {
		kinds = append(kinds, "no reason given")
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// kindOfReason returns the first line of a reason, up to the first colon if there is one. For
// example, "undersized: 12.0 MB published" becomes "undersized".
func kindOfReason(reason string) string {
	reason, _, _ = strings.Cut(reason, "\n")
	if kind, _, ok := strings.Cut(reason, ":"); ok && kind != "" {
		return kind
	}
	return reason
}

// LinkWasSlow reports whether the emulated link added more delay or loss than configured.
func (r *Record) LinkWasSlow() bool {
	return slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.HasPrefix(w, SlowLinkWarning) })
}
