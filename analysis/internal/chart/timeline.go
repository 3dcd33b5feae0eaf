package chart

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"image/color"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Timeline plots one benchmark run over time, as stacked panels with a common time axis: rates, latency,
// subscriber backlog, and the state of the busiest QUIC connection. Time 0 is the end of the warm-up,
// when measuring starts.
//
// A panel is left out, and named in a footnote, if it has no values or shows steps that never change.
type Timeline struct {
	About
	Outcome string // without subscribers, "acked" or "written"; else ""
	Trial   string // describes the run: "trial 3, valid"
	Unit    Unit   // unit of the rates: BytesPerSec, or MsgsPerSec at payload 0
	Conn    string // name of the busiest connection; "" if unknown

	Course runrecord.Course // zero for a steady load
	Shaded *Span            // the fault, or the pause of the subscribers; else nil

	Intervals []Interval   // consecutive, starting at the end of the warm-up
	Samples   []ConnSample // states of the busiest connection; the first is at the end of the warm-up
}

// Span is a period that is shaded in every panel, in seconds.
type Span struct {
	Name string  `json:"name"`
	From float64 `json:"from"`
	To   float64 `json:"to"`
}

// draw shades the period on a panel's data area. The line at its start shows a period that is too short to see.
func (s *Span) draw(c draw.Canvas, x scale) {
	if s == nil {
		return
	}
	from, to := c.X(clampToAxis(x.at(s.From))), c.X(clampToAxis(x.at(s.To)))
	c.FillPolygon(spanFill, []vg.Point{{X: from, Y: c.Min.Y}, {X: to, Y: c.Min.Y}, {X: to, Y: c.Max.Y}, {X: from, Y: c.Max.Y}})
	c.StrokeLine2(draw.LineStyle{Color: spanEdge, Width: 0.8}, from, c.Min.Y, from, c.Max.Y)
}

var spanFill, spanEdge = color.NRGBA{R: 213, G: 94, A: 36}, color.NRGBA{R: 213, G: 94, A: 255}

// Interval holds the statistics of one time slice of the run, as stored in intervals.json. It adds the
// backlog to the fields that the run's record has.
type Interval struct {
	runrecord.Interval
	BacklogBytes *int64 `json:"backlog_bytes"` // backlog of the slowest subscriber at the end of the interval
}

// ConnSample is the state of a connection at one moment, as stored in connections.jsonl.
type ConnSample struct {
	At            time.Time `json:"at"`
	MTUBytes      *int64    `json:"mtu_bytes"`
	CwndBytes     int64     `json:"cwnd_bytes"` // congestion window
	RTTMinNs      int64     `json:"rtt_min_ns"`
	RTTSmoothedNs int64     `json:"rtt_smoothed_ns"`
	PacketsLost   int64     `json:"packets_lost"` // cumulative
}

// Panels returns the panels that are drawn, for web pages that plot the data themselves. All lines of a
// panel have the same x values, in seconds since the first measured message.
func (f *Timeline) Panels() []Panel {
	return slices.DeleteFunc(f.allPanels(), func(p Panel) bool {
		_, isConstant := p.constant()
		return isConstant || !p.hasValues()
	})
}

