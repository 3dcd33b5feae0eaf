package episode

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/pause"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/explained/episodetext"
)

const seeds = 3

var (
	open       = workload.Case{Rate: 500}
	throughput = workload.Case{Batch: 2, Load: workload.LoadClosed, Acks: workload.AcksPerBatch}

	loads = map[string]workload.Case{
		"open": open, "closed": {}, "throughput": throughput,
		"poisson":  {Rate: 300, Arrival: workload.ArrivalPoisson},
		"low rate": {Rate: 5},
		"fanout":   {Rate: 200, Fanout: 3},
		"alone":    {Rate: 500, NoSubscribers: true, Acks: workload.AcksPerMessage},
		"link":     {Rate: 500, Link: levels.Link{RTT: 20 * time.Millisecond}},
	}
)

func slowServer(int64) int64 { return 500 * us }

func explanations(episodes []runrecord.Episode) (texts []string) {
	for _, e := range episodes {
		texts = append(texts, time.Duration(e.AtNs).String()+" "+time.Duration(e.DurationNs).String()+" "+episodetext.Explanation(&e))
	}
	return texts
}

func near(a, b, within int64) bool { return max(a-b, b-a) <= within }

// only returns the one episode of r.
func only(t *testing.T, r *Run) runrecord.Episode {
	t.Helper()
	episodes, totals := Find(r)
	if len(episodes) != 1 || totals.Count != 1 {
		t.Fatalf("episodes %q, want one", explanations(episodes))
	}
	return episodes[0]
}

func TestEachCauseUnderEachLoad(t *testing.T) {
	const at = 3170 * ms
	planted := spans(at, 400*ms)
	for _, tt := range []struct {
		world
		want string
	}{
		{world{frozen: planted}, "server stopped: frozen"},
		{world{asleep: planted}, "server stopped: asleep"},
		{world{onDisk: planted}, "server stopped: it waited for the disk"},
		{world{throttled: planted}, "server stopped: throttled"},
		{world{busy: planted}, "server busy: "},
		{world{benchFrozen: planted}, `bench: process "clients" did not run`},
		{world{stolen: planted}, "machine: the host took"},
		{world{frozen: planted, benchFrozen: planted}, "machine: neither"},
		{world{loss: planted}, "network: "},
		{world{frozen: planted, remote: true}, "unknown: ruled out bench, machine, network; could not see the server"},
		{world{asleep: planted, edit: func(r *Run) { r.Middle = true }}, "unknown: ruled out server busy, bench, machine, network; could not see the middle"},
		{world{asleep: planted, edit: func(r *Run) { r.Path = true }}, "unknown: ruled out server busy, bench, machine, network"},
		{world{frozen: planted, edit: func(r *Run) { r.Path = true }}, "server stopped: frozen"},
		{world{loss: planted, lossUnseen: true}, "unknown: ruled out server busy, bench, machine; could not see the network"},
		{world{benchFrozen: planted, edit: func(r *Run) { r.Clients = nil }}, "unknown: ruled out server busy, machine, network; could not see the bench"},
	} {
		for name, c := range loads {
			t.Run(tt.want+"/"+name, func(t *testing.T) {
				w := tt.world
				w.Case = c
				if c.Rate == 0 {
					w.workNs = slowServer
				}
				e := only(t, w.run(t, uint64(len(name)+len(tt.want))))
				if !strings.HasPrefix(episodetext.Explanation(&e), tt.want) || !near(e.AtNs, at, 50*ms) || !near(e.DurationNs, 400*ms, 150*ms) {
					t.Errorf("%q, want it at %v", explanations([]runrecord.Episode{e}), time.Duration(at))
				}
			})
		}
	}
}

// The whole wait of a bridge that was slow to reconnect was called a stop of the server.
func TestPathOutlastsTheStopOfAServer(t *testing.T) {
	for away, want := range map[int64]runrecord.EpisodeSign{second: runrecord.SignOutlasted, 1900 * ms: runrecord.SignGone} {
		w := world{Case: open, asleep: spans(2*second, 2*second), edit: func(r *Run) {
			r.Path = true
			for i, s := range r.Samples {
				if 2*second < s.AtNs && s.AtNs <= 2*second+away {
					r.Samples[i].ServerState, r.Samples[i].ServerCPUNs = store.ServerGone, nil
				}
			}
		}}
		if got := only(t, w.run(t, 1)).Evidence.Sign; got != want {
			t.Errorf("away for %v of 2s: got the sign %q, want %q", time.Duration(away), got, want)
		}
	}
}

