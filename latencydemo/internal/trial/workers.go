package trial

import (
	"context"
	"errors"
	"fmt"

	"felix/internal/host"
	"felix/internal/runrecord"
)

// Each child process of a trial plays one role by running a worker: a broker, a relay, a simulated network (link), the
// publishers or the subscribers. The parent process sends one-line commands, called words. This file creates the worker and
// dispatches each command to one of the worker's methods.

// openWorker starts the worker for r.name. The returned readyLine holds the address that the worker listens on, if any.
func (r *role) openWorker(ctx context.Context) (side, *readyLine, error) {
	switch r.name {
	case "broker":
		if r.plan.otherSystem != nil {
			s, err := startServerProcess(ctx, r.plan.otherSystem, r.doc.Serve, r.doc.Broker, *r.doc.Access, r.endWithError)
			if err != nil {
				return nil, nil, err
			}
			return s, &readyLine{Addr: s.target.Addr}, nil
		}
		const ownProcess = true
		b, err := openBroker(ctx, r.plan, *r.doc.Broker, r.doc.Tag, r.proc.clock, ownProcess)
		if err != nil {
			return nil, nil, err
		}
		return b, &readyLine{Addr: b.addr()}, nil
	case "relay":
		relay, err := openRelay(r.plan, *r.doc.Broker)
		if err != nil {
			return nil, nil, err
		}
		return relay, &readyLine{Addr: relay.relay.Addr()}, nil
	case runrecord.LinkProcess:
		return r.openLink()
	case "publisher":
		s, err := openPublishers(ctx, r.plan, r.doc.Access, r.doc.Tag, r.proc.clock)
		if err != nil {
			return nil, nil, err
		}
		return s, &readyLine{}, nil
	case "subscriber":
		s, err := openSubscribers(ctx, r.plan, r.doc.Access, r.doc.Tag, r.proc.clock)
		if err != nil {
			return nil, nil, err
		}
		return s, &readyLine{Addr: s.addr()}, nil
	}
	if r.doc.Rank { // in a trial on several machines, this process only reserves and monitors its machine
		r.proc.machine = &machineWatch{result: machineResult{Facts: host.Facts()}}
		return &machineKeeper{plan: r.plan, machine: r.proc.machine}, &readyLine{}, nil
	}
	return nil, nil, fmt.Errorf("role %q: want broker, relay, link, publisher or subscriber", r.name)
}

// answer executes the command word with its numeric argument arg, and prints the answer. It may block for a long time, and calls
// may overlap: for example, "end" arrives while "measure" is running.
func (r *role) answer(ctx context.Context, worker side, word string, arg int64) {
	pubs, isPublisher := worker.(publisherSide)
	broker, isBroker := worker.(brokerSide)
	keeper, isKeeper := worker.(*machineKeeper)
	done := doneLine{Word: word}
	var err error
	switch {
	case word == wordMark:
		if _, isServer := worker.(*serverProcess); !isServer { // for a third-party server, measure its process instead
			r.proc.mark()
		}
		err = worker.mark(ctx, arg)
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
		onlyRank := arg == 1 // no other instance of this program shares the machine
		err = keeper.reserve(ctx, onlyRank)
	default:
		err = errors.New("unknown word")
	}
	if err != nil {
		done.Error = err.Error()
	}
	r.print(line{Done: &done})
}