// frame implements Figure.
func (f *Timeline) frame(width vg.Length) (frame, string) {
	panels := f.Panels()
	if len(panels) == 0 {
		return frame{}, "no time series was recorded"
	}
	end := f.endSeconds()
	if end == 0 {
		return frame{}, "the time series covers no time"
	}
	fr := frame{
		notes:      f.footnotes(),
		sampleSize: "n = 1 trial",
		height:     timelineHeight(panels, width),
		draw:       func(c draw.Canvas) { drawOverTime(c, panels, end, f.Shaded) },
	}
	if f.Trial != "" {
		fr.sampleSize += ": " + f.Trial
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	return fr, ""
}

// timelineHeight returns the height of the panels and the time axis in a picture of the given width.
func timelineHeight(panels []Panel, width vg.Length) vg.Length {
	const timeAxisHeight = 30
	const heightWithoutHeading = panelHeight - shortHead
	heightPerPanel := heightWithoutHeading + headRoom(panels, width-2*margin)
	return vg.Length(len(panels))*heightPerPanel + timeAxisHeight
}

func (f *Timeline) footnotes() []string {
	var notes []string
	if s := f.Shaded; s != nil {
		notes = append(notes, fmt.Sprintf("Shaded, from %.2f to %.2f s: %s.", s.From, s.To, s.Name))
	}
	if f.Conn != "" {
		notes = append(notes,
			"Congestion window, round trip, MTU and loss are those of the busiest connection end, "+f.Conn+".")
	}
	notes = append(notes, "Time counts from the first measured message. "+
		"A gap in a line is an interval with too few samples, or none.")
	notes = append(notes, f.omittedPanelNotes()...)
	if f.lossDecreased() {
		notes = append(notes, "Loss below 0: packets that were counted as lost arrived after all.")
	}
	return notes
}

// omittedPanelNotes returns footnotes that list the panels that are not drawn.
func (f *Timeline) omittedPanelNotes() []string {
	var notes, constant, missing []string
	for _, p := range f.allPanels() {
		if value, ok := p.constant(); ok {
			constant = append(constant, p.Name+" "+p.tick(value))
		} else if !p.hasValues() {
			missing = append(missing, p.Name)
		}
	}
	if len(constant) > 0 {
		notes = append(notes, "The same all the time: "+strings.Join(constant, ", ")+".")
	}
	if len(missing) > 0 {
		notes = append(notes, "Not recorded in this run: "+strings.Join(missing, ", ")+".")
	}
	return notes
}

// endSeconds returns the length of the time axis: up to the end of the last interval or, without
// intervals, up to the last sample.
func (f *Timeline) endSeconds() float64 {
	var end float64
	for _, interval := range f.Intervals {
		end = max(end, float64(interval.AtNs)/nsPerSecond)
	}
	if end == 0 {
		for _, s := range f.Samples {
			end = max(end, f.secondsOf(s))
		}
	}
	return end
}

// lossDecreased reports whether the cumulative count of lost packets ever fell, which happens when a
// packet that was declared lost arrives after all.
func (f *Timeline) lossDecreased() bool {
	return !slices.IsSortedFunc(f.Samples, func(a, b ConnSample) int { return cmp.Compare(a.PacketsLost, b.PacketsLost) })
}

// constant returns the value of a step panel, such as the MTU, if that value never changes.
func (p Panel) constant() (value float64, ok bool) {
	values := slices.DeleteFunc(p.values(), math.IsNaN)
	if !p.Steps || len(values) == 0 || slices.Min(values) != slices.Max(values) {
		return 0, false
	}
	return values[0], true
}

// drawOverTime draws the panels with a common time axis from 0 to endSeconds.
func drawOverTime(c draw.Canvas, panels []Panel, endSeconds float64, span *Span) {
	x := scale{low: 0, high: endSeconds, from: 0, to: 1}
	var plots []*plot.Plot
	for i, panel := range panels {
		y := panel.scale()
		p := axes()
		p.X.Tick.Marker = plot.ConstantTicks(x.ticks(number, maxPlotLabels))
		p.Y.Tick.Marker = plot.ConstantTicks(y.ticks(panel.tick, maxPanelLabels))
		isLowest := i == len(panels)-1
		if isLowest {
			p.X.Label.Text = "time (s, linear scale)"
		} else {
			hideTickLabels(&p.X)
		}
		p.Add(grid(p), onPlot(func(c draw.Canvas) {
			span.draw(c, x)
			panel.draw(c, x, y)
		}))
		plots = append(plots, p)
	}
	drawPanels(c, panels, plots)
}

// hideTickLabels makes the labels of an axis invisible, and shortens its ticks. It cannot remove the
// labels, because grid draws lines only at labelled ticks.
func hideTickLabels(a *plot.Axis) {
	a.Tick.Label.Color = white
	a.Tick.Label.Font.Size = 0.1
	a.Tick.Length = 2
}

const nsPerSecond = 1e9

// allPanels returns every panel, from top to bottom, including empty and constant ones. The x of every
// point is in seconds since the end of the warm-up.
func (f *Timeline) allPanels() []Panel {
	return append(f.intervalPanels(), f.connPanels()...)
}

// intervalPanels returns the panels of rate, latency and backlog, with a point in the middle of each
// interval.
func (f *Timeline) intervalPanels() []Panel {
	delivered := PanelLine{Name: "delivered (all subscribers)"}
	published := PanelLine{Name: "published"}
	p99 := PanelLine{Name: "p99"}
	p50 := PanelLine{Name: "p50"}
	backlog := PanelLine{area: true}

	var startNs int64
	for _, interval := range f.Intervals {
		endNs := interval.AtNs
		seconds := float64(endNs-startNs) / nsPerSecond
		middle := float64(startNs+endNs) / (2 * nsPerSecond)
		delivered.add(middle, f.rate(interval.Delivered, interval.DeliveredBytes, seconds))
		published.add(middle, f.rate(interval.Published, interval.PublishedBytes, seconds))
		p99.add(middle, optional.OrNaN(interval.P99Ns))
		p50.add(middle, optional.OrNaN(interval.P50Ns))
		backlog.add(middle, optional.OrNaN(interval.BacklogBytes))
		startNs = endNs
	}
	latencyName, backlogLines := cmp.Or(f.Course.LatencyName, f.Shape.quantity()), []PanelLine{backlog}
	if phases := f.Course.Phases; len(phases) > 0 {
		backlogLines = splitByPhase(backlog, phases)
	}
	backlogName := "backlog of the slowest subscriber"
	if f.Outcome != "" {
		delivered.Name, backlogName = f.Outcome, "not yet "+f.Outcome
	}
	return []Panel{
		{Name: "rate", Unit: f.Unit, Lines: []PanelLine{delivered, published}},
		{Name: latencyName, Unit: Nanoseconds, Log: true, Lines: []PanelLine{p99, p50}},
		{Name: backlogName, Unit: Bytes, Lines: backlogLines},
	}
}

// splitByPhase divides a line over time into one line for each phase. Neighbours share a point.
func splitByPhase(whole PanelLine, phases []runrecord.Period) []PanelLine {
	var lines []PanelLine
	for _, p := range phases {
		lines = append(lines, PanelLine{Name: p.Name, area: true})
	}
	previous := 0
	for _, point := range whole.Points {
		phase := 0
		for i, p := range phases {
			if p.FromNs != nil && point[pointX]*nsPerSecond >= float64(*p.FromNs) {
				phase = i
			}
		}
		for i := range lines {
			y := math.NaN()
			if i == phase || i == previous {
				y = point[pointY]
			}
			lines[i].add(point[pointX], y)
		}
		previous = phase
	}
	return lines
}

// rate returns messages or bytes per second, depending on f.Unit, or NaN if seconds is not positive.
func (f *Timeline) rate(messages, bytes int64, seconds float64) float64 {
	switch {
	case seconds <= 0:
		return math.NaN()
	case f.Unit == MsgsPerSec:
		return float64(messages) / seconds
	}
	return float64(bytes) / seconds
}

// connPanels returns the panels of the busiest connection, with a point at each sample.
func (f *Timeline) connPanels() []Panel {
	var cwnd, mtu PanelLine
	smoothedRTT := PanelLine{Name: "smoothed"}
	minRTT := PanelLine{Name: "minimum"}
	for _, s := range f.Samples {
		at := f.secondsOf(s)
		cwnd.add(at, float64(s.CwndBytes))
		smoothedRTT.add(at, float64(s.RTTSmoothedNs))
		minRTT.add(at, float64(s.RTTMinNs))
		mtu.add(at, optional.OrNaN(s.MTUBytes))
	}
	return []Panel{
		{Name: "congestion window", Unit: Bytes, Lines: []PanelLine{cwnd}},
		{Name: "round trip", Unit: Nanoseconds, Log: true, Lines: []PanelLine{smoothedRTT, minRTT}},
		{Name: "MTU", Unit: Bytes, Steps: true, zoomed: true, Lines: []PanelLine{mtu}},
		{Name: "packets lost between samples", Unit: Count, Steps: true, Lines: []PanelLine{f.lossLine()}},
	}
}

// lossLine returns a step from each sample to the next, as high as the number of packets lost between
// the two.
func (f *Timeline) lossLine() PanelLine {
	line := PanelLine{area: true}
	for i := 1; i < len(f.Samples); i++ {
		from, to := f.Samples[i-1], f.Samples[i]
		lost := float64(to.PacketsLost - from.PacketsLost)
		line.add(f.secondsOf(from), lost)
		if i == len(f.Samples)-1 { // the last step has no successor that would end it
			line.add(f.secondsOf(to), lost)
		}
	}
	return line
}

// secondsOf returns the time of a sample since the end of the warm-up.
func (f *Timeline) secondsOf(s ConnSample) float64 { return s.At.Sub(f.Samples[0].At).Seconds() }

func (l *PanelLine) add(x, y float64) { l.Points = append(l.Points, [2]float64{x, y}) }

// The detail files of a run. They hold the time series that a Timeline needs beyond the run's record.
const (
	intervalsFile = "intervals.json"    // an array of Interval
	connsFile     = "connections.jsonl" // one connLine per line
)

// readDetailFiles adds the data of both files to the timeline. A missing file is not an error, and an
// error in one file does not keep the other from being read.
func (f *Timeline) readDetailFiles(r *runrecord.Record, files fs.FS) error {
	intervalsErr := f.readIntervals(files)
	connErr := f.readBusiestConn(r, files)

	var errs []error
	for _, err := range []error{intervalsErr, connErr} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("run %s: %w", r.RunID, err))
		}
	}
	return errors.Join(errs...)
}

