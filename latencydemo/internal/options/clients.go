package options

import (
	"context"
	"fmt"
	"io"
	"os"
	"syscall"

	"felix/internal/cli"
	"felix/internal/session/builds"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

// RestartWithClients makes --system work for NATS, MQTT and Redis, whose clients are linked only into
// a latencydemo built with -tags systems. If this binary lacks the client for c.System, the process
// is replaced by the tagged binary, with the same arguments.
//
// It returns nil if no restart is needed. After a successful restart it does not return.
func RestartWithClients(ctx context.Context, c workload.Case, stderr io.Writer) error {
	hasClient := c.System == workload.SystemFelix || system.Find(c.System) != nil
	if hasClient {
		return nil
	}
	program, err := binaryWithClients(ctx, c.System, stderr)
	if err != nil {
		return err
	}
	if _, err := os.Stat(program); err != nil {
		buildCommand := "go build -tags systems -o " + program + " ./latencydemo"
		return cli.Usagef("run it in a checkout, which builds them, or: "+buildCommand,
			"--system %s: this latencydemo was built without the clients of other systems", c.System)
	}
	err = syscall.Exec(program, os.Args, os.Environ()) // returns only if it fails
	return fmt.Errorf("%s: %w", program, err)
}

// binaryWithClients returns the path of the tagged binary. In a source checkout, it builds that
// binary. Elsewhere the path is in the systems directory next to this executable, and may not exist.
func binaryWithClients(ctx context.Context, wanted workload.System, stderr io.Writer) (string, error) {
	exe, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find the clients of %s: %w", wanted, err)
	}
	prebuilt := builds.WithSystems(exe)
	if IsChildProcess() {
		// This process runs one benchmark of a series, and must use the binary built for the series.
		return prebuilt, nil
	}
	logLine := func(text string) { fmt.Fprintf(stderr, "latencydemo: %s\n", text) }
	built, err := builds.BuildSystems(ctx, logLine)
	if err != nil {
		return "", fmt.Errorf("the clients of %s: %w", wanted, err)
	}
	if built == "" { // not in a source checkout
		return prebuilt, nil
	}
	return built, nil
}
