package trial

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/machine/subprocess"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
)

// saboteur causes the fault of a trial when its watch says so.
type saboteur struct {
	*clients
	watch   *control.FaultWatch
	outages *outageFollower
	access  *role.Access
	cancel  context.CancelFunc // nil until the fault has begun
	done    chan error         // nil unless the fault is under way
}

// faultHook causes the fault, and ends the measurement once messages flow again.
func faultHook(l *load) hook {
	s := &saboteur{clients: l.clients, watch: control.NewFaultWatch(l.plan, l.log.ClientsStart()), outages: &l.outages, access: l.system.access}
	c := &l.plan.Case
	shortest := max(l.plan.Sizes.Duration, c.Shape().Cycle(), c.Fault.At+c.Fault.Down+workload.FaultSettleTime)
	return hook{
		follow: s.follow,
		share:  func(p *polled) float64 { return fraction(p.reached.Elapsed, shortest) },
		stop:   s.stop,
		seen:   func() control.Watched { return control.Watched{Fault: s.watch} },
	}
}

// follow gives the clients' progress to the watch. It reports whether the measurement is over.
func (s *saboteur) follow(p *polled) (over bool) {
	w := s.watch
	if w.Over {
		return true
	}
	now := s.now()
	if finding := s.step(now, p.pub, p.subs); finding.Found() {
		s.log.Add(finding)
		w.Over = true
	}
	if w.Passes(now, p.pub, s.latest.Cuts) {
		s.leaveBehind(now, p)
	}
	return w.Over
}

// leaveBehind makes any further outage an unplanned one.
func (s *saboteur) leaveBehind(now int64, p *polled) {
	s.sides.pubs.FaultPassed()
	s.sides.subs.FaultPassed()
	if s.outages.watch == nil {
		s.outages.begin()
		flow := s.flow(p.pub, p.subs)
		flow.MayRest = true
		s.outages.watch.Update(now, flow)
	}
}

// step begins the fault, notes its end, or follows the recovery. It returns why the trial cannot go on, if so.
func (s *saboteur) step(now int64, pub role.Progress, subs []role.SubscriberProgress) finding.Finding {
	w := s.watch
	if w.Due(now) {
		if losses := s.earlierLosses(subs); losses.Found() {
			if s.plan.PromisesLossless() {
				return losses
			}
			s.log.Add(losses.Allowed())
		}
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		w.StruckAt, s.cancel, s.done = now, cancel, done
		go func() { done <- s.cause(ctx) }()
	}
	select {
	case err := <-s.done:
		if s.done = nil; err != nil {
			if s.plan.Case.Fault.Kills() {
				return finding.CodeNoStart.Reason("fault: %v", err)
			}
			return finding.CodeFaultCommand.Reason("fault: %v", err)
		}
		w.EndedAt = now
	default:
	}
	return w.Update(now, pub, subs)
}

// earlierLosses describes the messages that are missing already, which the fault must not excuse.
func (s *saboteur) earlierLosses(subs []role.SubscriberProgress) finding.Finding {
	var skipped int64
	for _, sub := range subs {
		skipped += sub.Passed - sub.Measured
	}
	s.watch.SkippedBefore = skipped
	mayStillCome := s.plan.Case.Interleaved() || !s.plan.PromisesOrder() || s.plan.Promise().Order == runrecord.OrderPerSubject
	if skipped == 0 || mayStillCome || len(optional.OrZero(s.outages.watch).All) > 0 {
		return finding.Finding{}
	}
	code, fate := finding.CodeLostBeforeFault, "lost"
	if s.plan.Traits.Stores { // nobody has looked for them yet
		code, fate = finding.CodeSkippedBeforeFault, "skipped"
	}
	return code.Reason("%s %s before the fault", phrase.Plural(skipped, "delivery was", "deliveries were"), fate).Counting(skipped, 0)
}

// cause returns when the server accepts clients again, or the user's command has ended.
func (s *saboteur) cause(ctx context.Context) error {
	fault := s.plan.Case.Fault
	if fault.Kills() {
		return s.sides.broker.(role.Restarter).Restart(ctx, fault.Down) // only a server in a process of ours can be killed
	}
	env := []string{"LATENCYDEMO_SERVER_ADDR=" + s.access.Addr}
	if local, ok := s.sides.broker.(role.LocalServer); ok && local.ServerPID() != 0 {
		env = append(env, "LATENCYDEMO_SERVER_PID="+strconv.Itoa(local.ServerPID()))
	}
	if prepared := s.access.Prepared; prepared != nil {
		env = append(env, prepared.Env...)
	}
	return runFaultCommand(ctx, secret.Reveal(fault.Run), env, s.plan.Case.TimerSlack.ForCommands())
}

// stop ends a fault that is still under way.
func (s *saboteur) stop() {
	if s.log.Interrupted && s.watch.Disturbed() {
		s.log.Aborted = true // or the drain and each side would wait for a server that is down
	}
	if s.cancel != nil {
		s.cancel()
	}
	if s.done != nil && <-s.done != nil && !s.plan.Case.Fault.Kills() {
		s.log.Warn(finding.CodeFaultCommand, "fault: the command was stopped before its end: check the state of the server")
	}
}

// runFaultCommand runs a shell command to its end. What it leaves running, such as the restarted server, stays.
func runFaultCommand(ctx context.Context, command string, env []string, slack time.Duration) error {
	output, err := os.CreateTemp("", "latencydemo-fault-") // such a server would die of a pipe that has lost its reader
	if err != nil {
		return err
	}
	_ = os.Remove(output.Name()) // at worst, a temporary file is left behind
	defer output.Close()
	script, scriptEnv := secret.Script(command)
	cmd := exec.Command("sh", "-c", script)
	cmd.Stdout, cmd.Stderr = output, output
	cmd.Env = slices.Concat(secret.WithoutOurs(os.Environ()), env, scriptEnv)
	process, err := subprocess.StartWithSlack(cmd, slack)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, workload.MaxFaultTime, fmt.Errorf("the command took more than %v", workload.MaxFaultTime))
	defer cancel()
	select {
	case <-process.Exited:
	case <-ctx.Done():
		const timeToCleanUp = 3 * time.Second
		subprocess.TerminateGroup(cmd.Process)
		process.AwaitOrKill(timeToCleanUp, nil)
		return context.Cause(ctx)
	}
	if cmd.ProcessState.Success() {
		return nil
	}
	said := secret.HideOutput(lastLine(output))
	return errors.New(strings.TrimSuffix(fmt.Sprintf("the command ended with %v: %s", cmd.ProcessState, said), ": "))
}

// lastLine returns the end of the last line that is not empty.
func lastLine(f *os.File) string {
	const maxBytes = 300
	size, _ := f.Seek(0, io.SeekEnd) // after an error there is no line
	tail := make([]byte, min(size, maxBytes))
	n, _ := f.ReadAt(tail, size-int64(len(tail)))
	tail = bytes.TrimSpace(tail[:n])
	return strings.ToValidUTF8(string(tail[bytes.LastIndexByte(tail, '\n')+1:]), "?")
}
