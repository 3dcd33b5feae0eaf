package causes_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/internal/machine/serverstats"
	"felix/internal/machine/waitfor"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/explained/episodetext"
)

const (
	ms     = int64(time.Millisecond)
	second = 1000 * ms
)

// stalled is the time in which nobody gets a message, in a run of 10 s.
var stalled = causes.Span{From: 4200 * ms, To: 4600 * ms}

type run struct {
	runrecord.Record
	causes.Observed
}

// newRun returns a run on a calm machine, whose server is out of sight and reports a twentieth of a CPU.
func newRun() *run {
	r := &run{Observed: causes.Observed{Clients: []causes.Process{{Name: "clients"}}}}
	for at := 100 * ms; at <= 10*second; at += 100 * ms {
		r.Samples = append(r.Samples, store.Sample{
			AtNs: at, Ns: 100 * ms, CPUs: 2, OthersCPUNs: new(int64), LongestStealNs: new(int64), LostPackets: new(int64),
		})
	}
	r.Reports = make([]serverstats.Series, 1)
	for at := int64(0); at < 10*second; at += second {
		s := serverstats.Gap(at, at+second)
		s.ServerCPUNs, s.CollectorNs = 50*ms, 5*ms
		r.Reports[0] = append(r.Reports[0], s)
	}
	return r
}

// show lets the kernel see the server, which uses so much of each sample of the stall on a CPU and on its disk.
func (r *run) show(cpuNs, diskNs int64) {
	for i := range r.Samples {
		s := &r.Samples[i]
		if s.ServerCPUNs = new(5 * ms); stalled.Contains(causes.SpanOf(s)) {
			s.ServerCPUNs, s.ServerDiskNs = &cpuNs, diskNs
		}
	}
}

// syncAllTheTime lets the threads that handle messages wait for the disk for so much of each sample outside the stall.
func (r *run) syncAllTheTime(usualNs int64) {
	wait := runrecord.Wait{Kind: waitfor.Disk, Call: "fsync"}
	for i := range r.Samples {
		s := &r.Samples[i]
		if !stalled.Contains(causes.SpanOf(s)) {
			s.ServerDiskNs = usualNs
		}
		wait.Ns += s.ServerDiskNs
	}
	r.Activity = &runrecord.Activity{Server: &runrecord.ProgramActivity{Waits: []runrecord.Wait{wait}}}
}

// throttle gives the server a quota that stops it for so much of each sample, within the stall and at other times.
func (r *run) throttle(inStallNs, usualNs int64) {
	for i := range r.Samples {
		s := &r.Samples[i]
		if s.ThrottledNs = &usualNs; stalled.Contains(causes.SpanOf(s)) {
			s.ThrottledNs = &inStallNs
		}
		s.ServerLongestWaitNs = s.ThrottledNs
	}
}

// join makes one of the samples of a span, as a long run does.
func (r *run) join(span causes.Span) *store.Sample {
	first, end := span.From/(100*ms), span.To/(100*ms)
	joined := r.Samples[end-1]
	joined.Ns, joined.Joined, joined.ServerCPUNs = span.Length(), true, new(int64)
	for _, s := range r.Samples[first:end] {
		*joined.ServerCPUNs += *s.ServerCPUNs
	}
	r.Samples = slices.Replace(r.Samples, int(first), int(end), joined)
	return &r.Samples[first]
}

// linger lets the consumers wait for 60 messages of a load with the given rate.
func (r *run) linger(ns int64, rate float64) {
	r.Case.Case = workload.Case{Load: workload.LoadOpen, Rate: rate, Streams: 1, Batch: 1}
	r.Windows = []runrecord.Window{{Setting: "--system-set fetch_min", Receiving: true, LingerNs: ns, FullAt: 60}}
}

func (r *run) happened(kind causes.EventKind, atSecond, ns int64) {
	within := causes.Span{From: atSecond * second, To: (atSecond + 1) * second}
	r.Events = append(r.Events, causes.Event{Within: within, Ns: ns, Kind: kind, Command: "KEYS"})
}

// expire lets the server report the removal of expired keys, in each second and in that of the stall.
func (r *run) expire(usualNs, inStallNs int64) {
	for i := range r.Reports[0] {
		r.Reports[0][i].ExpiryNs = usualNs
	}
	r.Reports[0][4].ExpiryNs = inStallNs
}

