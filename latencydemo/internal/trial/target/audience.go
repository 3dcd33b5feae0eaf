package target

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/marker"
	"felix/latencydemo/internal/trial/target/sut"
)

const (
	// listenTime is how long a stream must be free of the messages of others before the bench publishes to it.
	listenTime = time.Second
	// mostListened limits the streams to which a check listens, since each may cost a connection. The load watches all.
	mostListened = 16
)

// audience is the subscribers of a check. Call leave at the end.
type audience struct {
	opened        []driver.Subscribers
	ofFirstStream []*marker.Listener // one for each node
	running       sync.WaitGroup
	stopReading   context.CancelFunc // nil before subscribe

	intruder   *driver.Failure // fails at a message of somebody else, if the access is Exclusive
	heardBench atomic.Bool
}

// join subscribes at each node of the subscribers. If a is Exclusive, it then listens for the messages of others.
func (au *audience) join(ctx context.Context, p *runplan.Plan, a *role.Access) error {
	streams := 1
	if a.Exclusive {
		streams = min(p.Case.Streams, mostListened)
	}
	if err := au.subscribe(ctx, p, a, streams); err != nil {
		return err
	}
	if err := au.settle(ctx); err != nil {
		return fmt.Errorf("subscribe: %w", err)
	}
	if !a.Exclusive {
		return nil
	}
	select {
	case <-au.intruder.Failed():
	case <-time.After(listenTime):
	case <-ctx.Done():
		return ctx.Err()
	}
	return au.intruder.Err()
}

// subscribe starts one subscriber for each of the first streams, at each node.
func (au *audience) subscribe(ctx context.Context, p *runplan.Plan, a *role.Access, streams int) error {
	au.intruder = driver.NewFailure()
	single, err := fewClients(p, streams)
	if err != nil {
		return err
	}
	readCtx, stop := context.WithCancel(ctx)
	au.stopReading = stop
	nodes := a.AllNodes()
	for _, node := range nodes.Subscribers {
		subs, err := single.Subscribers(ctx, a.At(node), transport.NewMonitor(0), sut.Tracing{})
		if err != nil {
			return err
		}
		au.opened = append(au.opened, subs)
		for stream := range streams {
			subscription, err := subs.Subscribe(ctx, stream, 0)
			if err != nil {
				return fmt.Errorf("subscribe: %w", err)
			}
			l := marker.NewListener(subscription, p.Form, stream, node, len(nodes.Publishers))
			if stream == 0 {
				au.ofFirstStream = append(au.ofFirstStream, l)
			}
			au.running.Go(func() { _ = l.Run(readCtx, func(payloads [][]byte) { au.hear(a, stream, payloads) }) }) // l keeps the error
		}
	}
	return nil
}

func (au *audience) settle(ctx context.Context) error {
	for _, subs := range au.opened {
		if err := sut.Settle(ctx, subs); err != nil {
			return err
		}
	}
	return nil
}

func (au *audience) hear(a *role.Access, stream int, payloads [][]byte) {
	for _, payload := range payloads {
		switch {
		case measure.OfBench(payload):
			au.heardBench.Store(true)
		case a.Exclusive && !bytes.Equal(payload, driver.Misaddressed()):
			au.intruder.Fail(finding.CodeOthersPublish.Errorf(
				"somebody else publishes to %s, and the load could displace their messages", a.StreamName(stream)))
		}
	}
}

// awaitBench returns nil once a message of the bench has arrived, which shows that those of others would have too.
func (au *audience) awaitBench(ctx context.Context) error {
	for began := time.Now(); !au.heardBench.Load(); role.Sleep(ctx, time.Millisecond) {
		if err := au.ofFirstStream[0].Err(); err != nil {
			return err
		}
		if time.Since(began) > silenceTime || ctx.Err() != nil {
			return errSilence
		}
	}
	return nil
}

func (au *audience) leave(ctx context.Context) {
	if au.stopReading != nil {
		au.stopReading()
	}
	au.running.Wait()
	for _, subs := range au.opened {
		sut.CloseQuietly(ctx, subs.Close)
	}
}

// fewClients returns the system of p with one publisher, and one subscriber for each of the first streams.
func fewClients(p *runplan.Plan, streams int) (sut.Target, error) {
	few := *p
	c := &few.Case
	c.Publishers, c.PubConns, c.Streams, c.Fanout, c.SubConns = 1, 1, streams, 1, min(streams, cmp.Or(c.SubConns, streams))
	c.GroupSize, c.NoSubscribers = 0, false
	return For(&few)
}
