package redial

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/target/sut"
)

// errInDoubt is the outcome of a batch that was on its way when its publisher failed.
var errInDoubt = &driver.PublishError{Cause: "connection lost", Err: errors.New("the connection ended before the ack")}

// publishers implements driver.Publishers, and driver.Failer for the errors that end the trial.
type publishers struct {
	*pool[driver.Publishers]
	*driver.Failure
	ctx      context.Context // ends every link
	cancel   context.CancelFunc
	watchers sync.WaitGroup
	asking   sync.Mutex                          // calls of driver.Requester.Replies must not overlap
	watched  map[<-chan struct{}]context.Context // the results of watch, by the channel of the failer; guarded by pool.mu
}

// Publishers returns first, with publishers that block until they are connected again.
func Publishers(first driver.Publishers, policy Policy[driver.Publishers]) driver.Publishers {
	p := &publishers{pool: newPool(first, policy), Failure: driver.NewFailure(), watched: map[<-chan struct{}]context.Context{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// FirstPublishers returns the clients that Publishers was given, or pubs if that is no result of it. It returns nil once one of
// them has failed.
func FirstPublishers(pubs driver.Publishers) driver.Publishers {
	p, wrapped := pubs.(*publishers)
	switch {
	case !wrapped:
		return pubs
	case p.first.damaged():
		return nil
	}
	return p.first.clients
}

func (p *publishers) Publisher(index int) driver.Publisher {
	pub := &publisher{all: p, index: index, link: p.newLink(p.joinFirst(), index)}
	pub.noteFill = pub.fillOnce
	if _, keyed := pub.link.client.(driver.KeyedPublisher); keyed {
		return keyedPublisher{pub}
	}
	return pub
}

// Flush reports no error of an outage: the ledger shows what has not arrived.
func (p *publishers) Flush(ctx context.Context) error {
	for _, s := range p.intact() {
		flushCtx, release := both(ctx, s.intact)
		err := s.clients.Flush(flushCtx)
		release()
		switch {
		case err == nil || s.damaged():
		case ctx.Err() != nil || !p.goesOnAfter(err):
			return err
		default:
			p.lose(err)
		}
	}
	return nil
}

// both returns a context that also ends with other.
func both(ctx, other context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(other, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

func (p *publishers) Close(ctx context.Context) error {
	p.cancel()
	p.watchers.Wait()
	return p.pool.Close(ctx)
}

// link is one publisher in one set.
type link struct {
	set    *set[driver.Publishers]
	client driver.Publisher
	failer driver.Failer   // may be nil
	alive  context.Context // done once the publisher has failed; it has then left the set, or will with its next batch
	fail   context.CancelCauseFunc

	hasReplies bool // see replies.moveTo

	// The latest call of within.
	outer, inner context.Context
	release      func()
}

func (p *publishers) newLink(s *set[driver.Publishers], index int) *link {
	l := &link{set: s, client: s.clients.Publisher(index), failer: sut.FailerOf(s.clients, index), release: func() {}}
	l.alive, l.fail = context.WithCancelCause(p.watch(s, l.failer))
	p.watchers.Add(1)
	context.AfterFunc(l.alive, func() {
		defer p.watchers.Done()
		if p.ctx.Err() != nil {
			return
		}
		back := p.lose(context.Cause(l.alive))
		s.damage()
		if _, err := p.join(p.ctx, 0, time.Now()); err == nil { // the next batch may not be due for long
			back()
		}
	})
	return l
}

// watch returns a context that ends when failer, which may be nil, reports an outage. Thousands of publishers may share it.
func (p *publishers) watch(s *set[driver.Publishers], failer driver.Failer) context.Context {
	if failer == nil {
		return p.ctx
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	failed := failer.Failed()
	if ctx := p.watched[failed]; ctx != nil {
		return ctx
	}
	ctx, cancel := context.WithCancelCause(p.ctx)
	p.watched[failed] = ctx
	p.watchers.Go(func() {
		select {
		case <-ctx.Done():
		case <-s.left:
		case <-failed:
			if !p.goesOnAfter(failer.Err()) {
				p.Fail(failer.Err())
				return
			}
		}
		cancel(failer.Err())
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.watched, failed)
	})
	return ctx
}

// failure returns the asynchronous error of the client, which says more than that of a call, or nil.
func (l *link) failure() error {
	if l.failer == nil {
		return nil
	}
	return l.failer.Err()
}

// within returns a context that also ends when the link fails, as driver.Failer promises for every call. A whole phase has the same.
func (l *link) within(ctx context.Context) context.Context {
	if ctx != l.outer {
		l.release()
		l.outer = ctx
		l.inner, l.release = both(ctx, l.alive)
	}
	return l.inner
}

// publisher allocates nothing for a batch, because every long run has it.
type publisher struct {
	all   *publishers
	index int
	link  *link // nil between two sets

	replies *replies // nil unless the protocol carries replies to it

	fill     func([][]byte) // of the current batch; nil once it was called
	noteFill func([][]byte) // fillOnce, whose method value would be allocated
	spare    *ack           // a list of those that were waited for
}

func (p *publisher) fillOnce(payloads [][]byte) {
	p.fill(payloads)
	p.fill = nil
}

type keyedPublisher struct{ *publisher }

func (p keyedPublisher) PublishKeyed(
	ctx context.Context, stream int, keys [][]byte, sizes []int, fill func([][]byte), acks driver.Acks,
) (driver.Ack, error) {
	return p.publish(ctx, fill, func(ctx context.Context, client driver.Publisher) (driver.Ack, error) {
		return client.(driver.KeyedPublisher).PublishKeyed(ctx, stream, keys, sizes, p.noteFill, acks)
	})
}

func (p *publisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), acks driver.Acks,
) (driver.Ack, error) {
	return p.publish(ctx, fill, func(ctx context.Context, client driver.Publisher) (driver.Ack, error) {
		return client.PublishFunc(ctx, stream, sizes, p.noteFill, acks)
	})
}

// publish calls send until a client has asked for the payloads. From then on, a part of them may be on its way. An ack that was
// waited for is valid only until the next call.
func (p *publisher) publish(
	ctx context.Context, fill func([][]byte), send func(context.Context, driver.Publisher) (driver.Ack, error),
) (driver.Ack, error) {
	for p.fill = fill; p.fill != nil; {
		if err := p.connect(ctx); err != nil {
			return nil, err
		}
		linked := p.link.within(ctx)
		err := p.replies.moveTo(linked, p.link)
		if err == nil {
			var sent driver.Ack
			if sent, err = send(linked, p.link.client); err == nil {
				return p.newAck(sent), nil
			}
		}
		if ctx.Err() != nil || !p.all.goesOnAfter(cmp.Or(p.link.failure(), err)) {
			return nil, err
		}
		p.link.fail(err)
	}
	answer := driver.NewAnswer(1)
	answer.Resolve(errInDoubt)
	return answer, nil
}

// connect replaces a link that has failed.
func (p *publisher) connect(ctx context.Context) error {
	if p.link != nil {
		if p.link.alive.Err() == nil {
			return nil
		}
		p.all.leave(p.link.set)
		p.link = nil
	}
	s, err := p.all.join(ctx, 1, time.Now())
	if err == nil {
		p.link = p.all.newLink(s, p.index)
	}
	return err
}

// ack is an outcome that ends with its link. After a planned fault, it also ends its link if it is neither a success nor a refusal.
type ack struct {
	driver.Ack
	link   *link
	of     *publisher
	waited bool
	next   *ack // in publisher.spare
}

func (p *publisher) newAck(sent driver.Ack) *ack {
	a := p.spare
	if a == nil {
		a = new(ack)
	}
	p.spare, *a = a.next, ack{Ack: sent, link: p.link, of: p}
	return a
}

func (a *ack) At() time.Time {
	at := a.Ack.At()
	if at.IsZero() && a.link.alive.Err() != nil {
		return time.Now()
	}
	return at
}

func (a *ack) Wait(ctx context.Context) error {
	if !a.waited {
		a.waited, a.next, a.of.spare = true, a.of.spare, a
	}
	waitCtx := ctx
	if a.Ack.At().IsZero() { // an answer that has come counts, even if the link has failed since
		waitCtx = a.link.within(ctx)
	}
	err := a.Ack.Wait(waitCtx)
	if err == nil || ctx.Err() != nil || a.link.alive.Err() == nil && !a.of.all.FaultDue() {
		return err
	}
	failed, named := errors.AsType[*driver.PublishError](err)
	if !named {
		failed = errInDoubt
	}
	if !failed.Refused {
		a.link.fail(err)
	}
	return failed
}
