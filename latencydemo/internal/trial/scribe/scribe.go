package scribe

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"felix/internal/machine/meters"
	"felix/internal/machine/pause"
	"felix/internal/machine/sched"
	"felix/internal/record/runrecord"
	"felix/internal/small/thin"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/usage"
)

// scribe is the state of one call of serve.
type scribe struct {
	Brief
	tell   func(line string)
	table  table
	copier *copier

	status Status           // the latest
	told   map[string]int64 // by process: its role.News.Until
	course *measure.Course
	recent recorder.Ongoing // the last minutes in detail
	past   past             // the whole run

	phaseReported int64 // when the latest line outside the measurement was due
	reported      int64 // the end of the latest period of the measurement that has a line; 0 before the first
	due, arrived  int64 // deliveries until then
}

// serve reads a Brief, calls briefed, and follows the trial until the end of in.
func serve(in io.Reader, out io.Writer, briefed func(*Brief) *sched.Background) error {
	s := &scribe{told: map[string]int64{}}
	input := &restingReader{Reader: in}
	letters := json.NewDecoder(bufio.NewReader(input))
	if err := letters.Decode(&s.Brief); err != nil {
		return fmt.Errorf("read the brief: %w", err)
	}
	input.background = briefed(&s.Brief)
	input.background.Begin()
	var printing sync.Mutex
	s.tell = func(line string) {
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprintln(out, line)
	}
	if err := s.prepare(input.background); err != nil {
		return err
	}
	defer s.copier.close()
	for {
		var letter Letter
		if letters.Decode(&letter) != nil { // the runner is gone, and may have left half a line
			return s.storeTheRest()
		}
		if err := s.read(letter); err != nil {
			return err
		}
		if err := s.reportIfDue(); err != nil {
			return err
		}
	}
}

// restingReader takes all the time between two reads for work.
type restingReader struct {
	io.Reader
	background *sched.Background
}

func (r *restingReader) Read(p []byte) (int, error) {
	r.background.End()
	defer r.background.Begin()
	return r.Reader.Read(p)
}

func (s *scribe) prepare(background *sched.Background) error {
	heading, err := runrecord.Parse(s.Heading)
	if err != nil {
		return fmt.Errorf("read the brief: %w", err)
	}
	plan := &runplan.Plan{Spec: runplan.Spec{Case: s.Case, Sizes: s.Sizes, Path: s.Path, Serve: s.Serve}, Traits: s.Traits, Description: s.Description}
	s.recent = recorder.Ongoing{Plan: plan, Heading: heading, Clocks: s.Clocks, Ranks: s.Ranks}
	s.recent.Heard.Nodes, s.past.heard.Nodes = s.Nodes, s.Nodes
	s.course, s.phaseReported = measure.NewCourse(s.Case.MessageBytes()), s.Started
	s.table = table{tell: s.tell, every: s.Every, c: &s.Case}
	s.copier = startCopier(s.Dirs, s.tell, background)
	return nil
}

func (s *scribe) read(letter Letter) error {
	if status := letter.Status; status != nil {
		s.status = *status
		s.recent.MeasureStart, s.recent.MeasureStartTime = status.MeasureStart, status.MeasureStartTime
		s.recent.Readings = append(s.recent.Readings, status.Readings...)
		s.recent.Heard.Add(status.Accounts, thin.Full)
		s.past.addUsage(status)
		if status.Outages != nil {
			s.recent.Outages = &control.OutageWatch{All: status.Outages}
		}
		s.recent.Heard.Outages = s.recent.Outages.Spans(status.Now)
		if o := status.Outset; o != nil {
			s.recent.LocalServer, s.recent.WarmupPublished = o.LocalServer, o.WarmupPublished
		}
		return nil
	}
	var news role.News
	if err := json.Unmarshal(letter.News, &news); err != nil {
		return fmt.Errorf("read the news: %w", err)
	}
	s.told[news.Process] = news.Until
	if news.Delays != nil {
		s.addDelays(news.Process, news.Delays.Listed)
	}
	return s.course.Add(news.Pieces)
}

func (s *scribe) addDelays(process string, delays []pause.Delay) {
	i := slices.IndexFunc(s.recent.Processes, func(p role.ProcessResult) bool { return p.Name == process })
	if i < 0 {
		i, s.recent.Processes = len(s.recent.Processes), append(s.recent.Processes, role.ProcessResult{Name: process, Delays: &pause.Delays{}})
	}
	if held := s.recent.Processes[i].Delays; len(delays) > 0 {
		held.Listed = append(slices.DeleteFunc(held.Listed, func(d pause.Delay) bool { return d.From >= delays[0].From }), delays...)
	}
}

// horizon returns the time until which everything has been told.
func (s *scribe) horizon() int64 {
	until := s.status.Now
	for _, process := range s.Processes {
		until = min(until, s.told[process])
	}
	return until
}