func TestCausesOfAStall(t *testing.T) {
	const unknown = "unknown: ruled out bench, machine, network; could not see the server"
	synced := &runrecord.Activity{Server: &runrecord.ProgramActivity{Waits: []runrecord.Wait{{Kind: waitfor.Disk, Call: "fsync", Ns: 240 * ms}}}}
	for _, tt := range []struct {
		name   string
		change func(*run)
		want   string
	}{
		{"it writes and syncs its store", func(r *run) { r.show(40*ms, 60*ms); r.Activity = synced },
			"server stopped: it waited for the disk in fsync, 240.0 ms longer than usual, and used 0.4 CPU"},
		{"it computes while a thread in the background syncs", func(r *run) { r.show(100*ms, 60*ms) }, "server busy: 1.0 CPU, usually 0.1"},
		{"it sleeps", func(r *run) { r.show(0, 0) }, "server stopped: asleep, while the bench ran on time"},
		{"its syncs are slow, and it syncs all the time", func(r *run) { r.show(ms, 95*ms); r.syncAllTheTime(90 * ms) },
			"server stopped: it waited for the disk in fsync, 20.0 ms longer than usual"},
		{"they take no more of its time than usual", func(r *run) { r.show(ms, 90*ms); r.syncAllTheTime(90 * ms) },
			"server stopped: it waited for the disk in fsync"},
		{"they take a good part of the stall", func(r *run) { r.show(ms, 40*ms); r.syncAllTheTime(90 * ms) },
			"unknown: ruled out server busy, bench, machine, network"},
		{"it sleeps, and syncs only at other times", func(r *run) { r.show(0, 0); r.syncAllTheTime(90 * ms) },
			"server stopped: asleep, while the bench ran on time"},
		{"it sleeps while a thread in the background syncs", func(r *run) { r.show(0, 90*ms) }, "server stopped: asleep, while the bench ran on time"},
		{"it is throttled, as it is all the time", func(r *run) { r.show(3*ms, 0); r.throttle(95*ms, 95*ms) },
			"server stopped: throttled by its cgroup for 380.0 ms"},
		{"it sleeps, and is throttled only at other times", func(r *run) { r.show(0, 0); r.throttle(0, 60*ms) },
			"server stopped: asleep, while the bench ran on time"},
		{"it computes, within a sample of seconds", func(r *run) { r.show(10*ms, 0); r.join(causes.Span{From: 3 * second, To: 6 * second}) }, unknown},
		{"it computes, seconds after it was frozen", func(r *run) {
			r.show(100*ms, 0)
			r.join(causes.Span{From: second, To: stalled.From + 100*ms}).ServerState = store.ServerFrozen
		}, "server busy: 1.0 CPU, usually 0.1"},
		{"packets were lost at some time in that minute", func(r *run) { r.show(0, 0); r.Samples[43].LossUntimed = true },
			"unknown: ruled out server busy, bench, machine; could not see the network"},
		{"our fetch does not fill", func(r *run) { r.show(0, 0); r.linger(400*ms, 20) }, "bench: planned --system-set fetch_min"},
		{"our fetch should have filled", func(r *run) { r.show(0, 0); r.linger(400*ms, 2000) }, "unknown: ruled out server busy, machine, network"},
		{"it sleeps for longer than a fetch waits", func(r *run) { r.show(0, 0); r.linger(100*ms, 20) },
			"server stopped: asleep, while the bench ran on time"},
		{"it computes, although our fetch is full", func(r *run) { r.show(100*ms, 0); r.linger(second, 2000) }, "server busy: 1.0 CPU, usually 0.1"},
		{"it has announced a quota", func(r *run) { r.show(0, 0); r.ServerLimits = &runrecord.ServerLimits{ThrottledNs: second} },
			"unknown: ruled out server busy, bench, machine, network"},

		{"it reports nothing unusual", func(*run) {}, unknown},
		{"a slow command", func(r *run) { r.happened(causes.OthersCommand, 4, 390*ms) }, "server busy: another client's KEYS ran for 390.0 ms"},
		{"one that sleeps", func(r *run) { r.show(0, 0); r.happened(causes.OthersCommand, 4, 390*ms) },
			"server stopped: another client's KEYS ran for 390.0 ms"},
		{"one at another time", func(r *run) { r.happened(causes.OthersCommand, 6, 390*ms) }, unknown},
		{"one that is too short", func(r *run) { r.happened(causes.OthersCommand, 4, 30*ms) }, unknown},
		{"one that is too long", func(r *run) { r.happened(causes.OthersCommand, 4, 900*ms) }, unknown},
		{"a fork", func(r *run) { r.happened(causes.Fork, 4, 300*ms) }, "server busy: it reports a fork of 300.0 ms"},
		{"a late sync", func(r *run) { r.happened(causes.DelayedSync, 4, 0) }, "server stopped: it reports that it waited for the disk"},
		{"a collection", func(r *run) { r.Reports[0][4].CollectorNs += 380 * ms; r.Reports[0][4].ServerCPUNs += 700 * ms },
			"server busy: it reports 380.0 ms more of garbage collection than usual"},
		{"collections all the time", func(r *run) {
			for i := range r.Reports[0] {
				r.Reports[0][i].CollectorNs += 300 * ms
			}
		}, unknown},
		{"a large key expires", func(r *run) { r.show(100*ms, 0); r.expire(0, 390*ms) }, "server busy: it removed expired keys for 390.0 ms"},
		{"it does so out of sight", func(r *run) { r.expire(0, 390*ms) }, "server busy: it removed expired keys for 390.0 ms"},
		{"keys expire all the time", func(r *run) { r.show(100*ms, 0); r.expire(250*ms, 250*ms) }, "server busy: 1.0 CPU, usually 0.1"},
		{"a few expire", func(r *run) { r.show(100*ms, 0); r.expire(0, 30*ms) }, "server busy: 1.0 CPU, usually 0.1"},
		{"keys expire in the second in which it sleeps", func(r *run) { r.show(0, 0); r.expire(0, 250*ms) },
			"server stopped: asleep, while the bench ran on time"},
		{"or in which it syncs", func(r *run) { r.show(40*ms, 60*ms); r.Activity = synced; r.expire(0, 250*ms) },
			"server stopped: it waited for the disk in fsync, 240.0 ms longer than usual, and used 0.4 CPU"},
		{"it waits for a slow subscriber", func(r *run) { r.show(0, 0); r.Reports[0][4].PausedNs = 900 * ms },
			"server stopped: it paused our publishers for another program's slow subscriber"},
		{"it has paused only other publishers", func(r *run) {
			r.show(0, 0)
			r.Reports[0][4].PausedNs, r.Reported = 900*ms, []runrecord.ReportedNode{{}}
		}, "server stopped: asleep, while the bench ran on time"},
		{"it does so briefly, and sleeps", func(r *run) { r.show(0, 0); r.Reports[0][4].PausedNs = 100 * ms },
			"server stopped: asleep, while the bench ran on time"},
		{"more CPU time", func(r *run) { r.Reports[0][4].ServerCPUNs += 350 * ms }, "server busy: it reports 350.0 ms more of CPU time than usual"},
		{"as much at other times", func(r *run) {
			for i := range r.Reports[0] {
				r.Reports[0][i].ServerCPUNs += int64(i%5) * 200 * ms
			}
		}, unknown},
	} {
		r := newRun()
		tt.change(r)
		usual := causes.NewUsual(&r.Record, &r.Observed, 10*second, stalled.Touches)
		e := runrecord.Episode{DurationNs: stalled.Length()}
		e.Cause, e.Evidence = usual.Blame(causes.Stall{Span: stalled, ExcessNs: stalled.Length(), Standstill: true})
		if diff := cmp.Diff(tt.want, episodetext.Explanation(&e)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		for _, reports := range []int{4, 5, 10} {
			if cause, sign, final := r.causeSoFar(reports); final && (cause != e.Cause || sign != e.Evidence.Sign) {
				t.Errorf("%s: %s (%s) is final after %d reports, but the record has %s", tt.name, cause, sign, reports, tt.want)
			}
		}
	}
}

// causeSoFar judges the stall with only the server's first reports, and without what the end of the run adds.
func (r *run) causeSoFar(reports int) (_ runrecord.EpisodeCause, _ runrecord.EpisodeSign, final bool) {
	soFar := *r
	soFar.Ongoing, soFar.Activity, soFar.ServerLimits, soFar.ServerPauses, soFar.Reports = true, nil, nil, nil, nil
	soFar.Reported = nil
	for _, series := range r.Reports {
		soFar.Reports = append(soFar.Reports, series[:min(reports, len(series))])
	}
	soFar.Events = slices.DeleteFunc(slices.Clone(r.Events), func(e causes.Event) bool { return e.Within.To > int64(reports)*second })
	usual := causes.NewUsual(&soFar.Record, &soFar.Observed, 10*second, stalled.Touches)
	stall := causes.Stall{Span: stalled, ExcessNs: stalled.Length(), Standstill: true}
	cause, evidence := usual.Blame(stall)
	return cause, evidence.Sign, usual.IsFinal(stall)
}

func TestWhichCausesStandBeforeTheEnd(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*run)
		want   bool
	}{
		"the server computes":                    {func(*run) {}, true},
		"its next report may name a collection":  {func(r *run) { r.Reports[0] = r.Reports[0][:4] }, false},
		"some thread waits for the disk":         {func(r *run) { r.show(100*ms, 60*ms) }, false},
		"another machine may have stood still":   {func(r *run) { r.LacksRanks = true }, false},
		"it is frozen, whatever that has done":   {func(r *run) { r.LacksRanks, r.Samples[43].ServerState = true, store.ServerFrozen }, true},
		"it sleeps, perhaps after a lost packet": {func(r *run) { r.show(0, 0) }, false},
		"it sleeps, and the run is over":         {func(r *run) { r.show(0, 0); r.Ongoing = false }, true},
	} {
		r := newRun()
		r.Ongoing = true
		r.show(100*ms, 0)
		tt.change(r)
		usual := causes.NewUsual(&r.Record, &r.Observed, 10*second, stalled.Touches)
		if got := usual.IsFinal(causes.Stall{Span: stalled, ExcessNs: stalled.Length(), Standstill: true}); got != tt.want {
			t.Errorf("%s: final is %t", name, got)
		}
	}
}

