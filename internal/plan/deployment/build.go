package deployment

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"felix/internal/cli"
	"felix/internal/machine/subprocess"
	"felix/internal/small/secret"
)

// RunBuild runs t.Build in t.Dir, if there is such a command. Call it once, before the first trial.
func (t Target) RunBuild(ctx context.Context) error {
	if t.Build == "" {
		return nil
	}
	out, err := Shell(ctx, t.Build, t.Dir(), os.Environ())
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	const maxLines = 20
	lines := strings.Split(strings.TrimSpace(secret.HideOutput(string(out), "--build", t.Build)), "\n")
	return cli.Usagef("correct the command, or the code that it builds", "--build %q: %w: %s",
		secret.Command(t.Build), err, strings.Join(lines[max(0, len(lines)-maxLines):], "\n"))
}

// Shell runs a command of the user in dir and returns its output. The command gets its own process group, so that
// cancelling ctx kills the compilers too.
func Shell(ctx context.Context, command, dir string, environ []string) ([]byte, error) {
	// OwnGroup also makes the kernel kill the command when the starting thread exits, so pin this
	// goroutine to its thread until the command is done.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	script, scriptEnv := secret.Script(command)
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Dir = dir
	cmd.Env = append(secret.WithoutOurs(environ), scriptEnv...)
	cmd.SysProcAttr = subprocess.OwnGroup()
	cmd.WaitDelay = subprocess.OutputGrace
	cmd.Cancel = func() error {
		subprocess.KillGroup(cmd.Process)
		return nil
	}
	return cmd.CombinedOutput()
}
