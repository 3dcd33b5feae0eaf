// Package day_test follows runs of hours in simulated time, from the clients to the stored session and its report.
package day_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"felix/internal/felix/transport"
	"felix/internal/machine/meters"
	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/thin"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/options"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/usage"
	"felix/latencydemo/internal/trial/validity"
)

const (
	milli = int64(time.Millisecond)
	hour  = int64(time.Hour)
)

// soak is a long run in simulated time, whose server is busy for 100 to 130 ms again and again, and frozen once for 150 ms.
type soak struct {
	rate     string
	fanout   int
	lengthNs int64
	pauses   int
	frozenAt int64 // about
}

// A day with 10,000 episodes fits into 200 MB, and its report into 5 MB. All that the processes of the bench keep of a run is
// here in one process. TEST_KEEP names a directory that gets the sessions.
func TestADayInSimulatedTime(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const mostBytes, mostReportBytes = 200e6, 5e6
	dir := cmp.Or(os.Getenv("TEST_KEEP"), t.TempDir())
	for _, s := range []soak{{rate: "500", fanout: 1}, {rate: "100:3s,2000:1s", fanout: 1}, {rate: "100", fanout: 10}, {rate: "20", fanout: 100}} {
		s.lengthNs, s.pauses, s.frozenAt = 24*hour, 10_000, 20*hour
		name := fmt.Sprintf("rate=%s,fanout=%d", strings.ReplaceAll(s.rate, ",", "+"), s.fanout)
		t.Run(name, func(t *testing.T) {
			debug.FreeOSMemory()
			must(t, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)) // resets the peak
			o := options.Options{Session: filepath.Join(dir, name)}
			must(t, o.PrepareOutputs())
			must(t, o.Write(s.check(t), io.Discard))
			peak := peakBytes(t)
			t.Logf("peak memory %d MB", peak/1e6)

			report := filepath.Join(o.Session, "report.html")
			analysis := racetest.Command(t, "analysis")
			if out, err := exec.CommandContext(t.Context(), analysis, "report", o.Session, "--out", report).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			info, err := os.Stat(report)
			must(t, err)
			t.Logf("report %d kB", info.Size()/1e3)
			if peak > mostBytes || info.Size() > mostReportBytes {
				t.Error("that is too much")
			}
		})
	}
}

// Beyond an hour, most intervals of this run have a pause. That once made the pauses the usual, and hid them all.
func TestEveryPauseOfALongRunIsFound(t *testing.T) {
	racetest.Slow(t)
	s := soak{rate: "100", fanout: 2, lengthNs: hour + hour/20, pauses: 3000, frozenAt: hour}
	const mostFileBytes = 16e6
	for name, content := range s.check(t).Extras {
		if len(content) > mostFileBytes {
			t.Errorf("%s has %d bytes", name, len(content))
		}
	}
}

