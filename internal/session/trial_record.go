package session

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// recordOf returns the record to store for an ended trial. Normally that is the record which
// latencydemo printed. If it printed none, or that of a different workload, the result is a
// substitute that describes the failure.
//
// The record is nil if the user stopped the trial before anything was measured. The only errors are
// a full disk, a failed setup, and a running server that is gone.
func (s *Session) recordOf(t *endedTrial) (*runrecord.Record, error) {
	planned := t.GridCase()
	ending := t.Describe(t.process.Timeout)
	r := t.Record
	switch {
	case r == nil && s.stoppedByUser(t):
		return nil, nil
	case r == nil:
		if err := cmp.Or(s.fullDiskError(t.Ending), t.setupError(), s.goneServerError(t)); err != nil {
			return nil, err
		}
		r = s.substitute(t, fmt.Sprintf("%s: %s", ending, t.NoRecord))
	case r.Case.Key != planned.Case.Key():
		r = s.substitute(t, fmt.Sprintf("%s: latencydemo recorded another case: %s", ending, r.Case.Key))
	case t.failedAfterRecord():
		failure := "after its record: " + ending
		stopped := r.Valid && s.stoppedByUser(t) // our own signal is no crash
		r.Invalidate(t.code().Reason("%s", failure))
		r.Interrupted, r.Error = r.Interrupted || stopped, &failure
	}
	if cause, _ := r.Why(); cause == finding.CauseCrash && r.LastOutput() == "" { // Felix's broker prints to the trial's output
		r.ServerOutput = runrecord.ServersPart(excerpt(recordLines.ReplaceAll(t.Output, nil)))
	}
	r.Case.Key = planned.Key() // the case's key also names the varied sizes, which latencydemo does not know
	if r.Env != nil {
		maps.Copy(r.Env, planned.Env) // of which it records only some
	}
	r.Respell(t.Arm.Grid.Spelling)
	t.setBuilds(r)
	return r, nil
}

var recordLines = regexp.MustCompile(`(?m)^\{"schema".*$`)

// stoppedByUser reports whether t ended because the user stopped the session.
func (s *Session) stoppedByUser(t *endedTrial) bool {
	stoppedGracefully := s.Stop.Soft.Err() != nil && !t.TimedOut
	return t.Quit || stoppedGracefully
}

// failedAfterRecord reports whether the trial failed in a way that its record cannot know about.
// t.Record must not be nil.
func (t *endedTrial) failedAfterRecord() bool {
	unexplainedExit := t.Record.Valid && t.ExitCode != 0
	return t.TimedOut || t.BrokerFailure.Found() || unexplainedExit
}

// code returns the code for a failure of t that is in no record.
func (t *endedTrial) code() finding.Code {
	code := t.Code(t.GridCase().Case.System)
	// latencydemo ends with a message in place of a record only if it could not connect all its clients.
	neverBegan := code == finding.CodeNoStart || code == finding.CodeNoResult && t.Complaint.Message != ""
	if neverBegan && t.Record == nil && t.Arm.Target.Running() {
		return finding.CodeNotReached
	}
	return code
}

// foundNoServer reports whether t could not begin on a server that was said to be running.
func (t *endedTrial) foundNoServer() bool { return t.Arm.Target.Running() && t.refused() }

// setBuilds handles an arm with a separate broker or server, where two programs take part. It makes
// r.Build describe the program under test, and r.BenchBuild the latencydemo that measured it.
func (t *endedTrial) setBuilds(r *runrecord.Record) {
	bench := t.Arm.BenchBuild
	if bench == nil {
		return
	}
	if r == t.Record { // not a substitute, so r.Build is latencydemo's own build
		bench = new(r.Build)
	}
	r.Bench = new("head") // the arm whose latencydemo measures all arms
	r.BenchBuild = bench
	r.Build = Measured(t.Arm.Build, *bench)
}

