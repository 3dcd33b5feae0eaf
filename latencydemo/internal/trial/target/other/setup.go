package other

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/machine/container"
	"felix/internal/machine/subprocess"
	"felix/internal/record/finding"
	"felix/internal/small/secret"
)

// runSetup runs the command of --setup, if there is one, against the server, which must be ready. Nothing that the command has
// started outlives it, so none of it runs during the measurement.
func (s *serverProcess) runSetup(ctx context.Context) (err error) {
	if s.trial.Case.Setup == "" {
		return nil
	}
	if _, err := os.Stat(cmp.Or(s.serve.Dir, ".")); err != nil { // the error of Keep would name another file
		return setupError("correct --serve-dir", "%v", err)
	}
	dir, err := os.MkdirTemp("", "latencydemo-setup-")
	if err != nil {
		return err
	}
	owner, err := container.NewOwner(dir, nil, "")
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	defer func() { err = cmp.Or(err, owner.Close(context.WithoutCancel(ctx))) }()
	var output subprocess.Tail
	cmd := s.setupCommand()
	cmd.Env = append(cmd.Env, owner.PathEnv())
	cmd.Stdout, cmd.Stderr = &output, &output
	setup, err := subprocess.Keep(cmd, s.trial.Case.TimerSlack.ForCommands())
	if err != nil {
		return fmt.Errorf("start the command of --setup: %w", err)
	}
	timer := time.NewTimer(s.serve.SetupTimeout)
	defer timer.Stop()
	var timedOut bool
	select {
	case <-setup.Exited:
	case <-s.kept.Exited:
	case <-ctx.Done():
	case <-timer.C:
		timedOut = true
	}
	setup.Kill()

	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case setup.Status() == 0 && !s.kept.HasExited():
		return nil
	case s.endsSoon():
		s.printOutput()
		return cli.Usagef("see what the server printed", "the server ended during --setup: %s", s.howEnded())
	}
	lines := lastLinesOf(output.Bytes())
	last := lines[len(lines)-1]
	if last != "" {
		fmt.Fprintf(os.Stderr, "output of --setup:\n%s\n", strings.Join(lines, "\n"))
		last = ": " + last
	}
	if timedOut {
		return setupError("--ready-timeout gives it more time", "the command did not end within %v%s", s.serve.SetupTimeout, last)
	}
	how, _ := setup.Ending()
	return setupError("it must end with exit code 0; the server is at {host}:{port}, and its certificate in {cert}",
		"the command ended with %s%s", how, last)
}

func (s *serverProcess) setupCommand() *exec.Cmd {
	secret.LearnCommand(s.serve.Setup) // it may print the variables that it names
	all := maps.Clone(s.placeholders)
	all["stream"] = s.serve.Stream
	script, scriptEnv := secret.Script(all.fill(s.serve.Setup))
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir = s.serve.Dir
	cmd.Env = append(secret.WithoutOurs(os.Environ()), "LATENCYDEMO_SERVER_ADDR="+s.access.Addr)
	cmd.Env = slices.Concat(cmd.Env, s.variables(), all.env(), scriptEnv)
	if s.process.Find("tcp", s.access.Addr); s.process.PID != 0 {
		cmd.Env = append(cmd.Env, "LATENCYDEMO_SERVER_PID="+strconv.Itoa(s.process.PID))
	}
	return cmd
}

// endsSoon reports whether the server has ended or is about to. Its clients notice a crash before its keeper reports it.
func (s *serverProcess) endsSoon() bool {
	const patience = 500 * time.Millisecond
	select {
	case <-s.kept.Exited:
		return true
	case <-time.After(patience):
		return false
	}
}

// setupError returns a usage error that blames the case, not the server.
func setupError(hint, format string, args ...any) error {
	return &cli.UsageError{Err: finding.CodeSetupCommand.Errorf("--setup: "+format, args...), Hint: hint}
}
