package chart

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"felix/internal/runrecord"
)

// Run holds the two pictures of a single benchmark run: its metrics over time, and the flow of its messages from publisher
// to subscriber.
type Run struct {
	Timeline Timeline
	Flow     Flow
}

// Drawable reports whether the run has intervals or losses to show.
func (r Run) Drawable() bool { return len(r.Timeline.Intervals) > 0 || len(r.Flow.lost()) > 0 }

// addTo adds the timeline to the gallery and, if messages were lost, the flow.
func (r Run) addTo(g *gallery) {
	g.add("timeline", &r.Timeline)
	if len(r.Flow.lost()) > 0 {
		g.add("ledger", &r.Flow)
	}
}

// FromRecord builds the pictures of one run from its record (the run's JSON result). name becomes the caption. files is
// the directory with the run's detail files, usually os.DirFS of Session.RunDir.
//
// The detail files are optional: if files is nil or a file is missing, the timeline lacks the backlog or the busiest
// connection. If a file exists but cannot be read, FromRecord returns an error together with a usable Run that lacks the
// file's data.
func FromRecord(session, name string, r *runrecord.Record, files fs.FS) (Run, error) {
	about := About{Caption: name, Source: SourceOf(session, &r.Build, r.Host.String()), Shape: ShapeOf(&r.Case.Case)}
	trial := trialText(r)
	run := Run{
		Timeline: Timeline{About: about, Trial: trial, Unit: BytesPerSec},
		Flow:     Flow{About: about, Trial: trial},
	}
	run.Timeline.Title, run.Flow.Title = "A run over time", "Where a run's messages went"
	run.Flow.setPath(r)
	if c := &r.Counts; c.Lost > 0 && !c.ExpectedUnknown {
		run.Flow.Title = fmt.Sprintf("%s of %s deliveries were lost", allDigits(c.Lost), allDigits(c.Expected))
	}
	timeline := &run.Timeline
	if v := r.Rates.DeliveredBytesPerSec; v != nil && r.Case.MeasuresThroughput() && r.Case.Payload > 0 {
		timeline.Title += ": " + BytesPerSec.text(*v) + " delivered"
	}
	if r.Case.Payload == 0 {
		timeline.Unit = MsgsPerSec
	}
	for _, i := range r.Intervals {
		timeline.Intervals = append(timeline.Intervals, Interval{Interval: i})
	}
	var errs []error
	if files != nil {
		for _, err := range []error{timeline.readIntervals(files), timeline.readBusiestConn(r, files)} {
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				errs = append(errs, fmt.Errorf("run %s: %w", r.RunID, err))
			}
		}
	}
	for i := range timeline.Intervals {
		if interval := &timeline.Intervals[i]; interval.PublishedBytes == 0 { // older records lack this count
			interval.PublishedBytes = interval.Published * int64(r.Case.MessageBytes())
		}
	}
	if timeline.Intervals != nil && r.Rates.PeakBacklogBytes > 0 {
		peak := Bytes.text(float64(r.Rates.PeakBacklogBytes))
		timeline.Notes = append(timeline.Notes, "Peak backlog of the slowest subscriber: "+peak+".")
	}
	return run, errors.Join(errs...)
}

// trialText identifies the run and gives its status, such as "trial 3, run 05f82e89, valid".
func trialText(r *runrecord.Record) string {
	var parts []string
	if r.Trial != nil {
		parts = append(parts, fmt.Sprintf("trial %d", *r.Trial))
	}
	const idSuffixLen = 8
	parts = append(parts, "run "+r.RunID[max(0, len(r.RunID)-idSuffixLen):])
	switch {
	case r.Interrupted:
		parts = append(parts, "INTERRUPTED")
	case r.Error != nil:
		parts = append(parts, "FAILED")
	case !r.Valid:
		parts = append(parts, "INVALID: "+strings.Join(r.Reasons, "; "))
	default:
		parts = append(parts, "valid")
	}
	return strings.Join(parts, ", ")
}

const intervalsFile = "intervals.json"

// readIntervals replaces f.Intervals by the intervals in intervalsFile, which also include the subscriber backlog.
func (f *Timeline) readIntervals(files fs.FS) error {
	b, err := fs.ReadFile(files, intervalsFile)
	if err != nil {
		return err
	}
	var all []Interval
	if err := json.Unmarshal(b, &all); err != nil {
		return fmt.Errorf("%s: %w", intervalsFile, err)
	}
	if len(all) > 0 {
		f.Intervals = downsample(all)
	}
	return nil
}

// maxIntervals is the maximum number of intervals to draw. More cannot be told apart at the width of a picture.
const maxIntervals = 600

// downsample merges neighbouring intervals pairwise until at most maxIntervals remain. Counts are added. Percentiles
// cannot be merged without their histograms, so the larger value is kept, which preserves peaks. The backlog is treated
// likewise.
func downsample(list []Interval) []Interval {
	for len(list) > maxIntervals {
		var out []Interval
		for pair := range slices.Chunk(list, 2) {
			sum := pair[0]
			if len(pair) == 2 {
				next := pair[1]
				sum.AtNs = next.AtNs // AtNs is the end of an interval
				sum.Published += next.Published
				sum.PublishedBytes += next.PublishedBytes
				sum.Delivered += next.Delivered
				sum.DeliveredBytes += next.DeliveredBytes
				sum.P50Ns = larger(sum.P50Ns, next.P50Ns)
				sum.P99Ns = larger(sum.P99Ns, next.P99Ns)
				sum.BacklogBytes = larger(sum.BacklogBytes, next.BacklogBytes)
			}
			out = append(out, sum)
		}
		list = out
	}
	return list
}

