package other

import (
	"bytes"
	"cmp"
	"context"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"felix/internal/machine/subprocess"
	"felix/internal/record/finding"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/usage"
)

// end stops the server's processes, and notes in r if they did not end as those of a sound server do.
func (s *serverProcess) end(ctx context.Context, r *role.Result) {
	endedFirst := s.kept.HasExited()
	patience, enough := s.stopTimeout(ctx)
	containers := s.stopContainers(ctx, patience)
	neededKill := s.kept.Stop(patience) || containers.neededKill
	if s.killed != nil && s.killed.Load() { // by --fault
		return
	}
	if neededKill && enough {
		r.Warn = append(r.Warn, finding.CodeNeededKill.Warning("the server still ran %v after SIGTERM, and got SIGKILL", patience.Round(time.Second)))
	}
	status := cmp.Or(containers.status, s.kept.Status())
	switch report := s.output.report.Load(); {
	case report != nil:
		how, _ := s.kept.Ending()
		r.Crash = how + ", and a sanitizer has reported: " + strings.ToValidUTF8(secret.HideOutput(*report), "?")
	case endedFirst:
		r.Crash = s.howEnded()
	case containers.early || s.crashed(status, neededKill):
		r.Crash = cmp.Or(containers.how, s.howEnded())
	case !s.obeyed(status, neededKill):
		r.Warn = append(r.Warn, finding.CodeUncleanExit.Warning("after SIGTERM the server ended with %s", cmp.Or(containers.how, s.howEnded())))
		return
	default:
		return
	}
	r.Printed = s.lastOutput()
	r.Warn = append(r.Warn, finding.CodeServerOutput.Warning("the last lines that the server printed: %s", strings.Join(s.lastLines(), " | ")))
}

// stopTimeout returns how long the server may take to end, and whether that is enough for a sound one. A system that starts
// slowly also ends slowly. That is worth the wait only for the user's own command.
func (s *serverProcess) stopTimeout(ctx context.Context) (patience time.Duration, enough bool) {
	if s.trial.Case.System.Traits().StartTimeout == 0 {
		return serverStopTimeout, true
	}
	if deadline, ok := ctx.Deadline(); ok && s.serve.Command != "" && time.Until(deadline) > 2*serverStopTimeout {
		return min(time.Until(deadline), role.CloseTimeout), true
	}
	return serverStopTimeout, false
}

// crashed reports whether a server that was asked to end has died of another signal, or of a panic in any of its processes. An
// exit code alone proves nothing, since some sound servers answer SIGTERM with 1 or 255.
func (s *serverProcess) crashed(status int, neededKill bool) bool {
	const lastSignal = 64
	bySignal := status > subprocess.BySignal && status <= subprocess.BySignal+lastSignal
	return bySignal && !s.obeyed(status, neededKill) || status != 0 && panicLine.Match(s.output.Bytes())
}

// obeyed reports whether the server's status is one that our signals explain. A JVM or a shell exits with the status of the
// signal. A wrapper may pass SIGTERM on as SIGINT, and it may end the reader of the server's output first.
func (s *serverProcess) obeyed(status int, neededKill bool) bool {
	switch syscall.Signal(status - subprocess.BySignal) {
	case syscall.SIGTERM, syscall.SIGINT, syscall.SIGPIPE:
		return true
	case syscall.SIGKILL:
		return neededKill
	}
	return status == 0 || status == s.trial.Case.System.Traits().StopExitCode
}

var (
	panicLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |thread '.*panicked at )`)
	// sanitizerLine is in a report of the sanitizers of Clang and GCC, of Go's race detector, or of Valgrind.
	sanitizerLine = regexp.MustCompile(
		`^(==\d+== ?)?((ERROR|WARNING|SUMMARY): \w+Sanitizer: |WARNING: DATA RACE|ERROR SUMMARY: [1-9]|\S+:\d+:\d+: runtime error: )`)
)

// serverOutput keeps the end of what a server prints. A sanitizer may report long before that, and let the server go on.
type serverOutput struct {
	subprocess.Tail
	lines  usage.LineLog
	line   []byte                 // the start of the unfinished one
	report atomic.Pointer[string] // the first sanitizerLine
}

// Write must not be called concurrently.
func (o *serverOutput) Write(p []byte) (int, error) {
	const maxLine = 300
	for part := range bytes.Lines(p) {
		o.line = append(o.line, part[:min(len(part), maxLine-len(o.line))]...)
		if part[len(part)-1] != '\n' {
			break
		}
		if o.report.Load() == nil && sanitizerLine.Match(o.line) {
			o.report.Store(new(string(bytes.TrimSpace(o.line))))
		}
		o.line = o.line[:0]
	}
	_, _ = o.lines.Write(p) // never fails
	return o.Tail.Write(p)
}
