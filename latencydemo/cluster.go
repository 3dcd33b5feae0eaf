package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/session"
	"felix/internal/workload"
	"felix/latencydemo/internal/cluster"
	"felix/latencydemo/internal/trial"
)

// clusterWord is the first argument of a trial on several machines. It means the same as --topology cluster.
const clusterWord = "cluster"

// clusterFlags describe a trial on several machines. The user starts latencydemo on each of them, and each of these processes
// is a rank. Rank 0 leads the trial.
type clusterFlags struct {
	coordinator string       // HOST:PORT of rank 0
	rank, size  int          // the number of this process, from 0, and how many there are
	roles       trial.Layout // what each rank runs
	host        string       // name of this machine in the record
	joinTimeout time.Duration
}

// slurmPort is the port of rank 0 if Slurm starts the ranks and the user gives no --coordinator.
const slurmPort = "7420"

func (c *clusterFlags) declare(f *pflag.FlagSet) {
	f.StringVar(&c.coordinator, "coordinator", "",
		"`HOST:PORT` of rank 0 (default under Slurm: the first host, port "+slurmPort+")")
	f.IntVar(&c.rank, "rank", 0, "number of this process, from 0 (default under Slurm: its task)")
	f.IntVar(&c.size, "size", 0, "number of processes (default under Slurm: all tasks)")
	f.Var(&c.roles, "roles", "what each rank runs (default broker,pub+sub or broker,pub,sub)")
	f.StringVar(&c.host, "host", "", "name of this machine in the record (default: its host name)")
	f.DurationVar(&c.joinTimeout, "join-timeout", 2*time.Minute, "how long to wait until all ranks are there")
}

// readCluster checks the flags of a trial on several machines and sets o.cluster. It leaves o.cluster nil for a trial on one
// machine, and for --dry-run, which needs no other ranks.
func (o *options) readCluster(getenv func(string) string) error {
	if o.workload.Topology != workload.TopologyCluster {
		for _, name := range []string{"coordinator", "rank", "size", "roles", "host", "join-timeout"} {
			if o.flags.Changed(name) {
				return cli.Usagef("write it as: latencydemo cluster --"+name+" …", "--%s needs the word cluster", name)
			}
		}
		return nil
	}
	refused := ""
	switch {
	case o.repeat > 1:
		refused = "repeat"
	case o.against != workload.ProbeNone:
		refused = "against"
	case len(o.pprof) > 0:
		refused = "pprof"
	}
	if refused != "" {
		return cli.Usagef("leave it out; matrix run --launch repeats trials on several machines",
			"--%s cannot be used on several machines", refused)
	}
	if o.dryRun {
		return nil
	}
	c := &o.clusterFlags
	if err := c.setDefaults(o.flags.Changed("rank"), getenv); err != nil {
		return err
	}
	if err := c.check(); err != nil {
		return err
	}
	token, err := o.clusterToken(getenv)
	if err != nil {
		return err
	}
	o.cluster = &trial.Cluster{
		Rank: c.rank, Layout: c.roles, Coordinator: c.coordinator, Token: token, Host: c.host, Patience: c.joinTimeout,
	}
	return nil
}

// setDefaults fills in what the user did not give. If Slurm has started this process, it knows the rank and the machines.
// rankGiven tells --rank 0 from no --rank.
func (c *clusterFlags) setDefaults(rankGiven bool, getenv func(string) string) error {
	slurm, inSlurm, err := cluster.FromSlurm(getenv)
	if err != nil {
		return cli.Usagef("give --coordinator, --rank and --size", "%w", err)
	}
	if inSlurm {
		if !rankGiven {
			c.rank = slurm.Rank
		}
		c.size = cmp.Or(c.size, slurm.Size)
		c.coordinator = cmp.Or(c.coordinator, net.JoinHostPort(slurm.First, slurmPort))
		c.host = cmp.Or(c.host, slurm.Host)
	}
	if c.size == 0 {
		c.size = len(c.roles)
	}
	if len(c.roles) == 0 {
		c.roles = trial.LayoutFor(c.size)
	}
	if c.host == "" {
		if c.host, err = os.Hostname(); err != nil {
			return cli.Usagef("give --host NAME", "name of this machine: %w", err)
		}
	}
	return nil
}

// check refuses what cannot work.
func (c *clusterFlags) check() error {
	host, portText, err := net.SplitHostPort(c.coordinator)
	port, _ := strconv.Atoi(portText) // 0 if it is no number
	const highest = 65534             // because some brokers listen on the next port
	if err != nil || host == "" || port < 1 || port > highest {
		return cli.Usagef("give the name of rank 0's machine, as the others reach it, and a free port: --coordinator n1:"+slurmPort,
			"--coordinator %q: want HOST:PORT", c.coordinator)
	}
	if c.size < 2 {
		return cli.Usagef("start 2 processes or more: --size 2", "--size %d: want at least 2", c.size)
	}
	if c.rank < 0 || c.rank >= c.size {
		return cli.Usagef("number the processes from 0", "--rank %d with --size %d: want 0 to %d", c.rank, c.size, c.size-1)
	}
	if len(c.roles) != c.size {
		return cli.Usagef("name the roles of each rank: --roles broker,pub+sub",
			"--size %d with %d roles: %s", c.size, len(c.roles), c.roles)
	}
	if c.joinTimeout <= 0 {
		return cli.Usagef("2m is the default", "--join-timeout %v: want more than 0", c.joinTimeout)
	}
	return nil
}

// clusterToken reads the secret that all ranks share, from the file of --token or from the environment.
func (o *options) clusterToken(getenv func(string) string) (cluster.Token, error) {
	const hint = "write the same long secret to a file on each machine, or to " + session.TokenEnv +
		"; head -c 24 /dev/urandom | base64 makes one"
	text, from := getenv(session.TokenEnv), session.TokenEnv
	if o.tokenFile != "" {
		b, err := os.ReadFile(o.tokenFile)
		if err != nil {
			return "", cli.Usagef(hint, "--token: %w", err)
		}
		text, from = string(b), "--token "+o.tokenFile
	}
	if strings.TrimSpace(text) == "" {
		return "", cli.Usagef(hint, "the ranks need a token: give --token FILE, or set %s", session.TokenEnv)
	}
	token, err := cluster.ParseToken(text)
	if err != nil {
		return "", cli.Usagef(hint, "%s: %w", from, err)
	}
	return token, nil
}

// join takes part in a trial as a rank other than 0, which does what rank 0 says. It returns the exit code.
func join(ctx context.Context, plan *trial.Plan, stderr io.Writer) int {
	c := plan.Cluster
	fmt.Fprintf(stderr, "latencydemo: rank %d (%s): waiting for rank 0 at %s\n", c.Rank, c.Host, c.Coordinator)
	if err := trial.Join(ctx, plan); err != nil {
		return fail(stderr, err)
	}
	return exitValid
}