// larger returns the larger of two optional numbers, or nil if both are nil.
func larger(a, b *int64) *int64 {
	if a == nil || (b != nil && *b > *a) {
		return b
	}
	return a
}

const connsFile = "connections.jsonl"

// connLine is a line of connsFile, with only the fields that are drawn.
type connLine struct {
	ID      string       `json:"id"`
	Samples []ConnSample `json:"samples"` // covers the whole run
	Marked  *ConnSample  `json:"marked"`  // sample at the end of the warm-up; nil if the connection began later
	Final   ConnSample   `json:"final"`
}

// readBusiestConn sets f.Conn and f.Samples from the busiest connection of the run, skipping the samples of the warm-up.
func (f *Timeline) readBusiestConn(r *runrecord.Record, files fs.FS) error {
	var conn runrecord.Conn
	for _, c := range r.Conns {
		if c.Busiest {
			conn = c
		}
	}
	if conn.ID == "" {
		return nil
	}
	file, err := files.Open(connsFile)
	if err != nil {
		return err
	}
	defer file.Close()
	line, err := findConn(file, conn.ID)
	if err != nil || line == nil || line.Marked == nil { // without Marked, the end of the warm-up is unknown
		return err
	}
	f.Conn = fmt.Sprintf("%s (%s to %s)", conn.ID, conn.Role, conn.Remote)
	f.Samples = []ConnSample{*line.Marked}
	for _, s := range append(line.Samples, line.Final) {
		if s.At.After(f.Samples[len(f.Samples)-1].At) {
			f.Samples = append(f.Samples, s)
		}
	}
	return nil
}

// maxLineBytes is the maximum length of a line of connsFile. A line has up to 2,048 samples of 700 bytes.
const maxLineBytes = 8 << 20

// findConn returns the line of file that describes the connection id, or nil if there is no such line.
func findConn(file io.Reader, id string) (*connLine, error) {
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	idPrefix := fmt.Appendf(nil, `{"id":%q`, id) // the wanted line usually starts like this, which saves decoding it twice
	for n := 1; lines.Scan(); n++ {
		if !bytes.HasPrefix(lines.Bytes(), idPrefix) {
			var other struct {
				ID string `json:"id"`
			}
			if err := json.Unmarshal(lines.Bytes(), &other); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", connsFile, n, err)
			}
			if other.ID != id {
				continue
			}
		}
		var line connLine
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", connsFile, n, err)
		}
		return &line, nil
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", connsFile, err)
	}
	return nil, nil
}

// setPath sets the stations on the path of the messages, and the losses between them.
func (f *Flow) setPath(r *runrecord.Record) {
	const (
		offered = iota
		written
		received
		accepted
		published
		queued // from here on, a message counts once for each subscriber
		sent
		delivered
	)
	flow, c := &r.Flow, &r.Counts
	f.Stations = []Station{
		offered:   {Name: "offered", Count: &flow.Offered},
		written:   {Name: "written", Count: flow.Written},
		received:  {Name: "received", Count: flow.Received},
		accepted:  {Name: "accepted", Count: flow.Accepted},
		published: {Name: "published", Count: flow.Published},
		queued:    {Name: "queued", Count: flow.Queued},
		sent:      {Name: "sent", Count: flow.Sent},
		delivered: {Name: "delivered", Count: &flow.Delivered},
	}
	for i := range f.Stations {
		s := &f.Stations[i]
		s.Whole, s.Unit = flow.Offered, "messages"
		if i >= queued {
			s.Whole, s.Unit = c.Expected, "deliveries"
		}
	}
	failed, refused := runrecord.OfAllCauses(c.Failed), runrecord.OfAllCauses(c.Refused)
	f.Losses = []Loss{
		{Name: "failed to send", After: offered, Count: &failed, Whole: flow.Offered, Bad: true},
		{Name: "refused", After: received, Count: &refused, Whole: flow.Offered},
		{Name: "dropped at ingress", After: received, Count: c.Dropped.Ingress, Whole: c.Expected},
		{Name: "dropped by subscriber queues", After: published, Count: c.Dropped.Subscriber, Whole: c.Expected},
		{Name: "dropped by writers", After: queued, Count: c.Dropped.Writer, Whole: c.Expected},
		{Name: "discarded on close", After: queued, Count: c.DiscardedOnClose, Whole: c.Expected},
		{Name: "dropped by the client", After: sent, Count: c.Dropped.Client, Whole: c.Expected},
		{Name: "UNACCOUNTED", After: sent, Count: c.Known(c.Unaccounted), Whole: c.Expected, Bad: true},
	}
	f.Notes = []string{"Losses are counted in deliveries; refused and failed ones in messages."}
}
