package drive

import (
	"context"
	"errors"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
)

// pendingPublish is a batch that the client has accepted, but whose outcome is not known yet. The
// generator settles it by recording it as acknowledged, refused by the broker, or failed.
type pendingPublish struct {
	ack      driver.Ack
	batch    measure.Batch
	lane     int  // index in generator.streams
	wantsAck bool // false if the publish did not ask the broker for an ack
}

// settleFinished settles the oldest pending publishes for as long as their outcomes are already
// known. It does not block.
func (g *generator) settleFinished(ctx context.Context) {
	for g.pending.len() > 0 {
		finishedAt := g.pending.front().ack.At()
		if finishedAt.IsZero() {
			return
		}
		g.settleOldest(ctx)
	}
}

// settleAll waits for the outcome of every pending publish.
func (g *generator) settleAll(ctx context.Context) {
	g.settling = true
	defer func() { g.settling = false }()
	for g.pending.len() > 0 {
		g.settleOldest(ctx)
	}
}

// settleOldest waits for the outcome of the oldest pending publish and records the outcome. If ctx
// ends the wait, the publish counts as failed and settleOldest returns false.
func (g *generator) settleOldest(ctx context.Context) bool {
	oldest := *g.pending.front() // a copy, because pop clears the original
	err := oldest.ack.Wait(ctx)
	g.pending.pop()
	if g.room != nil {
		g.room.Settle(int64(oldest.batch.Count))
	}
	if err != nil {
		if g.failures != nil {
			g.failures.Record(g.index, oldest.batch)
		}
		if failed, ok := errors.AsType[*driver.PublishError](err); ok && failed.Refused {
			g.sender.Refused(oldest.batch, failed.Cause)
			if failed.Partly {
				g.sender.MayArrive(oldest.batch)
			}
			if g.lead != nil {
				g.lead.refused(oldest.lane, oldest.batch)
			}
			return true
		}
		g.sender.Failed(oldest.batch, publishFailureCause(err))
		return ctx.Err() == nil
	}
	if oldest.wantsAck {
		g.sender.Acked(oldest.batch, g.clock.At(oldest.ack.At()))
	}
	if g.lone != nil {
		g.lone.expect(oldest.lane, oldest.batch)
	}
	if len(g.succeeded) > 0 {
		g.succeeded.call(success{oldest.batch, g.completedAt(&oldest), oldest.wantsAck})
	}
	return true
}

// completedAt returns when p has succeeded. Without an ack the driver tells the time of the write, or any time that it likes.
func (g *generator) completedAt(p *pendingPublish) int64 {
	return min(max(p.batch.Sent, g.clock.At(p.ack.At())), g.clock.Now())
}

// publishFailureCause returns the name under which a publish that failed with err is counted.
func publishFailureCause(err error) string {
	var failed *driver.PublishError
	switch {
	case errors.As(err, &failed):
		return failed.Cause
	case errors.Is(err, context.Canceled):
		return "interrupted"
	case errors.Is(err, context.DeadlineExceeded):
		return "deadline"
	}
	return err.Error()
}

// pendingQueue holds the pending publishes, oldest first. It reuses its array, so that publishing at
// full speed does not allocate. It is deliberately separate from package fifo, so that tuning the
// broker's and client's queue cannot change the measuring code.
type pendingQueue struct {
	items []pendingPublish // items[head:] are in the queue
	head  int
}

func (q *pendingQueue) len() int               { return len(q.items) - q.head }
func (q *pendingQueue) front() *pendingPublish { return &q.items[q.head] }

func (q *pendingQueue) push(p pendingPublish) {
	if q.head > 0 && len(q.items) == cap(q.items) { // reuse the room at the front instead of growing
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items = q.items[:n]
		q.head = 0
	}
	q.items = append(q.items, p)
}

func (q *pendingQueue) pop() {
	q.items[q.head] = pendingPublish{}
	q.head++
	if q.head == len(q.items) {
		q.items = q.items[:0]
		q.head = 0
	}
}
