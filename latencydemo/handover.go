package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"syscall"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/session"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

// restartWithClients replaces this process by a latencydemo that has the clients of other systems, if the case needs them and
// this one was built without. Then it does not return. The new latencydemo gets the same arguments.
func restartWithClients(ctx context.Context, c workload.Case, stderr io.Writer) error {
	if c.System == workload.SystemFelix || system.Find(c.System) != nil {
		return nil
	}
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the clients of %s: %w", c.System, err)
	}
	program := session.WithSystems(exe)
	if os.Getenv(host.LockHeldEnv) == "" { // a trial of a session uses only what the session has built
		say := func(text string) { fmt.Fprintf(stderr, "latencydemo: %s\n", text) }
		built, err := session.BuildSystems(ctx, say)
		if err != nil {
			return fmt.Errorf("the clients of %s: %w", c.System, err)
		}
		if built != "" {
			program = built
		}
	}
	if _, err := os.Stat(program); err != nil {
		return cli.Usagef("run it in a checkout, which builds them, or: go build -tags systems -o "+program+" ./latencydemo",
			"--system %s: this latencydemo was built without the clients of other systems", c.System)
	}
	err = syscall.Exec(program, os.Args, os.Environ())
	return fmt.Errorf("%s: %w", program, err)
}
