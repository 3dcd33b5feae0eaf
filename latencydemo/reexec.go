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

// restartWithClients makes --system work for NATS, MQTT and Redis, whose clients are linked only into a latencydemo built with
// -tags systems. If this binary lacks the client for c.System, restartWithClients finds or builds the tagged binary and
// executes it with the same arguments, replacing this process.
//
// It returns nil if no restart is needed. After a successful restart it does not return.
func restartWithClients(ctx context.Context, c workload.Case, stderr io.Writer) error {
	if c.System == workload.SystemFelix || system.Find(c.System) != nil {
		return nil
	}
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the clients of %s: %w", c.System, err)
	}
	program := session.WithSystems(exe) // by default, look in the systems directory next to this binary

	// A child process that runs one benchmark of a series must use the binary that was built for the series.
	isChild := os.Getenv(host.LockHeldEnv) != ""
	if !isChild {
		logLine := func(text string) { fmt.Fprintf(stderr, "latencydemo: %s\n", text) }
		built, err := session.BuildSystems(ctx, logLine)
		if err != nil {
			return fmt.Errorf("the clients of %s: %w", c.System, err)
		}
		if built != "" { // empty outside a source checkout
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
