package trial_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"felix/internal/build"
	"felix/internal/felix/transport"
	"felix/internal/judge/bycase/hist"
	"felix/internal/machine/host"
	"felix/internal/machine/sched"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/latencydemo/internal/trial/runplan"
)

// witness is a finished run together with what other sources say about it.
type witness struct {
	recordedRun
	plan *runplan.Plan
	r    *runrecord.Record

	began         time.Time
	took          time.Duration
	build         runrecord.Build
	facts         host.Info
	loads         []string      // load averages of the machine, before and after
	before, after host.Usage    // of this process
	slack         time.Duration // timer slack of this process, which children inherit
	cpus          string        // processors that this process may use
	samples       []store.Sample
	lines         map[string]transport.Timeline     // of the connections, by the record's ids
	whole         runrecord.Latency                 // including histograms for which the record may have no room
	histograms    map[string]runrecord.Distribution // summaries of the histograms in whole, by their text
}

// identityOfBuild returns the identity of the test binary. It hashes the binary and asks git, which takes a moment.
func identityOfBuild(t *testing.T) (b runrecord.Build) {
	t.Helper()
	text, err := json.Marshal(build.Identify(""))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &b); err != nil {
		t.Fatal(err)
	}
	return b
}

// observe runs the spec and collects what the other sources say.
func observe(t *testing.T, run recordedRun) *witness {
	t.Helper()
	w := &witness{recordedRun: run, plan: resolve(t, run.spec), facts: host.Facts(), lines: map[string]transport.Timeline{}, histograms: map[string]runrecord.Distribution{}}
	w.slack, _ = sched.TimerSlack()
	cpus, err := sched.Affinity()
	if err != nil {
		t.Fatal(err)
	}
	w.cpus = workload.FormatCPUs(cpus)

	w.loads, w.began, w.before = append(w.loads, loadAverage(t)), time.Now(), host.ReadUsage()
	out := run.run(t)
	w.loads, w.took, w.after = append(w.loads, loadAverage(t)), time.Since(w.began), host.ReadUsage()

	line, err := out.Record.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if w.r, err = runrecord.Parse(bytes.TrimSpace(line)); err != nil {
		t.Fatal(err)
	}
	if w.samples, err = store.ReadSamples(fstest.MapFS{store.SamplesFile: {Data: out.Extras[store.SamplesFile]}}); err != nil {
		t.Fatal(err)
	}
	conns := bufio.NewScanner(bytes.NewReader(out.Extras["connections.jsonl"]))
	conns.Buffer(nil, 64<<20)
	for conns.Scan() {
		var c struct {
			ID string
			transport.Timeline
		}
		if err := json.Unmarshal(conns.Bytes(), &c); err != nil {
			t.Fatal(err)
		}
		w.lines[c.ID] = c.Timeline
	}
	if err := json.Unmarshal(out.Extras["histograms.json"], &w.whole); err != nil {
		t.Fatal(err)
	}
	for _, d := range []*runrecord.Distribution{w.whole.EndToEnd, w.whole.Network, w.whole.PublishDelay, w.whole.AckRTT} {
		if d != nil && d.HDR != nil {
			decoded, err := hist.Merge([]*hist.Histogram{hist.Of("", &runrecord.Distribution{HDR: d.HDR})})
			if err != nil {
				t.Fatal(err)
			}
			decoded.HDR = nil
			w.histograms[*d.HDR] = decoded
		}
	}
	return w
}

func loadAverage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		t.Fatal(err)
	}
	load, _, _ := strings.Cut(string(text), " ")
	return load
}

// claims collects the claims that turn out to be false.
type claims struct {
	broken []string // their places in the source, and their texts
	quiet  bool     // one false claim is enough, and its text is not needed
}

func (c *claims) claim(ok bool, format string, args ...any) {
	if ok {
		return
	}
	text := ""
	if !c.quiet {
		_, file, line, _ := runtime.Caller(1)
		text = fmt.Sprintf("%s:%d: %s", filepath.Base(file), line, fmt.Sprintf(format, args...))
	}
	c.broken = append(c.broken, text)
}

// num returns the number at p. For null it returns NaN, so that every comparison fails.
func num[T int | int64 | uint64 | float64](p *T) float64 {
	if p == nil {
		return math.NaN()
	}
	return float64(*p)
}

func total[T any](of []T, n func(T) int64) (sum int64) {
	for _, x := range of {
		sum += n(x)
	}
	return sum
}

// near reports whether two numbers are equal up to rounding.
func near(a, b float64) bool { return math.Abs(a-b) <= 1e-6*max(math.Abs(a), math.Abs(b))+1 }

// holdExactly checks the claims that no machine can excuse: the accounts of the messages, and what was asked for.
func (w *witness) holdExactly(c *claims) {
	for _, part := range []func(*claims){w.identity, w.counts, w.latencies, w.subscribers, w.intervals, w.checkpoints, w.wakeups, w.config} {
		part(c)
	}
}

// hold checks every claim about the record.
func (w *witness) hold(c *claims) {
	for _, part := range []func(*claims){
		w.identity, w.verdict, w.counts, w.rates, w.latencies, w.subscribers, w.tenants, w.intervals,
		w.conns, w.checkpoints, w.wakeups, w.stages, w.processes, w.activity, w.machine, w.link, w.config,
	} {
		if part(c); c.quiet && len(c.broken) > 0 {
			return
		}
	}
}

func jsonOf(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// inJSON is a value for a message. It is encoded only if the message is shown, which is rare.
type inJSON struct{ v any }

func asJSON(v any) inJSON { return inJSON{v} }

func (j inJSON) String() string { return jsonOf(j.v) }