// A restart of 1 s, which a subscriber noticed after 10 s, was called a stop of the server for all that time.
func TestClientOutlastsTheStopOfAServer(t *testing.T) {
	for away, want := range map[int64]runrecord.EpisodeSign{0: runrecord.SignCutOff, second: runrecord.SignCutOff, 1900 * ms: runrecord.SignGone} {
		w := world{Case: open, asleep: spans(2*second, 2*second), edit: func(r *Run) {
			r.Cuts = spans(2*second, 2*second)
			for i, s := range r.Samples {
				if 2*second < s.AtNs && s.AtNs <= 2*second+away {
					r.Samples[i].ServerState, r.Samples[i].ServerCPUNs = store.ServerGone, nil
				}
			}
		}}
		if got := only(t, w.run(t, 1)).Evidence.Sign; got != want {
			t.Errorf("away for %v of 2s: got the sign %q, want %q", time.Duration(away), got, want)
		}
	}
}

func TestEvenRunsHaveNoEpisodes(t *testing.T) {
	for name, c := range loads {
		for seed := range uint64(seeds) {
			w := world{Case: c, workNs: slowServer}
			if episodes, totals := Find(w.run(t, seed)); len(episodes) > 0 || totals != nil {
				t.Errorf("%s, seed %d: %q", name, seed, explanations(episodes))
			}
		}
	}
}

func TestPlannedGapsAreNoEpisodes(t *testing.T) {
	// The publisher rests, although no process is late.
	rests := func(r *Run) { r.Turns, r.Clients[0].Delays = true, nil }
	for name, w := range map[string]world{
		"slices":         {Case: throughput, benchFrozen: every(2*second, 700*ms, 6*second), edit: rests},
		"burst":          {Case: workload.Case{Burst: 100}, asleep: spans(second, second)},
		"Poisson gaps":   {Case: workload.Case{Rate: 5, Arrival: workload.ArrivalPoisson}, lengthNs: 200 * second, edit: func(r *Run) { r.Lossy = true }},
		"end of a ramp":  {Case: workload.Case{Rate: 500, Ramp: workload.Ramp(time.Second)}, busy: spans(5500*ms, second)},
		"growing queues": {Case: open, workNs: func(int64) int64 { return 2200 * us }},
	} {
		if episodes, _ := Find(w.run(t, 1)); len(episodes) > 0 {
			t.Errorf("%s: %q", name, explanations(episodes))
		}
	}
}

func TestAFreezeNamesItsMessages(t *testing.T) {
	w := world{Case: workload.Case{Rate: 500, Fanout: 2}, frozen: spans(2001*ms, 400*ms), workNs: func(int64) int64 { return 20 * us }}
	episodes, totals := Find(w.run(t, 1))
	if len(episodes) != 1 {
		t.Fatalf("%q", explanations(episodes))
	}
	e := episodes[0]
	if !near(e.Messages, 2*200, 10) || !near(e.MaxNs, 399*ms, ms) || e.Slowest.Seq != 1001 || !near(e.Slowest.DueNs, 2002*ms, us) ||
		e.Hit.Count != 2 || e.AboveP99 == 0 || *totals.TailShare != 1 || e.PeriodNs != 0 {
		t.Errorf("%+v, slowest %+v, totals %+v", e, e.Slowest, totals)
	}
}

func TestShortPausesRecur(t *testing.T) {
	const length = 10 * second
	for name, c := range map[string]workload.Case{"open": open, "closed": {}} {
		for seed := range uint64(seeds) {
			pauses := every(second, 50*ms+int64(seed)*25*ms, length)
			for cause, w := range map[runrecord.EpisodeCause]world{
				runrecord.EpisodeServerStopped: {asleep: pauses},
				runrecord.EpisodeServerBusy:    {busy: pauses},
			} {
				w.Case, w.lengthNs = c, length
				if c.Rate == 0 {
					w.Link.RTT = time.Millisecond
				}
				episodes, totals := Find(w.run(t, seed))
				right := len(episodes) == len(pauses) && totals.Recurring == len(pauses)
				for i, e := range episodes {
					right = right && e.Cause == cause && near(e.AtNs, pauses[i].From, 15*ms) && near(e.PeriodNs, second, 5*ms)
				}
				if !right {
					t.Errorf("%s, seed %d: %q, want %s every second", name, seed, explanations(episodes), cause)
				}
			}
		}
	}
}

