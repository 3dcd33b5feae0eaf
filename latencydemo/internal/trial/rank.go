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

// Join takes part in a trial on several machines, until it ends. The user starts this program on each: such a process is a
// rank. Rank 0 leads the trial. The others call Join, which starts the processes of their machine, and connects them with rank
// 0. The error is a *cli.UsageError if this rank could not join. Cancelling ctx asks rank 0 to end the trial.
func Join(ctx context.Context, p *Plan) error {
	conns, err := p.dialRank0(ctx)
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	defer running.Wait() // after the connections are closed, which ends it
	defer func() {
		for _, conn := range conns {
			_ = conn.NetConn().Close() // rank 0 has read all that it wants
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
	own := conns[rankName(rank)] // for commands to this rank itself, see machineKeeper
	running.Go(func() {
		_ = cluster.AnswerClock(conns[clockConnName(rank)], measure.NewClock().Now, maxSilence)
		_ = own.NetConn().Close() // rank 0 has ended the trial, or is gone: play must end
	})
	r := &role{name: rankName(rank), out: json.NewEncoder(own)}
	defer context.AfterFunc(ctx, func() { r.print(line{Signal: "a signal to end"}) })()
	err = r.play(context.WithoutCancel(ctx), own)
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
			_ = conn.NetConn().Close() // nothing was said yet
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

// forward connects a process with rank 0, until the process has ended. Then it tells rank 0 how.
func forward(conn *cluster.Conn, process roleProcess) {
	var input sync.WaitGroup
	defer input.Wait()
	ended := make(chan struct{})
	input.Go(func() {
		_, _ = io.Copy(process, conn)
		_ = process.Close() // rank 0 has nothing more to say, or is gone: a healthy role then exits
		select {
		case <-ended:
		case <-time.After(orphanPatience + stopMargin):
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
	_, _ = fmt.Fprintf(conn, "\n%s\n", text)  // on a line of its own, because the last one may be incomplete
	_ = conn.CloseWrite()
}

// machineKeeper is what the rank itself does: it looks after its machine.
type machineKeeper struct {
	plan    *Plan
	machine *machineWatch
	release func() // lets other measurements run; nil if another rank has reserved the machine
}

// reserve keeps other measurements off the machine, and prepares it. alone says that no other rank is on this machine.
func (k *machineKeeper) reserve(ctx context.Context, alone bool) error {
	release, err := host.Lock(ctx, true, func(text string) { fmt.Fprintf(k.plan.Stderr, "latencydemo: %s\n", text) })
	if err != nil {
		return err
	}
	k.release = release
	k.machine.prepare(k.plan, alone)
	return nil
}

func (k *machineKeeper) mark(context.Context, int64) error { return nil } // process.mark has marked the machine

func (k *machineKeeper) stop(context.Context) (*roleResult, error) {
	k.machine.awake.stop()
	if k.release != nil {
		k.release()
	}
	return &roleResult{}, nil
}