// substitute creates a placeholder for a trial that left no usable record. It holds the failure, an
// excerpt of the output, and what is needed to run the trial again.
func (s *Session) substitute(t *endedTrial, failure string) *runrecord.Record {
	message := fmt.Sprintf("no result: attempt %d of %d: %s", t.Attempt, t.Attempts, failure)
	if output := excerpt(t.Output); output != "" {
		message += "\n" + output
	}
	r := newRecord(t.StartedAt, t.Took)
	r.Error = &message
	why := t.Describe(t.process.Timeout)
	if t.refused() && !t.BrokerFailure.Found() || t.Failure.Found() {
		why = failure
	}
	r.SetFindings(finding.Findings{t.code().Reason("no result: %s", why)})
	if r.HasFault() {
		r.ServerOutput = runrecord.ServersPart(excerpt(t.Output))
	}
	r.SizeGrade = string(runsize.GradeNone)

	r.Command = t.process.Args
	r.Rerun = runrecord.Rerun(t.process.Args)
	r.Env = t.Arm.recordedEnv(t.GridCase())
	r.Build = t.Arm.Build
	r.Host = s.Stored.Host

	s.describeWorkload(r, t.Trial)
	return r
}

// describeWorkload fills in what t should have measured, so that the failure in the placeholder r
// is attributed to the right workload. Each of the three sources overrides the one before it.
func (s *Session) describeWorkload(r *runrecord.Record, t Trial) {
	// The plan is the result of latencydemo's dry run.
	plan := &t.Arm.Plans[t.Case]
	r.Case = plan.Case
	r.Lossless = plan.Lossless
	r.Promise = plan.Promise
	r.Config = plan.Config

	// Completed trials of the same workload have more details than the plan.
	for _, d := range s.Done {
		earlier := d.Record
		sameWorkload := d.Arm == t.Arm && d.Case == t.Case
		if !sameWorkload || !ranToItsEnd(earlier) {
			continue
		}
		r.Case = earlier.Case
		r.Lossless = earlier.Lossless
		r.Build = earlier.Build
		if len(earlier.Config.Broker) > 0 {
			r.Config = earlier.Config
		}
	}

	// The grid has the last word: a binary from another commit may spell the workload differently.
	planned := t.GridCase()
	r.Kind = planned.Case.Kind()
	r.Latency.Kind = planned.Case.LatencyKind()
	r.Latency.Inflight = planned.Case.Inflight
	r.Case.Key = planned.Key()
	r.Case.Case = planned.Case
	if t.Arm.AtRate != nil { // the trials of a search differ in length
		r.Case.Total, r.Case.DurationNs = optional.NonZero(planned.Sizes.Total), optional.NonZero(int64(planned.Sizes.Duration))
	}
	if planned.Sizes.Seed == nil {
		r.Case.Seed = uint64(t.Slot.Trial)
	}
}

// newRecord returns the skeleton of a record that does not come from latencydemo. Its slices are
// empty rather than nil, so that they are encoded as [].
func newRecord(began time.Time, took time.Duration) *runrecord.Record {
	return &runrecord.Record{
		Schema:     runrecord.Schema,
		RunID:      store.NewSessionID(),
		StartedAt:  began.UTC(),
		DurationNs: int64(took),
		Reasons:    []string{},
		Warnings:   []string{},
		Perturbed:  []string{},
		Stages:     []runrecord.Stage{},
		Trimmed:    []string{},
		Files:      []runrecord.File{},
	}
}

// excerpt shortens output to about 2 KiB by keeping the beginning and the end. The cause of a crash
// is printed at the beginning, and the cause of other failures at the end.
func excerpt(output []byte) string {
	const maxBytes = 2 << 10
	text := strings.TrimSpace(strings.ToValidUTF8(string(output), "?"))
	if len(text) > maxBytes {
		head, tail := text[:maxBytes/2], text[len(text)-maxBytes/2:]
		text = strings.ToValidUTF8(head, "") + "\n…\n" + strings.ToValidUTF8(tail, "") // the cuts may split a rune
	}
	return text
}

// ranToItsEnd reports whether the trial has figures, valid or not.
func ranToItsEnd(r *runrecord.Record) bool { return r.Error == nil && !r.Interrupted }