// readIntervals replaces f.Intervals by those in intervalsFile, which include the subscriber backlog.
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

// maxIntervals is the number of intervals that can be told apart at the width of a picture.
const maxIntervals = 600

// downsample merges neighbouring intervals pairwise until at most maxIntervals remain.
func downsample(intervals []Interval) []Interval {
	for len(intervals) > maxIntervals {
		var merged []Interval
		for pair := range slices.Chunk(intervals, 2) {
			interval := pair[0]
			if len(pair) == 2 {
				interval.extendBy(pair[1])
			}
			merged = append(merged, interval)
		}
		intervals = merged
	}
	return intervals
}

// extendBy merges the following interval into i. Percentiles cannot be merged without their histograms,
// so the larger value is kept, which preserves peaks. The backlog is treated likewise.
func (i *Interval) extendBy(next Interval) {
	i.AtNs = next.AtNs // AtNs is the end of an interval
	i.Published += next.Published
	i.PublishedBytes += next.PublishedBytes
	i.Delivered += next.Delivered
	i.DeliveredBytes += next.DeliveredBytes
	i.P50Ns = larger(i.P50Ns, next.P50Ns)
	i.P99Ns = larger(i.P99Ns, next.P99Ns)
	i.BacklogBytes = larger(i.BacklogBytes, next.BacklogBytes)
}