// check records and judges the run, and compares what it tells with what was planted.
func (s soak) check(t *testing.T) *recorder.Outcome {
	c := workload.Case{Fanout: s.fanout, Topology: workload.TopologySplit}
	if strings.Contains(s.rate, ":") {
		must(t, c.RateProfile.Set(s.rate))
	} else {
		_, err := fmt.Sscan(s.rate, &c.Rate)
		must(t, err)
	}
	p, err := target.Resolve(runplan.Spec{Case: c, Sizes: runplan.Sizes{Duration: time.Duration(s.lengthNs)}})
	must(t, err)
	pauses, frozen := s.plant()
	o, sent := s.observe(t, p, pauses, frozen)
	out, evidence, err := recorder.Record(p, o)
	must(t, err)
	out.Record = validity.Judge(out.Record, p, o, evidence).Onto(out.Record)
	must(t, out.Trim())

	type told struct {
		Delivered, Lost, UncountedNs int64
		ByCause                      map[runrecord.EpisodeCause]int
		WorstSign                    runrecord.EpisodeSign
		WorstOnTime, MediansRight    bool
	}
	r := out.Record
	if r.EpisodeTotals == nil {
		t.Fatal("no episodes")
	}
	worst := runrecord.WorstEpisodes(r.Episodes, 1)[0]
	var points []runrecord.Interval
	drawn, joined := out.Extras[store.PointsFile]
	if !joined { // the intervals are few enough
		drawn = out.Extras[store.IntervalsFile]
	}
	must(t, json.Unmarshal(drawn, &points))
	got := told{
		r.Counts.Delivered, r.Counts.Lost, r.EpisodeTotals.UncountedNs, r.EpisodeTotals.ByCause,
		worst.Evidence.Sign, time.Duration(worst.AtNs-frozen.from).Abs() <= 20*time.Millisecond,
		!slices.ContainsFunc(points[1:len(points)-1], func(p runrecord.Interval) bool { return *p.P50Ns < 250e3 || *p.P50Ns > 450e3 }),
	}
	want := told{
		Delivered: sent * int64(s.fanout), WorstSign: runrecord.SignFrozen, WorstOnTime: true, MediansRight: true,
		ByCause: map[runrecord.EpisodeCause]int{runrecord.EpisodeServerBusy: s.pauses - 1, runrecord.EpisodeServerStopped: 1},
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	return out
}

type period struct{ from, to int64 }

// plant returns the pauses at uneven distances, and the one of them in which the server is frozen.
func (s soak) plant() (pauses []period, frozen period) {
	random, apart := rand.New(rand.NewPCG(1, 2)), s.lengthNs/int64(s.pauses)
	for i := range int64(s.pauses) {
		from := i*apart + apart/4 + random.Int64N(apart/2)
		p := period{from, from + 100*milli + random.Int64N(30*milli)}
		if i == s.frozenAt/apart {
			p.from -= from % (100 * milli) // when a message is due
			p.to = p.from + 150*milli
			frozen = p
		}
		pauses = append(pauses, p)
	}
	return pauses, frozen
}

// origin is the start of the measurement on the monotonic clock.
const origin = 5*hour + 1234567

// observe returns what the runner has at the end, and the number of messages.
func (s soak) observe(t *testing.T, p *runplan.Plan, pauses []period, frozen period) (o observe.Observed, sent int64) {
	started := time.Date(2026, 3, 1, 18, 0, 0, 0, time.UTC)
	o = observe.Observed{
		RunID: "01a20000-0002-7000-8000-00000000000f", Sampled: observe.Sampled{Readings: s.sample(pauses, frozen)},
		Timeline: observe.Timeline{
			Started: started, MeasureStartTime: started, Took: time.Duration(s.lengthNs), MeasureStart: origin, DrainEnd: origin + s.lengthNs + milli,
		},
	}
	pubs, subs, sent := s.send(t, &p.Case, pauses)
	pubs.Conns, subs.Conns = s.connections(1, started), s.connections(s.fanout, started)
	o.Results.Pubs, o.Results.Subs = handOver(t, pubs), handOver(t, subs)
	o.Results.Broker = handOver(t, &role.Result{Conns: s.connections(1+s.fanout, started)})
	for _, name := range []string{runplan.ProcessPublisher, runplan.ProcessSubscriber} {
		delays := &pause.Delays{}
		for at := int64(origin); len(delays.Listed) < 4096; at += s.lengthNs / 4096 {
			delays.Listed = append(delays.Listed, pause.NewDelay(at, at+3*milli, pause.Busy))
		}
		o.Processes = append(o.Processes, role.ProcessResult{Name: name, Delays: delays})
	}
	return o, sent
}

// send passes every message through a Sender and the Receivers.
func (s soak) send(t *testing.T, c *workload.Case, pauses []period) (pubs, subs *role.Result, sent int64) {
	const tag = 7
	sender, err := measure.NewSender(measure.SenderConfig{Tag: tag, Streams: 1, Senders: 1})
	must(t, err)
	sender.Mark()
	receivers := make([]*measure.Receiver, s.fanout)
	for i := range receivers {
		receivers[i], err = measure.NewReceiver(measure.ReceiverConfig{ID: fmt.Sprintf("0.%d", i), Tag: tag, Publishers: 1, Receivers: s.fanout})
		must(t, err)
	}
	random, payloads := rand.New(rand.NewPCG(3, 4)), [][]byte{make([]byte, stamped.StampLen)}
	arrived := make([]int64, s.fanout)
	for due := int64(0); due < s.lengthNs; due = int64(c.Due(sent)) {
		sender.Published(sender.Stamp(0, payloads, origin+due, origin+due), origin+due)
		sent++
		for len(pauses) > 0 && pauses[0].to <= due {
			pauses = pauses[1:]
		}
		served := due
		if len(pauses) > 0 && pauses[0].from <= due {
			served = pauses[0].to
		}
		for i, r := range receivers {
			arrived[i] = max(arrived[i], served+150e3+int64(random.ExpFloat64()*200e3))
			r.RecordBatch(payloads, origin+arrived[i])
		}
	}
	t.Cleanup(role.SaveMemory(time.Duration(s.lengthNs))) // as each process does after the load
	pubs, subs = &role.Result{Senders: []measure.SenderResult{sender.Result()}}, &role.Result{}
	for _, r := range receivers {
		subs.Receivers = append(subs.Receivers, role.ReceiverResult{ReceiverResult: r.Result()})
	}
	return pubs, subs, sent
}

// sample returns the readings that a Sampler keeps. The server's memory is a sawtooth.
func (s soak) sample(pauses []period, frozen period) (readings []meters.Reading) {
	const every = int64(usage.SampleEvery)
	random := rand.New(rand.NewPCG(5, 6))
	for from := int64(0); from < s.lengthNs; from += every {
		r := meters.NewReading(origin+from, origin+from+every)
		r.ServerCPUNs, r.ServerIdleNs, r.ServerWaitNs, r.ServerLongestWaitNs = 5*milli+random.Int64N(milli), 0, 0, 0
		r.OthersCPUNs, r.StealNs, r.LongestStealNs, r.CPUs = random.Int64N(2)*10*milli, 0, 0, 2
		r.State, r.ServerRSSBytes = meters.StateAsleep, 40e6+from/every%300*50e3
		for len(pauses) > 0 && pauses[0].to <= from {
			pauses = pauses[1:]
		}
		if len(pauses) > 0 && pauses[0].from < from+every {
			if p := pauses[0]; p == frozen {
				r.State = meters.StateFrozen
			} else {
				r.ServerCPUNs += min(p.to, from+every) - max(p.from, from)
			}
		}
		readings = usage.Thinning.Append(readings, r, thin.Full)
	}
	return readings
}

// connections returns the timelines of so many connections, at the most that a transport.Monitor keeps of them.
func (s soak) connections(n int, started time.Time) (all []transport.Timeline) {
	samples := min(max(8192/n, 128), 2048)
	for i := range n {
		line := transport.Timeline{Interval: time.Duration(s.lengthNs / int64(samples))}
		for k := range samples {
			count := uint64(k) * 1e5
			line.Final = transport.ConnStats{
				At: started.Add(time.Duration(k) * line.Interval), ID: fmt.Sprint(i), Pair: fmt.Sprintf("%032d", i), Role: "subscriber",
				Local: "127.0.0.1:40000", Remote: "127.0.0.1:50000", MTUBytes: new(1452), CwndBytes: 40960,
				RTTMin: 50 * time.Microsecond, RTTSmoothed: 90 * time.Microsecond, PacketsSent: count, PacketsReceived: count,
				BytesSent: 100 * count, BytesReceived: 100 * count, DatagramsSent: &count, SendCalls: &count, Sending: &transport.SendStats{},
			}
			line.Samples = append(line.Samples, line.Final)
		}
		line.Marked = new(line.Samples[0])
		all = append(all, line)
	}
	return all
}

// handOver passes a result on as a child process does.
func handOver(t *testing.T, r *role.Result) *role.Result {
	var series []role.SeriesLine
	var got role.Line
	for line := range r.AsLines() {
		text, err := json.Marshal(line)
		must(t, err)
		got = role.Line{}
		must(t, json.Unmarshal(text, &got))
		if got.Series != nil {
			series = append(series, *got.Series)
		}
	}
	got.Result.Restore(series)
	return got.Result
}

func peakBytes(t *testing.T) (bytes int64) {
	status, err := os.ReadFile("/proc/self/status")
	must(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &bytes)
	must(t, err)
	return bytes << 10
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