func TestRandomEpisodesRarelyRecur(t *testing.T) {
	const runs = 1000
	random, found := rand.New(rand.NewPCG(1, 2)), 0
	for range runs {
		starts := make([]int64, 3+random.IntN(30))
		for i := 1; i < len(starts); i++ {
			starts[i] = starts[i-1] + 150*ms + int64(random.ExpFloat64()*float64(second))
		}
		if members, _ := recurring(starts); len(members) > 0 {
			found++
		}
	}
	if found > runs/100 {
		t.Errorf("%d of %d random series recur", found, runs)
	}
}

func TestABusyNeighbour(t *testing.T) {
	for _, sliceNs := range []int64{6 * ms, 60 * ms} {
		for seed := range uint64(seeds) {
			w := world{Case: open, neighbour: spans(2*second, 1500*ms), sliceNs: sliceNs}
			episodes, _ := Find(w.run(t, seed))
			wrong := func(e runrecord.Episode) bool { return e.Evidence.Sign != runrecord.SignOthers }
			if len(episodes) == 0 || !near(episodes[0].AtNs, 2*second, 200*ms) || slices.ContainsFunc(episodes, wrong) {
				t.Errorf("slices of %v, seed %d: %q", time.Duration(sliceNs), seed, explanations(episodes))
			}
		}
	}
}

func TestHeldSubscribers(t *testing.T) {
	stalled := workload.Case{Rate: 500, Fanout: 3}
	must(t, stalled.Stall.Set("0.1:2s:1s"))
	e := only(t, world{Case: stalled}.run(t, 1))
	if want := "bench: planned --stall; subscriber 0.1; the others saw at most "; !strings.HasPrefix(episodetext.Explanation(&e), want) ||
		!near(e.AtNs, 2*second, 5*ms) || *e.Hit.OthersMaxNs > 10*ms {
		t.Errorf("a stall: %q", explanations([]runrecord.Episode{e}))
	}

	// A server that waits for the stalled subscriber is not to blame.
	e = only(t, world{Case: stalled, asleep: spans(2500*ms, 500*ms)}.run(t, 1))
	if e.Cause != runrecord.EpisodeBench || !near(*e.Hit.OthersMaxNs, 500*ms, 5*ms) {
		t.Errorf("backpressure: %s", episodetext.Explanation(&e))
	}

	slow := workload.Case{Rate: 500, Fanout: 3}
	must(t, slow.Slow.Set("0.2:10kB"))
	episodes, _ := Find(world{Case: slow, frozen: spans(3*second, 400*ms)}.run(t, 1))
	if len(episodes) != 2 || episodes[0].Evidence.Planned != "--slow" || episodes[1].Evidence.Sign != runrecord.SignFrozen {
		t.Errorf("a freeze beside a slow subscriber: %q", explanations(episodes))
	}

	group := workload.Case{Fanout: 2, GroupSize: 2}
	must(t, group.Stall.Set("0.3:2s:1s"))
	if HeldBack(&group, "0.0") || !HeldBack(&group, "0.1") {
		t.Error("subscriber 3 is not found in the second group of two")
	}
}

func TestPlannedFaultAndBacklog(t *testing.T) {
	down := spans(2*second, second)
	e := only(t, world{Case: open, asleep: down, edit: func(r *Run) {
		r.Case.Fault, r.Fault = workload.Fault{At: 2 * time.Second}, &runrecord.Fault{AtNs: 2 * second, EndedAtNs: new(3 * second)}
	}}.run(t, 1))
	if want := "server stopped: killed by the planned --fault"; episodetext.Explanation(&e) != want {
		t.Errorf("%q, want %q", episodetext.Explanation(&e), want)
	}
	e = only(t, world{Case: open, deaf: down, edit: func(r *Run) {
		r.Backlog = &runrecord.Backlog{PausedAtNs: new(2 * second), ResumedAtNs: new(3 * second), CatchUpNs: new(100 * ms)}
	}}.run(t, 1))
	if want := "bench: planned --backlog"; episodetext.Explanation(&e) != want {
		t.Errorf("%q, want %q", episodetext.Explanation(&e), want)
	}
}