// larger returns the larger of two optional numbers, or nil if both are nil.
func larger(a, b *int64) *int64 {
	if a == nil || (b != nil && *b > *a) {
		return b
	}
	return a
}

// connLine is a line of connsFile, with only the fields that are drawn.
type connLine struct {
	ID      string       `json:"id"`
	Samples []ConnSample `json:"samples"` // covers the whole run
	Marked  *ConnSample  `json:"marked"`  // at the end of the warm-up; nil if the connection began later
	Final   ConnSample   `json:"final"`
}

// readBusiestConn sets f.Conn and f.Samples from the busiest connection of the run.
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
	file, err := runrecord.OpenFile(files, connsFile)
	if err != nil {
		return err
	}
	defer file.Close()
	line, err := findConn(file, conn.ID)
	if err != nil {
		return err
	}
	if line == nil || line.Marked == nil { // without Marked, the end of the warm-up is unknown
		return nil
	}
	f.Conn = fmt.Sprintf("%s (%s to %s)", conn.ID, conn.Role, conn.Remote)
	f.Samples = line.samplesSinceWarmup()
	return nil
}

// samplesSinceWarmup returns l.Marked and the samples after it, with strictly increasing times.
func (l *connLine) samplesSinceWarmup() []ConnSample {
	samples := []ConnSample{*l.Marked}
	for _, s := range append(l.Samples, l.Final) {
		previous := samples[len(samples)-1]
		if s.At.After(previous.At) {
			samples = append(samples, s)
		}
	}
	return samples
}

// maxLineBytes is the maximum length of a line of connsFile. A line has up to 2,048 samples of 700 bytes.
const maxLineBytes = 8 << 20

// findConn returns the line of file that describes the connection id, or nil if there is none.
func findConn(file io.Reader, id string) (*connLine, error) {
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	for n := 1; lines.Scan(); n++ {
		line, err := decodeIfConn(lines.Bytes(), id)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", connsFile, n, err)
		}
		if line != nil {
			return line, nil
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", connsFile, err)
	}
	return nil, nil
}

// decodeIfConn decodes a line of connsFile if it describes the connection id, and returns nil otherwise.
func decodeIfConn(text []byte, id string) (*connLine, error) {
	// The wanted line usually starts with its ID. Checking that first saves decoding it twice.
	if !bytes.HasPrefix(text, fmt.Appendf(nil, `{"id":%q`, id)) {
		var header struct {
			ID string `json:"id"`
		}
		if err := json.Unmarshal(text, &header); err != nil {
			return nil, err
		}
		if header.ID != id {
			return nil, nil
		}
	}
	var line connLine
	if err := json.Unmarshal(text, &line); err != nil {
		return nil, err
	}
	return &line, nil
}