func TestLastBatchDoesNotFill(t *testing.T) {
	r := newRun()
	r.show(0, 0)
	r.linger(400*ms, 2000)
	usual := causes.NewUsual(&r.Record, &r.Observed, stalled.From+10*ms, stalled.Touches)
	if cause, _ := usual.Blame(causes.Stall{Span: stalled, ExcessNs: stalled.Length(), Standstill: true}); cause != runrecord.EpisodeBench {
		t.Errorf("the cause is %q, want the bench", cause)
	}
}

func TestNoCauseOutlastsItsEpisode(t *testing.T) {
	type evidence = runrecord.Evidence
	for want, v := range map[string]evidence{
		"the host took the CPUs away for 30.0 ms":                        {Sign: runrecord.SignSteal, StealNs: new(30 * ms)},
		"the host took the CPUs away for up to 34.0 ms":                  {Sign: runrecord.SignSteal, StealNs: new(50 * ms)},
		"throttled by its cgroup for up to 34.0 ms":                      {Sign: runrecord.SignThrottled, ThrottledNs: new(50 * ms)},
		"it waited for the disk, up to 34.0 ms longer than usual":        {Sign: runrecord.SignDisk, DiskNs: 50 * ms},
		"it removed expired keys for up to 34.0 ms":                      {Sign: runrecord.SignExpiry, ReportedNs: 50 * ms},
		"it reports up to 34.0 ms more of garbage collection than usual": {Sign: runrecord.SignCollector, ReportedNs: 50 * ms},
		"a congestion window fell to 20 % of its usual size":             {Sign: runrecord.SignWindow, WindowShare: new(0.2)}, // in stored records
		"it reports 50.0 ms more of CPU time than usual":                 {Sign: runrecord.SignReportedCPU, ReportedNs: 50 * ms},
		"it reports a fork of 50.0 ms, from before the episode":          {Sign: runrecord.SignFork, ReportedNs: 50 * ms},
		"another client's KEYS ran for 50.0 ms, from before the episode": {Sign: runrecord.SignOtherClient, Command: "KEYS", ReportedNs: 50 * ms},
	} {
		if diff := cmp.Diff(want, causes.SignText(&runrecord.Episode{DurationNs: 34*ms + 200_000, Evidence: v})); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
