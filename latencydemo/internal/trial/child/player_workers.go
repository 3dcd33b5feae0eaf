package child

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/crowd"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/usage"
)

// Each child process of a trial plays one role by running a worker: a broker, a relay, a simulated
// network (link), the publishers or the subscribers. The parent process sends one-line commands,
// called words. This file creates the worker and dispatches each word to one of its methods.

// openWorker starts the worker for r.name. The returned ReadyLine holds the address that the worker
// listens on, if any.
func (r *player) openWorker(ctx context.Context) (role.Side, *role.ReadyLine, error) {
	switch r.name {
	case runplan.ProcessBroker, runplan.ProcessRelay:
		return r.target.Serve(ctx, &r.doc, r.proc.Clock, r.endWithError)
	case runrecord.LinkProcess:
		return r.openLink()
	case runplan.ProcessCrowd:
		clients, err := target.Crowd(ctx, r.target, r.doc.Access)
		if err != nil {
			return nil, nil, err
		}
		return crowd.New(r.plan, clients, r.doc.Access, r.proc.Clock), &role.ReadyLine{}, nil
	case runplan.ProcessPublisher:
		pubs, err := drive.OpenPublishers(ctx, r.plan, r.target, r.doc.Access, r.doc.Tag, r.proc.Clock)
		if err != nil {
			return nil, nil, err
		}
		r.proc.FollowTCP(r.plan, pubs.Follow)
		return pubs, &role.ReadyLine{}, nil
	case runplan.ProcessSubscriber:
		subs, err := drive.OpenSubscribers(ctx, r.plan, r.target, r.doc.Access, r.doc.Tag, r.proc.Clock, r.proc.AfterDelivery(&r.plan.Case))
		if err != nil {
			return nil, nil, err
		}
		r.proc.FollowTCP(r.plan, subs.Follow)
		subs.ReportTo(func(positions []role.Position) { r.print(role.Line{Passed: positions}) })
		return subs, &role.ReadyLine{Addr: subs.Addr()}, nil
	}
	if r.doc.Rank { // the process only reserves and monitors its machine
		return usage.NewMachineKeeper(r.plan, r.proc, r.clients), &role.ReadyLine{}, nil
	}
	return nil, nil, fmt.Errorf("role %q: want broker, relay, link, publisher or subscriber", r.name)
}

// answer executes the command word with its numeric argument arg, and prints the answer. A word
// that the worker does not support is answered with an error.
//
// answer may block for a long time, and calls may overlap: for example, "end" arrives while
// "measure" is running.
func (r *player) answer(ctx context.Context, worker role.Side, word string, arg int64) {
	pubs, isPublisher := worker.(role.PublisherSide)
	broker, isBroker := worker.(role.BrokerSide)
	sender, hasWindows := worker.(role.WindowSource)
	server, canRestart := worker.(role.Restarter)
	keeper, isKeeper := worker.(*usage.MachineKeeper)
	clients, isRouter := worker.(role.Router)
	guests, isCrowd := worker.(*crowd.Crowd)
	done := role.DoneLine{Word: word}
	var err error
	switch {
	case word == role.WordMark:
		// A third-party server is a process of its own, which is measured instead of this one.
		if r.name != runplan.ProcessBroker || r.plan.Traits.OwnServer {
			r.proc.Mark()
		}
		err = worker.Mark(ctx, arg)
	case word == role.WordFollow:
		r.printNews(ctx, worker, time.Duration(arg))
		return
	case word == role.WordCollect:
		runtime.GC()
	case word == role.WordFreeze:
		r.proc.Freeze()
		if watched, ok := worker.(role.Freezer); ok {
			watched.Freeze()
		}
	case word == role.WordWarmup && isPublisher:
		done.Published, err = pubs.Warmup(ctx)
	case word == role.WordMeasure && isPublisher:
		done.Published, err = pubs.Measure(ctx)
	case word == role.WordEnd && isPublisher:
		pubs.End()
		return // no answer of its own: the pending warmup or measure command answers
	case word == role.WordCounters && isBroker:
		done.Counters, err = broker.Counters(ctx)
	case word == role.WordWindows && hasWindows:
		done.Windows, err = sender.Windows(ctx)
	case word == role.WordRestart && canRestart:
		err = server.Restart(ctx, time.Duration(arg))
	case word == role.WordGather && isCrowd:
		err = guests.Gather(ctx, arg == 1)
	case word == role.WordDisperse && isCrowd:
		guests.Disperse(ctx)
	case word == role.WordSurvey && isRouter:
		done.Routes = clients.Routes()
	case word == role.WordSurvey && isKeeper:
		keeper.Survey()
	case word == role.WordReserve && isKeeper:
		aloneOnMachine := arg == 1 // no other instance of this program shares the machine
		err = keeper.Reserve(ctx, aloneOnMachine)
	default:
		err = errors.New("unknown word")
	}
	if err != nil {
		done.Error, done.Code = err.Error(), finding.CodeOf(err)
	}
	r.print(role.Line{Done: &done})
}
