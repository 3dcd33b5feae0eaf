package trial

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/observe"
)

// journal has the phases of a running trial, and what has gone wrong in them. It is the one observation to which all parts of the trial
// add, because each must know whether another has ended the trial.
type journal struct {
	observe.Timeline
	observe.Course

	phaseNs *int64        // the field of Phases for the present phase
	runID   func() string // gives the trial its id at the first call
}

func newJournal() *journal {
	j := &journal{runID: sync.OnceValue(func() string { return uuid.Must(uuid.NewV7()).String() })}
	j.Started, j.phaseNs = time.Now(), &j.Phases.StartNs
	return j
}

// enter ends the present phase, and begins the one that has the given field of j.Phases. It brings j.Took up to date.
func (j *journal) enter(phaseNs *int64) {
	took := time.Since(j.Started)
	*j.phaseNs += int64(took - j.Took)
	j.phaseNs, j.Took = phaseNs, took
}

// Add takes reasons and warnings alike.
func (j *journal) Add(found ...finding.Finding) { j.Findings = append(j.Findings, found...) }

// addFirst is Add for findings that explain the others, and so stand in the first line.
func (j *journal) addFirst(found ...finding.Finding) { j.Findings = slices.Concat(found, j.Findings) }

// Invalidate marks the result of the trial as untrustworthy, for the given reason. It does not end the trial.
func (j *journal) Invalidate(code finding.Code, format string, args ...any) {
	j.Add(code.Reason(format, args...))
}

func (j *journal) Warn(code finding.Code, format string, args ...any) {
	j.Add(code.Warning(format, args...))
}

// cutOff ends the trial because the system has ended the streams of a client.
func (j *journal) cutOff() { j.Aborted, j.ClientCutOff = true, true }

// interrupt notes that the context of Run was cancelled, which invalidates the trial.
func (j *journal) interrupt() {
	if !j.Interrupted {
		j.Interrupted = true
		j.Add(finding.Interruption())
	}
}

// judgeEndSignal records why the trial ended early if a child process received a termination signal.
func (j *journal) judgeEndSignal(ctx context.Context) {
	if j.EndSignal == "" || j.Interrupted {
		return
	}
	if ctx.Err() != nil { // this process was signalled too, perhaps by a supervisor
		j.interrupt()
		return
	}
	j.Invalidate(finding.CodeSignalled, "%s", j.EndSignal)
}

// stopForRoom notes that the guard has ended the load with err.
func (j *journal) stopForRoom(err error) {
	f := finding.CodeOf(err).Reason("%v", err)
	if hinted, ok := errors.AsType[*cli.UsageError](err); ok {
		f.Hint = hinted.Hint
	}
	j.stopForOthers(f)
}

// stopForOthers notes that the load has ended for the sake of the server's other users.
func (j *journal) stopForOthers(f finding.Finding) {
	j.SparedOthers = true
	j.addFirst(f)
}
