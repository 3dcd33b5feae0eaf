package trial

import (
	"context"
	"errors"
	"fmt"

	"felix/internal/host"
	"felix/internal/runrecord"
)

// A process that plays a role runs one side of the trial, its worker: a broker, a relay, a link, publishers or subscribers.
// The runner sends it commands, which are called words. Each word calls a method of the worker.

// openWorker starts the worker that belongs to the name of the role, and returns where clients reach it.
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
		b, err := openBroker(ctx, r.plan, *r.doc.Broker, r.doc.Tag, r.proc.clock, true) // true: alone in this process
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
	if r.doc.Rank { // in a trial on several machines, this process only looks after its machine
		r.proc.machine = &machineWatch{result: machineResult{Facts: host.Facts()}}
		return &machineKeeper{plan: r.plan, machine: r.proc.machine}, &readyLine{}, nil
	}
	return nil, nil, fmt.Errorf("role %q: want broker, relay, link, publisher or subscriber", r.name)
}

// answer does what a word asks for, and prints the answer. number is the number that the word carries. answer may block for
// long, and calls overlap: end arrives while measure is running.
func (r *role) answer(ctx context.Context, worker side, word string, number int64) {
	pubs, isPublisher := worker.(publisherSide)
	broker, isBroker := worker.(brokerSide)
	keeper, isKeeper := worker.(*machineKeeper)
	done := doneLine{Word: word}
	var err error
	switch {
	case word == wordMark:
		if _, isServer := worker.(*serverProcess); !isServer { // a server's own process is measured in place of this one
			r.proc.mark()
		}
		err = worker.mark(ctx, number)
	case word == wordFreeze:
		r.proc.freeze()
	case word == wordWarmup && isPublisher:
		done.Published, err = pubs.warmup(ctx)
	case word == wordMeasure && isPublisher:
		done.Published, err = pubs.measure(ctx)
	case word == wordEnd && isPublisher:
		pubs.end()
		return // the answer to warmup or measure follows
	case word == wordCounters && isBroker:
		done.Counters, err = broker.counters(ctx)
	case word == wordReserve && isKeeper:
		err = keeper.reserve(ctx, number == 1)
	default:
		err = errors.New("unknown word")
	}
	if err != nil {
		done.Error = err.Error()
	}
	r.print(line{Done: &done})
}
