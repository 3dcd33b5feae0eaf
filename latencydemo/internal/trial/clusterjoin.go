package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/latencydemo/internal/cluster"
	"felix/latencydemo/internal/measure"
)

// Join makes this machine take part in a trial that spans several machines, and returns when the trial ends. The user starts
// this program on each machine, and each such instance is called a rank. Rank 0 leads the trial. Every other rank calls Join,
// which starts the rank's child processes (publishers, subscribers) and connects them to rank 0.
//
// Cancelling ctx asks rank 0 to end the trial. The error is a *cli.UsageError if this rank could not join.
func Join(ctx context.Context, p *Plan) error {
	conns, err := p.dialRank0(ctx)
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	defer running.Wait() // runs after the connections are closed, which ends the goroutines
	defer func() {
		for _, conn := range conns {
			_ = conn.NetConn().Close() // rank 0 has read everything it needs
		}
	}()
	rank := p.Cluster.Rank
	for _, name := range p.Cluster.Layout.processes(rank) { // such as "publisher"
		process, err := startLocalRole(name, p.Stderr)
		if err != nil {
			return err
		}
		running.Go(func() { forward(conns[name], process) })
	}
	control := conns[rankName(rank)] // carries the commands for this rank itself; see machineKeeper
	running.Go(func() {
		_ = cluster.AnswerClock(conns[clockConnName(rank)], measure.NewClock().Now, clockTimeout)
		_ = control.NetConn().Close() // rank 0 has ended the trial or died, so make r.play return
	})
	r := &role{name: rankName(rank), out: json.NewEncoder(control)}
	defer context.AfterFunc(ctx, func() { r.print(line{Signal: "a signal to end"}) })()
	err = r.play(context.WithoutCancel(ctx), control)
	if !r.stopped {
		return fmt.Errorf("rank 0 at %s is gone, or has given up", p.Cluster.Coordinator)
	}
	return err
}

// dialRank0 opens all connections that this rank needs, and returns them by name.
func (p *Plan) dialRank0(ctx context.Context) (map[string]*cluster.Conn, error) {
	c := p.Cluster
	hello, err := p.hello()
	if err != nil {
		return nil, err
	}
	dialCtx, cancel := context.WithTimeout(ctx, c.Patience)
	defer cancel()
	conns := map[string]*cluster.Conn{}
	for _, name := range c.connNames(c.Rank) {
		hello.Part = name
		conn, err := cluster.Dial(dialCtx, c.Coordinator, c.Token, hello)
		if err == nil {
			conns[name] = conn
			continue
		}
		for _, conn := range conns {
			_ = conn.NetConn().Close() // no data has been exchanged yet
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, cluster.ErrToken):
			return nil, cli.Usagef("give all ranks the same token", "%s: %w", rankName(c.Rank), err)
		case errors.As(err, new(*cluster.RefusedError)):
			return nil, cli.Usagef("start the same command on every machine, and change only --rank", "%w", err)
		}
		_, port := c.coordinatorAddr()
		return nil, cli.Usagef(fmt.Sprintf("start rank 0, and let its machine accept TCP and UDP on port %s", port), "%w", err)
	}
	return conns, nil
}

// forward copies the input and output of a child process from and to rank 0. When the process ends, it sends the exit status.
func forward(conn *cluster.Conn, process roleProcess) {
	var input sync.WaitGroup
	defer input.Wait()
	ended := make(chan struct{})
	input.Go(func() {
		_, _ = io.Copy(process, conn)
		_ = process.Close() // rank 0 has finished or died; a healthy process exits at the end of its input
		select {
		case <-ended:
		case <-time.After(orphanCloseTimeout + stopMargin):
			process.Kill()
		}
		_, _ = io.Copy(io.Discard, conn) // until rank 0 has closed the connection
	})
	_, _ = io.Copy(conn, process)
	exit := "exit status 0"
	if err := process.Wait(); err != nil {
		exit = err.Error()
	}
	close(ended)
	text, _ := json.Marshal(line{Exit: exit}) // cannot fail: plain data
	_, _ = fmt.Fprintf(conn, "\n%s\n", text)  // start a new line, because the process's last line may be incomplete
	_ = conn.CloseWrite()
}

// machineKeeper handles the commands for the rank itself: it reserves and monitors the rank's machine.
type machineKeeper struct {
	plan    *Plan
	machine *machineWatch
	release func() // unlocks the machine; nil if another rank has reserved the machine
}

// reserve locks the machine against other measurements, and prepares the machine for the trial. onlyRank is true if no other
// rank shares the machine.
func (k *machineKeeper) reserve(ctx context.Context, onlyRank bool) error {
	release, err := host.Lock(ctx, true, func(text string) { fmt.Fprintf(k.plan.Stderr, "latencydemo: %s\n", text) })
	if err != nil {
		return err
	}
	k.release = release
	k.machine.prepare(k.plan, onlyRank)
	return nil
}

// mark does nothing, because process.mark has already started the machineWatch.
func (k *machineKeeper) mark(context.Context, int64) error { return nil }

func (k *machineKeeper) stop(context.Context) (*roleResult, error) {
	k.machine.awake.stop()
	if k.release != nil {
		k.release()
	}
	return &roleResult{}, nil
}
