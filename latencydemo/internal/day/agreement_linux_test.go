package day_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/build"
	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/scribe"
	"felix/latencydemo/internal/trial/target"
)

const day, lineEvery = 24 * time.Hour, 20 * time.Minute

// remote is a server that is known only by its page. It uses a quarter of a CPU, and leaks 6 MB an hour beneath a sawtooth. Its
// memory has one peak of 900 MB and one trough of 10 MB. Its page is missing for a moment, and later for 50 minutes.
type remote struct{ started time.Time }

func (remote) Name() string    { return "metrics" }
func (remote) Admin() *url.URL { return &url.URL{Host: "node:1"} }
func (remote) Close()          {}

func (s remote) Ask(context.Context) (driver.SelfReport, error) {
	at := time.Since(s.started)
	within := func(from, length time.Duration) bool { return from <= at && at < from+length }
	r := driver.SelfReport{Process: "1", CPU: new(at / 4), Resident: 40e6 + int64(6e6*at.Hours()+1e6*(at%time.Minute).Seconds())}
	switch {
	case within(2*time.Hour+time.Minute, time.Second), within(10*time.Hour-5*time.Minute, 50*time.Minute):
		return driver.SelfReport{}, driver.ErrUnknown
	case within(5*time.Hour+7*time.Second, time.Second):
		r.Resident = 900e6
	case within(7*time.Minute+7*time.Second, time.Second):
		r.Resident = 10e6
	}
	return r, nil
}