func TestNoGuesses(t *testing.T) {
	planted := spans(3*second, 400*ms)
	waits := func(r *Run) { r.Clients[0].Delays[0].Cause = pause.Waiting }
	for name, tt := range map[string]struct {
		world
		want string
	}{
		"one of three subscribers": {world{Case: workload.Case{Rate: 500, Fanout: 3}, deaf: planted}, "only subscriber 0.2"},
		"a hiccup":                 {world{Case: open, asleep: spans(3*second, 28*ms)}, "too short to tell"},
		"a late publisher":         {world{Case: open, benchFrozen: spans(3001*ms, 400*ms), edit: func(r *Run) { r.Clients[0].Delays = nil }}, ""},
		"a bench without a CPU":    {world{Case: open, benchFrozen: planted, edit: waits}, ""},
		"no samples":               {world{Case: open, frozen: planted, edit: func(r *Run) { r.Samples = nil }}, "the server, the machine, the network"},
		"the queue of a link":      {world{Case: workload.Case{Rate: 500, Link: levels.Link{Rate: 1e6}}, asleep: planted}, ""},
		"one process":              {world{Case: workload.Case{Rate: 500, Topology: workload.TopologyInprocess}, benchFrozen: planted}, "both bench and broker"},
	} {
		t.Run(name, func(t *testing.T) {
			if e := only(t, tt.run(t, 2)); e.Cause != runrecord.EpisodeUnknown || !strings.Contains(episodetext.Explanation(&e), tt.want) {
				t.Errorf("%q, want an unknown cause with %q", episodetext.Explanation(&e), tt.want)
			}
		})
	}
}

// The server needs half a CPU, and so a whole one for as long as it has slept.
func TestCatchingUpIsNotBusy(t *testing.T) {
	for _, length := range []int64{70 * ms, 400 * ms} {
		w := world{Case: workload.Case{Rate: 900}, workNs: slowServer, asleep: spans(3*second, length)}
		if e := only(t, w.run(t, 1)); e.Cause != runrecord.EpisodeServerStopped {
			t.Errorf("a sleep of %v: %s", time.Duration(length), episodetext.Explanation(&e))
		}
	}
}

func TestALowRate(t *testing.T) {
	w := world{Case: throughput, workNs: func(at int64) int64 {
		if at > 2*second && at < 3*second {
			return 5 * ms
		}
		return 500 * us
	}}
	if e := only(t, w.run(t, 1)); e.Rate == nil || e.Rate.MsgsPerSec > 300 || e.Rate.UsualMsgsPerSec < 1000 || !near(e.AtNs, 2*second, 100*ms) {
		t.Errorf("%q", explanations([]runrecord.Episode{e}))
	}
}

func TestARunOfHoursKeepsTheWorst(t *testing.T) {
	const length, worstAt = 4000 * second, 3900 * second
	w := world{Case: workload.Case{Rate: 5}, lengthNs: length, frozen: append(every(16*second, 300*ms, length), spans(worstAt, second)...)}
	episodes, totals := Find(w.run(t, 1))
	worst := runrecord.WorstEpisodes(episodes, 1)[0]
	if len(episodes) != MaxEpisodes || totals.Count < 250 || !near(totals.PeriodNs, 16*second, 10*ms) || !near(worst.AtNs, worstAt, 200*ms) {
		t.Errorf("%d episodes of %+v, the worst at %v", len(episodes), totals, time.Duration(worst.AtNs))
	}
}

func TestManySubscribers(t *testing.T) {
	w := world{Case: workload.Case{Rate: 20, Fanout: 1200}, lengthNs: 2 * second, asleep: spans(second, 300*ms)}
	if e := only(t, w.run(t, 1)); !strings.HasSuffix(episodetext.Explanation(&e), "all 1200 subscribers") || e.Hit.IDs != nil {
		t.Errorf("%s, %+v", episodetext.Explanation(&e), e.Hit)
	}
}

// On a machine that is always crowded, the bench waits for a CPU half of the time, but never for long.
func TestASteadyNeighbourDoesNotExplainALongWait(t *testing.T) {
	crowded := func(r *Run) {
		for _, s := range every(10*ms, 6*ms, 6*second) {
			r.Clients[0].Delays = append(r.Clients[0].Delays, Delay{Span: s, Cause: pause.Waiting})
		}
		for i := range r.Samples {
			r.Samples[i].OthersCPUNs = new(130 * ms)
		}
	}
	planted := spans(3*second, 100*ms)
	for want, w := range map[runrecord.EpisodeCause]world{
		runrecord.EpisodeServerStopped: {Case: open, asleep: planted, edit: crowded},
		runrecord.EpisodeServerBusy:    {Case: open, busy: planted, edit: crowded},
	} {
		if e := only(t, w.run(t, 1)); e.Cause != want {
			t.Errorf("%s, want %s", episodetext.Explanation(&e), want)
		}
	}
}

func TestABusyServerWithAQuarterOfACPU(t *testing.T) {
	w := world{Case: workload.Case{Rate: 100}, busy: spans(3*second, 300*ms), edit: func(r *Run) {
		for _, s := range r.Samples {
			*s.ServerCPUNs /= 4
		}
	}}
	if e := only(t, w.run(t, 1)); e.Cause != runrecord.EpisodeServerBusy {
		t.Error(episodetext.Explanation(&e))
	}
}
