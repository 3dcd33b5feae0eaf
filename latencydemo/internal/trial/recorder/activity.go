package recorder

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/machine/meters"
	"felix/internal/machine/serverset"
	"felix/internal/machine/waitfor"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
)

// activity returns what the threads of server and clients did, or nil if none was seen.
func (j *job) activity(rates *runrecord.Rates) *runrecord.Activity {
	seen := &j.Activity
	cpus := map[int][]int{0: slices.Clone(seen.Server.CPUs)} // by machine
	clients := j.clientsActivity(cpus)
	if len(seen.Threads) == 0 && clients == nil {
		return nil
	}
	count := func(machine int) int { return len(slices.Compact(slices.Sorted(slices.Values(cpus[machine])))) }
	for i := range clients {
		if c := &clients[i]; c.Machine > 0 {
			c.MachineCPUs = count(c.Machine)
		}
	}
	return &runrecord.Activity{SoftirqNs: seen.SoftirqNs, Packets: seen.Packets, CPUs: count(0), Server: j.wholeServer(rates), Clients: clients}
}

// wholeServer returns nil if no thread of the server was seen. The times are those of all its programs. But a busy or waiting thread
// of a proxy, or of the middle of a path, must not pass for one of the server behind it.
func (j *job) wholeServer(rates *runrecord.Rates) *runrecord.ProgramActivity {
	seen := &j.Activity
	all := j.activityOf(seen.Server, rates)
	if all == nil {
		return nil
	}
	proper := seen.Server
	for _, p := range seen.Chain {
		if p.Role != serverset.Server {
			proper.PIDs = slices.DeleteFunc(slices.Clone(proper.PIDs), func(pid int) bool { return slices.Contains(p.PIDs, pid) })
		}
	}
	own := cmp.Or(j.activityOf(proper, rates), all)
	a := &runrecord.ProgramActivity{
		Pid: all.Pid, CPUs: all.CPUs, RunQueueNs: all.RunQueueNs, Threads: own.Threads, Looks: own.Looks, Waits: own.Waits,
		RunNs: max(all.RunNs, j.LocalServer.CPUNs), // which includes the threads that have ended

		WrittenBytes: seen.WrittenBytes,
	}
	for i := range j.Readings {
		a.StoppedNs += j.Readings[i].Waited.StoppedNs
	}
	return a
}

// activityOf is serverActivity for a program on this machine. It returns nil if no thread of it was seen.
func (j *job) activityOf(p role.Program, rates *runrecord.Rates) *runrecord.ProgramActivity {
	threads := j.Activity.Of(p.PIDs...)
	if len(threads) == 0 {
		return nil
	}
	return serverActivity(p, threads, rates)
}

// clientsActivity returns nil if a process of the clients has died or was not seen. It adds their processors to cpus, by machine.
func (j *job) clientsActivity(cpus map[int][]int) (clients []runrecord.ProgramActivity) {
	add := func(w rankWatch) (complete bool) {
		for _, p := range w.Activity.Clients {
			threads := w.Activity.Of(p.PIDs...)
			if len(threads) == 0 {
				return false
			}
			c := programActivity(p, threads, 1)
			c.Machine, c.Process = w.machine, w.nameOf(c.Pid)
			clients, cpus[w.machine] = append(clients, c), append(cpus[w.machine], p.CPUs...)
		}
		return len(w.Activity.Clients) > 0
	}
	if j.leaderHasClients() && !add(rankWatch{RankWatch: role.RankWatch{Activity: j.Activity}}) {
		return nil
	}
	for _, w := range j.rankWatches() {
		if !add(w) {
			return nil
		}
	}
	return clients
}

func programActivity(p role.Program, threads []meters.ThreadActivity, listed int) runrecord.ProgramActivity {
	a := runrecord.ProgramActivity{Pid: p.PIDs[0], CPUs: len(p.CPUs)}
	for i, t := range threads {
		a.RunNs, a.RunQueueNs, a.Looks = a.RunNs+t.RunNs, a.RunQueueNs+t.RunQueueNs, a.Looks+t.Looks
		if i < listed {
			a.Threads = append(a.Threads, runrecord.Thread{
				Name: t.Name, Main: t.TID == t.PID, RunNs: t.RunNs, RunQueueNs: t.RunQueueNs, Sleeps: t.Sleeps,
			})
		}
	}
	return a
}