func TestLinesUnfinishedRunAndRecordAgree(t *testing.T) {
	racetest.Heavy(t)
	dir := t.TempDir()
	p, err := target.Resolve(runplan.Spec{Case: workload.Case{Rate: 1, Topology: workload.TopologySplit}, Sizes: runplan.Sizes{Duration: day}})
	must(t, err)
	var lines []string
	var o observe.Observed
	synctest.Test(t, func(t *testing.T) { o = askForADay(t, p, dir, func(line string) { lines = append(lines, line) }) })
	out, _, err := recorder.Record(p, o)
	must(t, err)
	soFar, err := store.ReadUnfinished(dir)
	if soFar == nil {
		t.Fatalf("nothing is stored: %v; lines %q", err, lines)
	}
	recorded := reportedIn(t, fstest.MapFS{store.ReportedFile: {Data: out.Extras[store.ReportedFile]}})
	unfinished := reportedIn(t, os.DirFS(filepath.Join(dir, store.UnfinishedDir)))

	want := useOfADay{CPUs: "0.250", Lowest: 10e6, Highest: 900e6, Course: runrecord.CourseGrows, MBPerHour: 6, Unseen: []int{30, 31}}
	for name, got := range map[string]useOfADay{"record": useOf(out.Record, recorded), "unfinished run": useOf(soFar.Record, unfinished)} {
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	rows := regexp.MustCompile(`(?m)^\d\d:.* (\S+) +(?:([\d.]+) MB|-)$`).FindAllStringSubmatch(strings.Join(lines, "\n"), -1)
	if len(rows) != int(day/lineEvery) {
		t.Fatalf("%d rows in %q", len(rows), lines)
	}
	for i, row := range rows {
		if diff := cmp.Diff(phrase.Either(slices.Contains(want.Unseen, i), "-", "0.25"), row[1]); diff != "" {
			t.Errorf("CPUs in %q (-want +got):\n%s", row[0], diff)
		}
		mb, _ := strconv.ParseFloat(row[2], 64) // 0 if it is unknown
		const cutOff = 1e6
		hasIt := func(s store.ReportedSample) bool {
			return lineOf(s) == i && *s.RSSBytes-s.RSSRangeBytes-cutOff <= int64(mb*1e6) && int64(mb*1e6) <= *s.RSSBytes+cutOff
		}
		if seen := !slices.Contains(want.Unseen, i); seen != (mb > 0) || seen != slices.ContainsFunc(recorded, hasIt) {
			t.Errorf("the record has another memory than %q", row[0])
		}
	}
}

// useOfADay is what a stored run says about the server.
type useOfADay struct {
	CPUs            string
	Lowest, Highest int64
	Course          runrecord.Course
	MBPerHour       float64
	Unseen          []int // the lines in whose time no sample ends
}

func lineOf(s store.ReportedSample) int { return int((s.AtNs - 1) / int64(lineEvery)) }

func useOf(r *runrecord.Record, samples []store.ReportedSample) useOfADay {
	use := useOfADay{Lowest: math.MaxInt64, Course: r.Growth.Memory.Course, MBPerHour: math.Round(60 * runrecord.RSSGrowth.Value(r) / 1e6)}
	var cpuNs int64
	next := 0
	for _, s := range samples {
		cpuNs, use.Lowest, use.Highest = cpuNs+*s.CPUNs, min(use.Lowest, *s.RSSBytes-s.RSSRangeBytes), max(use.Highest, *s.RSSBytes)
		for ; next < lineOf(s); next++ {
			use.Unseen = append(use.Unseen, next)
		}
		next = lineOf(s) + 1
	}
	use.CPUs = fmt.Sprintf("%.3f", float64(cpuNs)/float64(day))
	return use
}

func reportedIn(t *testing.T, files fs.FS) []store.ReportedSample {
	samples, err := store.ReadReported(files)
	must(t, err)
	return samples
}

// askForADay does the runner's part: it sends a message a second, asks the server, and passes the news to a scribe.
func askForADay(t *testing.T, p *runplan.Plan, dir string, tell func(string)) observe.Observed {
	const tag, newsEvery = 7, 20 // messages
	started := time.Now()
	now := func() int64 { return origin + int64(time.Since(started)) }
	o := observe.Observed{
		RunID:     "01a20000-0002-7000-8000-00000000000f",
		Timeline:  observe.Timeline{Started: started, MeasureStartTime: started, Took: day, MeasureStart: origin},
		Processes: []role.ProcessResult{{Name: runplan.ProcessBroker, FromOutside: true}},
	}
	heading, err := recorder.Heading(p, o).Encode()
	must(t, err)
	writer := scribe.Start(scribe.Brief{
		Case: p.Case, Sizes: p.Sizes, Heading: heading, Build: &build.Identity{}, Nodes: 1,
		Processes: []string{"clients"}, Every: lineEvery, Dirs: []string{dir}, Started: origin,
	}, true, tell)
	defer writer.Stop()
	sender, err := measure.NewSender(measure.SenderConfig{Tag: tag, Streams: 1, Senders: 1})
	must(t, err)
	sender.Mark()
	receiver, err := measure.NewReceiver(measure.ReceiverConfig{ID: "0.0", Tag: tag, Publishers: 1, Receivers: 1})
	must(t, err)
	asker := asking.Start([]asking.Node{{Source: remote{started}, Unverified: true}}, now)
	asker.Begin(t.Context(), day)
	payloads := [][]byte{make([]byte, stamped.StampLen)}
	for i := range int(day/time.Second) + newsEvery + 1 { // the last line follows the day
		if i%newsEvery == 0 {
			news := role.News{Process: "clients", Until: now(), Delays: &pause.Delays{}}
			sender.TakePiece(now(), &news.Pieces)
			receiver.TakePiece(now(), &news.Pieces)
			text, err := json.Marshal(news)
			must(t, err)
			writer.Send(scribe.Letter{News: text})
			writer.Send(scribe.Letter{Status: &scribe.Status{
				Now: now(), Time: time.Now(), MeasureStart: origin, MeasureStartTime: started, Accounts: asker.TakeNews(),
			}})
		}
		sender.Published(sender.Stamp(0, payloads, now(), now()), now())
		receiver.RecordBatch(payloads, now()+milli)
		time.Sleep(time.Second)
	}
	asker.End(t.Context(), day)
	o.DrainEnd, o.Heard = now(), asking.Heard{Accounts: asker.Stop(), Nodes: 1}
	o.Results.Pubs = &role.Result{Senders: []measure.SenderResult{sender.Result()}}
	o.Results.Subs = &role.Result{Receivers: []role.ReceiverResult{{ReceiverResult: receiver.Result()}}}
	return o
}
