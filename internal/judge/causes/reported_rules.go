package causes

import (
	"cmp"

	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// These rules go by what the server says about itself. That is all there is of a server on another machine, and only the server
// knows what it does for other clients.

// byItsReport marks a figure that is not the kernel's.
const byItsReport = ", by its own report"

// A figure is a time in a sample that the server has reported, or nil.
type figure func(*serverstats.Sample) *int64

func reportedCPUNs(s *serverstats.Sample) *int64 {
	return cmp.Or(serverstats.Known(s.MainThreadNs), serverstats.Known(s.ServerCPUNs))
}
func reportedCollectorNs(s *serverstats.Sample) *int64 { return serverstats.Known(s.CollectorNs) }
func reportedDiskNs(s *serverstats.Sample) *int64      { return serverstats.Known(s.DiskNs) }
func reportedExpiryNs(s *serverstats.Sample) *int64    { return serverstats.Known(s.ExpiryNs) }
func reportedPausedNs(s *serverstats.Sample) *int64    { return serverstats.Known(s.PausedNs) }

// reported holds the shares of the time that the server has told. Of several nodes, each is that of the node which has most.
type reported struct {
	expiry      float64
	paused      float64              // of each publisher, for other programs' subscribers
	othersShare float64              // of all commands of other clients
	othersWork  runrecord.OthersWork // the one that took longest
	monitors    int
}

// reportedBy takes the means of the record's nodes, and the load of the busiest. partOf tells how a figure of a node in the stretch
// compares with its mean.
func reportedBy(r *runrecord.Record, of length, partOf func(node int, f figure) float64) (told reported, busiest program) {
	for i, n := range r.Reported {
		within := func(ns *int64, f figure) float64 { return ratio(optional.OrZero(ns), n.Ns) * partOf(i, f) }
		if cpus := within(cmp.Or(n.CPUNs, n.MainThreadNs), reportedCPUNs); cpus > 0 && cpus >= busiest.cpus {
			busiest = reportedProgram(of, n.CPUs, cpus, within(n.MainThreadNs, reportedCPUNs))
		}
		told.expiry = max(told.expiry, within(&n.ExpiryNs, reportedExpiryNs))
		told.paused = max(told.paused, within(&n.PausedNs, reportedPausedNs)/pausedConns(r))
		told.monitors = max(told.monitors, n.Monitors)
		var all int64
		for _, w := range n.Others {
			all += w.Ns
		}
		if share := ratio(all, n.Ns); share > told.othersShare {
			told.othersShare, told.othersWork = share, n.Others[0]
		}
	}
	return told, busiest
}

// pausedConns returns the number of connections over which a server sums its pauses.
func pausedConns(r *runrecord.Record) float64 {
	return float64(max(1, min(r.Case.PubConns, r.Case.Publishers)))
}

// reportedProgram takes a limit and a load of the main thread that are 0 if unknown.
func reportedProgram(of length, limit int, cpus, mainThread float64) program {
	p := program{ProgramActivity: &runrecord.ProgramActivity{CPUs: limit}, cpus: cpus, ran: cpus, limit: limit, mark: byItsReport}
	if limit > 0 {
		p.ofLimit = cpus / float64(limit)
	}
	if mainThread > 0 {
		p.thread, p.threadRan, p.threadBusy = runrecord.Thread{Main: true, RunNs: int64(mainThread * float64(of))}, mainThread, mainThread
		p.Threads = []runrecord.Thread{p.thread}
	}
	return p
}

const (
	othersWorkAdvice = "the server without that client, or a cheaper command for it"
	collectorAdvice  = "a larger heap, or a collector with shorter pauses"
	expiryAdvice     = "lazyfree-lazy-expire yes for large keys, or fewer keys that expire at once"
)

func othersWork(res result, share float64, longest runrecord.OthersWork) *evidence {
	if !res.explains(share) {
		return nil
	}
	return seen("their commands take %s of the server's time, above all %s (%s)%s",
		percent(share), longest.Command, phrase.Count(longest.Calls, "call"), byItsReport).saying(othersWorkAdvice)
}

func monitored(server program, monitors int) *evidence {
	if monitors == 0 || max(server.cpus, server.threadBusy) < goodPart {
		return nil
	}
	return seen("the server copies every command to %s MONITOR", phrase.Plural(monitors, "client that runs", "clients that run")).
		saying("the server without MONITOR")
}

func expiring(res result, share float64) *evidence {
	if !res.explains(share) {
		return nil
	}
	return seen("it removes expired keys for %s of the time%s", percent(share), byItsReport).saying(expiryAdvice)
}

// ShortestPause is the least by which a pause for a slow subscriber delays a message. That of nats-server lasts twice as long.
const ShortestPause = ms

// pausedForReader names another program's subscriber for which the server holds our publishers back. The server counts the pauses, and
// their length is an estimate. It is too long where a subscriber only waits for a CPU, and then catches up at once.
func pausedForReader(res result, cpu loads, share float64, reader string) *evidence {
	explains := res.explains(share)
	if !res.ofRate {
		explains = res.medianNs >= float64(ShortestPause) && res.partOfResult(share) >= most
	}
	if share == 0 || !explains || cpu.anyServer().load() >= usedUp || cpu.machine.full() {
		return nil
	}
	return seen("the server reports that %s reads too slowly, and pauses our publishers for about %s", reader, res.howLong(share)).
		saying(slowReaderAdvice("that subscriber"))
}

func slowReaderAdvice(who string) string {
	return "the server without " + who + ", or a subject that it does not read"
}

func slowReaderOf(r *runrecord.Record) string {
	var worst runrecord.ReportedNode
	for _, n := range r.Reported {
		if n.SlowReader != "" && n.PausedNs >= worst.PausedNs {
			worst = n
		}
	}
	return cmp.Or(worst.SlowReader, "another program's subscriber")
}
