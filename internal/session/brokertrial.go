package session

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"felix/internal/cli"
	"felix/internal/host"
)

// runTrial performs one benchmark run against a separate broker: it starts the broker, runs the
// latencydemo process p, and stops the broker. It adds the broker's address to p.Args.
//
// A broker failure is reported in Ending.BrokerFailure and not as an error, so that the trial still
// gets a record.
func (b *Broker) runTrial(s *Session, t Trial, p *Process) (*Ending, error) {
	dir := s.brokerDir(t.Arm)
	if err := os.RemoveAll(dir); err != nil {
		return nil, fmt.Errorf("remove the files of an unfinished trial: %w", err)
	}
	began := time.Now()
	running, err := b.startForTrial(s.Stop, t, dir)
	var startErr *startError
	if errors.As(err, &startErr) {
		return neverStarted(began, startErr), nil
	}
	if err != nil {
		return nil, err
	}

	p.Args = append(p.Args, connectionFlags(running, b.cells[t.Cell].window)...)
	p.Lost = running.exited
	e, err := p.Run(s.Stop)
	failure := running.stop(s.Stop.Hard.Done())
	if err != nil {
		return nil, err
	}
	e.BrokerFailure = failure
	if failure != "" {
		e.Output = slices.Concat(e.Output, []byte("\noutput of the broker:\n"), running.printed.Bytes())
	}
	return e, nil
}

// startForTrial starts a broker with the trial's settings, and pins it to its CPUs if it has any.
func (b *Broker) startForTrial(stop cli.Stops, t Trial, dir string) (*brokerd, error) {
	var cpus []int
	if len(t.Arm.BrokerCPUs) > 0 {
		cpus = t.Arm.BrokerCPUs[t.Cell]
	}
	pinned := len(cpus) > 0
	env := t.Arm.Environ()
	if pinned {
		// Match GOMAXPROCS to the CPUs, as latencydemo does for its own broker. The variable goes
		// first, so that a value in env wins.
		env = append([]string{"GOMAXPROCS=" + strconv.Itoa(len(cpus))}, env...)
	}
	cell := &b.cells[t.Cell]
	running, err := startBroker(stop.Soft, b.Binary, dir, cell.yaml(b.Without), cell.streams, env)
	if err != nil {
		return nil, err
	}
	if pinned {
		if err := host.SetAffinityOf(running.cmd.Process.Pid, cpus); err != nil {
			running.stop(stop.Hard.Done())
			return nil, fmt.Errorf("place the broker: %w", err)
		}
	}
	return running, nil
}

// neverStarted returns the Ending of a trial whose broker did not begin to listen.
func neverStarted(began time.Time, cause *startError) *Ending {
	return &Ending{
		StartedAt:     began,
		Took:          time.Since(began),
		ExitCode:      -1,
		BrokerFailure: cause.Error(),
		NoRecord:      errors.New("the trial did not start"),
		Output:        cause.printed,
	}
}

// connectionFlags returns the flags that make latencydemo measure the running broker. window is the
// broker's connection receive window, which latencydemo cannot see; "" omits it.
func connectionFlags(running *brokerd, window string) []string {
	flags := []string{
		"--broker", running.addr,
		"--tenant", benchTenant,
		"--namespace", benchNamespace,
		"--stream", benchStream,
		"--token", filepath.Join(running.dir, "token"),
		"--tls-ca", filepath.Join(running.dir, "cert.pem"),
		"--broker-admin", running.admin,
	}
	if window != "" {
		flags = append(flags, "--send-window", window)
	}
	return flags
}
