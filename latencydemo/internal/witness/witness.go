// Package witness is a second opinion on the bench's latencies: a minimal client, and a small server that both it and the bench
// can measure. It imports nothing of this module, so that it cannot share a mistake with the bench.
//
// Client and server are processes of their own, and speak Redis's PUBLISH and SUBSCRIBE over loopback.
package witness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
)

// The first arguments that make a program the client or the server.
const (
	clientArg = "witness-client"
	serverArg = "witness-server"
)

// ServerCommand returns the command of a server. It prints its port in one line, and serves until its input ends. The program must
// call Main.
func ServerCommand(ctx context.Context, program string) *exec.Cmd {
	return command(ctx, program, serverArg)
}

// ClientCommand returns the command of a client. It reads a Job and prints a Reading, both as JSON. It waits for the server
// until ctx ends.
func ClientCommand(ctx context.Context, program string) *exec.Cmd {
	return command(ctx, program, clientArg)
}

// command keeps Go's runtime out of the way: one thread works, and neither a collector nor a signal interrupts it.
func command(ctx context.Context, program, arg string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, arg)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=off", "GODEBUG=asyncpreemptoff=1")
	return cmd
}

// Main plays the client or the server, if args ask for one of them.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) (code int, played bool) {
	if len(args) != 1 {
		return 0, false
	}
	var err error
	switch args[0] {
	case clientArg:
		err = playClient(stdin, stdout)
	case serverArg:
		err = playServer(stdout)
	default:
		return 0, false
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 1, true
	}
	return 0, true
}

func playClient(stdin io.Reader, stdout io.Writer) error {
	var job Job
	if err := json.NewDecoder(stdin).Decode(&job); err != nil {
		return err
	}
	if job.Interval <= 0 || job.Messages <= 0 || job.Warmup < 0 || job.Payload < numberBytes {
		return errors.New("the job needs an interval, messages and a payload")
	}
	reading, err := job.measure()
	if err != nil {
		return err
	}
	return json.NewEncoder(stdout).Encode(reading)
}
