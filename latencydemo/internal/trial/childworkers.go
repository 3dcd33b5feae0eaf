package trial

import (
	"context"
	"errors"
	"fmt"

	"felix/internal/runrecord"
)

// Each child process of a trial plays one role by running a worker: a broker, a relay, a simulated
// network (link), the publishers or the subscribers. The parent process sends one-line commands,
// called words. This file creates the worker and dispatches each word to one of its methods.

// openWorker starts the worker for r.name. The returned readyLine holds the address that the worker
// listens on, if any.
func (r *role) openWorker(ctx context.Context) (side, *readyLine, error) {
	switch r.name {
	case processBroker, processRelay:
		return r.target.Serve(ctx, &r.doc, r.proc.clock, r.endWithError)
	case runrecord.LinkProcess:
		return r.openLink()
	case processPublisher:
		return r.openPublisherWorker(ctx)
	case processSubscriber:
		return r.openSubscriberWorker(ctx)
	}
	if r.doc.Rank {
		return r.openMachineKeeper(), &readyLine{}, nil
	}
	return nil, nil, fmt.Errorf("role %q: want broker, relay, link, publisher or subscriber", r.name)
}

func (r *role) openPublisherWorker(ctx context.Context) (side, *readyLine, error) {
	pubs, err := openPublishers(ctx, r.plan, r.target, r.doc.Access, r.doc.Tag, r.proc.clock)
	if err != nil {
		return nil, nil, err
	}
	return pubs, &readyLine{}, nil
}

func (r *role) openSubscriberWorker(ctx context.Context) (side, *readyLine, error) {
	subs, err := openSubscribers(ctx, r.plan, r.target, r.doc.Access, r.doc.Tag, r.proc.clock)
	if err != nil {
		return nil, nil, err
	}
	return subs, &readyLine{Addr: subs.addr()}, nil
}

// openMachineKeeper returns the worker of a process that only reserves and monitors its machine, in
// a trial on several machines.
func (r *role) openMachineKeeper() *machineKeeper {
	return newMachineKeeper(r.plan, r.proc)
}

// answer executes the command word with its numeric argument arg, and prints the answer. A word
// that the worker does not support is answered with an error.
//
// answer may block for a long time, and calls may overlap: for example, "end" arrives while
// "measure" is running.
func (r *role) answer(ctx context.Context, worker side, word string, arg int64) {
	pubs, isPublisher := worker.(publisherSide)
	broker, isBroker := worker.(brokerSide)
	keeper, isKeeper := worker.(*machineKeeper)
	done := doneLine{Word: word}
	var err error
	switch {
	case word == wordMark:
		err = r.markWorker(ctx, worker, arg)
	case word == wordFreeze:
		r.proc.freeze()
	case word == wordWarmup && isPublisher:
		done.Published, err = pubs.warmup(ctx)
	case word == wordMeasure && isPublisher:
		done.Published, err = pubs.measure(ctx)
	case word == wordEnd && isPublisher:
		pubs.end()
		return // no answer of its own: the pending warmup or measure command answers
	case word == wordCounters && isBroker:
		done.Counters, err = broker.counters(ctx)
	case word == wordReserve && isKeeper:
		aloneOnMachine := arg == 1 // no other instance of this program shares the machine
		err = keeper.reserve(ctx, aloneOnMachine)
	default:
		err = errors.New("unknown word")
	}
	if err != nil {
		done.Error = err.Error()
	}
	r.print(line{Done: &done})
}

// markWorker ends the warm-up: the worker and the accounting of this process start counting.
func (r *role) markWorker(ctx context.Context, worker side, startTime int64) error {
	// A third-party server is a process of its own, which is measured instead of this one.
	if r.name != processBroker || r.plan.Traits.OwnServer {
		r.proc.mark()
	}
	return worker.mark(ctx, startTime)
}