// reportIfDue prints a line for each period that is over, and then tells the episodes and stores the run.
func (s *scribe) reportIfDue() error {
	every, status := int64(s.Every), &s.status
	before := cmp.Or(s.reported, status.MeasureStart)
	to := before
	for status.MeasureStart != 0 && measure.EndOfInterval(to+every) <= s.horizon() {
		s.table.add(s.row(to, to+every))
		to += every
	}
	if to > before {
		s.reported, s.phaseReported = to, to
		return s.advance(to)
	}
	if counting := status.MeasureStart != 0 && status.DrainEnd == 0; !counting && status.Now >= s.phaseReported+every {
		s.phaseReported = status.Now - (status.Now-s.phaseReported)%every
		s.table.addPhase(s.clockTime(s.phaseReported), status.Phase, s.phaseReported-s.Started)
	}
	return nil
}

func (s *scribe) clockTime(at int64) time.Time {
	return s.status.Time.Add(time.Duration(at - s.status.Now))
}

// row returns the figures of the period that follows those which have a line.
func (s *scribe) row(from, to int64) row {
	underWay := min(int64(time.Second), to-from) // a message that is younger is not missing yet
	r := row{time: s.clockTime(to), sinceNs: to - s.status.MeasureStart, ns: to - from, draining: s.status.LoadEnd != 0 && s.status.LoadEnd < to}
	if r.server = s.serverUse(from, to); from == s.status.MeasureStart { // it also has the interval in which the measurement began
		from, r.ns = 0, measure.EndOfInterval(to)-from
	}
	r.traffic = s.course.Between(from, to)
	r.timed = s.recent.Timed(r.traffic.P50Ns)
	copies := int64(max(1, s.Case.Fanout))
	s.due, s.arrived = s.due+copies*int64(r.traffic.Published), s.arrived+int64(r.traffic.Delivered)
	young := copies * int64(s.course.Between(to-underWay, to).Published)
	r.missing = max(s.status.Skipped, s.due-young-s.arrived)
	s.recent.Lossy = s.recent.Lossy || r.missing > 0
	return r
}

// story returns what the server has recently said about itself, with times that count from zero.
func (s *scribe) story(zero int64) asking.Story {
	return s.recent.Heard.Tell(asking.Span{From: max(s.status.MeasureStart, s.past.forgotten), To: s.status.Now}, zero)
}

// advance tells the episodes that have ended, and stores the run until to.
func (s *scribe) advance(to int64) error {
	loadEnd := min(cmp.Or(s.status.LoadEnd, math.MaxInt64), to)
	s.course.Advance(s.status.MeasureStart, to)
	recent, err := s.course.Recent(loadEnd)
	if err != nil {
		return err
	}
	zero := cmp.Or(recent.Window.FirstPublishAt, s.status.MeasureStart)
	s.findEpisodes(&recent, s.story(zero), to-zero)
	s.forget(to)
	if len(s.Dirs) == 0 {
		return nil
	}
	if s.Build == nil {
		s.Build = new(usage.Identify())
	}
	s.recent.Build = *s.Build
	out, err := s.past.record(s.recent, new(s.course.Whole(loadEnd)), s.Started, to)
	if err == nil {
		s.copier.store(out)
	}
	return err
}

// findEpisodes tells those that have ended by now, which counts from the first publish. The recent time is the yardstick of each
// search, so the ends of an episode can move a little from one to the next.
func (s *scribe) findEpisodes(recent *measure.Merged, story asking.Story, now int64) {
	calm := min(int64(time.Second), int64(s.Every)/2) // after which an episode is over
	oldest := s.past.searched - int64(s.Every)/3
	s.past.searched = now - calm
	lastEnd := s.past.lastEpisodeEnd
	isNew := func(e episode.Span) bool {
		if e.From < s.past.lastEpisodeEnd || e.To <= oldest || e.To > s.past.searched {
			return false
		}
		lastEnd = max(lastEnd, e.To)
		return true
	}
	episodes, totals := s.recent.Episodes(recent, story, isNew)
	if s.past.lastEpisodeEnd = lastEnd; len(episodes) > 0 {
		s.table.addEpisodes(episodes, totals.Count)
		s.past.addEpisodes(episodes, totals)
	}
}

// forget keeps as many periods as tell what is usual, or fewer if they hold very much.
func (s *scribe) forget(now int64) {
	const usualPeriods, mostBytes = 9, 4 << 20
	for periods := int64(usualPeriods); periods == usualPeriods || periods > 0 && s.course.DetailBytes() > mostBytes; periods /= 2 {
		s.past.forgotten = max(s.past.forgotten, now-periods*int64(s.Every))
		s.course.Forget(s.past.forgotten)
	}
	at := s.past.forgotten
	s.recent.Heard.Forget(at)
	s.recent.Readings = slices.DeleteFunc(s.recent.Readings, func(r meters.Reading) bool { return r.End < at })
	for _, p := range s.recent.Processes {
		p.Delays.Listed = slices.DeleteFunc(p.Delays.Listed, func(d pause.Delay) bool { return d.To < at })
	}
}

// storeTheRest stores the seconds since the latest report.
func (s *scribe) storeTheRest() error {
	const interval = int64(100 * time.Millisecond) // the last may not have ended
	if to := s.horizon() - interval; s.status.MeasureStart != 0 && to > max(s.reported, s.status.MeasureStart) {
		return s.advance(to)
	}
	return nil
}