// serverActivity tells the threads that handle messages from the others, whose work and waits hold up nobody.
func serverActivity(p role.Program, threads []meters.ThreadActivity, rates *runrecord.Rates) *runrecord.ProgramActivity {
	const (
		listed         = 4
		carriedPart    = 50 // a thread carries the load if one part in so many of its bytes passes through it
		leastWakeups   = 20 // a second, for a thread that takes its work from others
		nearlyAllShare = 0.75
	)
	a := programActivity(p, threads, listed)
	carries := func(t meters.ThreadActivity) bool {
		return t.IOBytes*carriedPart > rates.RunBytes || t.Wait(waitfor.Network).Looks > 0 && t.RunNs*carriedPart > a.RunNs
	}
	carriersKnown := slices.ContainsFunc(threads, carries)
	seldomWoken := func(t meters.ThreadActivity) bool {
		return float64(t.Sleeps) < leastWakeups*time.Duration(rates.WindowNs).Seconds()
	}
	// A server of another user shows neither its bytes nor what it waits for. A main thread that keeps waking up is then taken
	// for its event loop. Threads of the same name may share that work, as Go's do.
	eventLoop := slices.IndexFunc(threads, func(t meters.ThreadActivity) bool {
		return t.TID == t.PID && !seldomWoken(t) && t.RunNs*carriedPart > a.RunNs
	})
	inBackground := func(t meters.ThreadActivity) bool {
		othersCarry := carriersKnown || eventLoop >= 0 && t.Name != threads[eventLoop].Name
		return (runrecord.Thread{Name: t.Name}).Compiles() || othersCarry && !carries(t) && seldomWoken(t)
	}
	for i := range a.Threads {
		a.Threads[i].Background = inBackground(threads[i])
	}
	working := slices.DeleteFunc(slices.Clone(threads), inBackground)
	// Many threads do nothing but sleep and poll, such as the monitor of Go's runtime.
	sleeping := slices.DeleteFunc(slices.Clone(working), func(t meters.ThreadActivity) bool {
		doesNearlyAll := !carriersKnown && float64(t.RunNs) >= nearlyAllShare*float64(a.RunNs)
		return !carries(t) && !doesNearlyAll
	})
	if isPool(sleeping) {
		sleeping = nil
	}
	a.Waits = slices.DeleteFunc([]runrecord.Wait{
		sumOfWaits(waitfor.Disk, working),
		sumOfWaits(waitfor.Sleep, sleeping),
		sumOfWaits(waitfor.Lock, working),
	}, func(w runrecord.Wait) bool { return w.Looks == 0 })
	slices.SortStableFunc(a.Waits, func(x, y runrecord.Wait) int { return cmp.Compare(y.Ns, x.Ns) })
	return &a
}

// isPool reports whether threads park in a futex. Those of a runtime also nap while they look for work, as Go's do, which holds
// up no message.
func isPool(threads []meters.ThreadActivity) bool {
	return len(threads) > 1 && slices.ContainsFunc(threads, func(t meters.ThreadActivity) bool { return t.Wait(waitfor.Futex).Looks > 0 })
}

func sumOfWaits(kind waitfor.Kind, threads []meters.ThreadActivity) runrecord.Wait {
	const nearlyAllShare = 0.9
	sum := runrecord.Wait{Kind: kind}
	var longest meters.ThreadActivity
	for _, t := range threads {
		w := t.Wait(kind)
		if w.Looks == 0 {
			continue
		}
		sum.Ns, sum.LongNs, sum.Looks = sum.Ns+w.Ns, sum.LongNs+w.LongNs, sum.Looks+w.Looks
		sum.Threads, sum.Sleeps = sum.Threads+1, sum.Sleeps+t.Sleeps
		if w.Ns > longest.Wait(kind).Ns {
			longest = t
		}
	}
	sum.Call = longest.Wait(kind).Call
	sum.Main = longest.TID == longest.PID && float64(longest.Wait(kind).Ns) >= nearlyAllShare*float64(sum.Ns)
	return sum
}
