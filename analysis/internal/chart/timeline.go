package chart

import (
	"cmp"
	"fmt"
	"image/color"
	"math"
	"slices"
	"strings"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
)

// Timeline plots one benchmark run over time, as stacked panels with a common time axis: rates, latency,
// what server, bench and machine did, subscriber backlog, and the state of each hop's worst connection. Time 0 is the
// end of the warm-up, when measuring starts.
//
// A panel is left out, and named in a footnote, if it has no values or shows steps that never change.
type Timeline struct {
	About
	Outcome string // without subscribers, "acked" or "written"; else ""
	Trial   string // describes the run: "trial 3, valid"
	Unit    Unit   // unit of the rates: BytesPerSec, or MsgsPerSec if the case counts in messages

	Course   runkind.Course // zero for a steady load
	Schedule *Schedule      // nil unless the rate changes by plan
	Shaded   *Span          // the fault, or the pause of the subscribers; else nil

	Zero     time.Time // the clock time of time 0; unknown in older records
	WindowNs int64     // the time of the last delivery; 0 if unknown
	Episodes []runrecord.Episode
	Unmarked int                            // the number of milder episodes that were not kept
	ByCause  map[runrecord.EpisodeCause]int // counts those too; may be nil

	Usage     []store.Sample         // of server, bench and machine
	Reported  []store.ReportedSample // by a server that the kernel did not show
	Intervals []Interval             // consecutive, starting at the end of the warm-up
	Hops      []Hop                  // in the order in which a message takes them

	joined    bool // each of Intervals stands for several
	estimated bool // their percentiles follow only from those of the parts
}

// Hop is the history of the worst connection on one leg of a message's way, as its sender saw it.
type Hop struct {
	From       string             // the role of the sender
	Conn       string             // its name
	TCP        bool               // the connection is not one of QUIC
	MTUAtLeast bool               // some of its packet sizes are only lower bounds
	Samples    []store.ConnSample // the first is at the end of the warm-up; none if the sender was out of sight
}

// Span is a period that is shaded in every panel, in seconds.
type Span struct {
	Name string  `json:"name"`
	From float64 `json:"from"`
	To   float64 `json:"to"`
}

// Sentence tells what is shaded.
func (s *Span) Sentence() string {
	if s.To < time.Minute.Seconds() {
		return fmt.Sprintf("Shaded, from %.2f to %.2f s: %s.", s.From, s.To, s.Name)
	}
	return fmt.Sprintf("Shaded, from %s to %s: %s.", phrase.Moment(int64(s.From*nsPerSecond)), phrase.Moment(int64(s.To*nsPerSecond)), s.Name)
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

// Interval holds the statistics of one time slice of the run, as stored in intervals.json. It adds
// to the fields that the run's record has.
type Interval struct {
	runrecord.Interval
	BacklogBytes *int64 `json:"backlog_bytes"` // backlog of the slowest subscriber at the end of the interval

	// An interval with too few messages for a percentile has that of itself and its neighbours together.
	JoinedP50Ns *int64 `json:"joined_p50_ns"`
	JoinedP99Ns *int64 `json:"joined_p99_ns"`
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
	end := f.EndSeconds()
	if end == 0 {
		return frame{}, "the time series covers no time"
	}
	fr := frame{
		legend:     f.episodeLegend(),
		notes:      f.footnotes(),
		sampleSize: "n = 1 trial",
		height:     f.height(panels, width),
		draw:       func(c draw.Canvas) { f.drawOverTime(c, panels, end) },
	}
	if f.Trial != "" {
		fr.sampleSize += ": " + f.Trial
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	return fr, ""
}

// height returns the height of the labels, the panels and the time axes in a picture of the given width.
func (f *Timeline) height(panels []Panel, width vg.Length) vg.Length {
	const timeAxisHeight, clockHeight, upperAxisHeight = 30, 10, 14
	const heightWithoutHeading = panelHeight - shortHead
	heightPerPanel := heightWithoutHeading + headRoom(panels, width-2*margin)
	perAxis := vg.Length(0)
	if !f.Zero.IsZero() {
		perAxis = clockHeight
	}
	height := f.labelRoom() + vg.Length(len(panels))*heightPerPanel + timeAxisHeight + perAxis
	if hasUpperAxis(len(panels)) {
		height += upperAxisHeight + perAxis
	}
	return height
}

// upperAxisPanel is the index of the panel below which a long stack repeats the labels of the time axis: that of the latency.
const upperAxisPanel = 1

func hasUpperAxis(panels int) bool { return panels > upperAxisPanel+3 }

func (f *Timeline) footnotes() []string {
	notes := f.episodeNotes()
	if s := f.Shaded; s != nil {
		notes = append(notes, s.Sentence())
	}
	return append(notes, f.Remarks()...)
}

// Remarks returns the sentences that tell how to read the panels, and which are missing.
func (f *Timeline) Remarks() []string {
	var notes []string
	var conns []string
	for _, h := range f.Hops {
		if len(h.Samples) > 0 {
			conns = append(conns, h.Conn)
		}
	}
	if len(conns) > 0 {
		notes = append(notes, "Congestion window, round trip, MTU and loss are those of each hop's worst connection: "+phrase.List(conns)+".")
	}
	if slices.ContainsFunc(f.Hops, func(h Hop) bool { return h.TCP }) {
		notes = append(notes, "TCP's smoothed round trip includes delayed ACKs, and a packet counts as lost if it had to be retransmitted.")
	}
	notes = append(notes, "Time counts from the first measured message. "+
		"A gap in a line is an interval with too few samples, or none.")
	if slices.ContainsFunc(f.Intervals, func(i Interval) bool { return i.JoinedP50Ns != nil || i.JoinedP99Ns != nil }) {
		notes = append(notes, "A percentile needs 10 messages beyond it. Where an interval has too few, "+
			"the line shows that of several intervals together, up to the interval's own maximum.")
	}
	if f.Unmarked > 0 {
		notes = append(notes, fmt.Sprintf("Only the %d worst of %d episodes are marked.", len(f.Episodes), len(f.Episodes)+f.Unmarked))
	}
	if f.joined && len(f.Intervals) > 1 {
		notes = append(notes, "Each point stands for "+phrase.Stretch(f.Intervals[1].AtNs-f.Intervals[0].AtNs)+". Its p50 and p99 are "+
			phrase.Either(f.estimated, "estimates for", "those of")+" all its messages. Max, backlog, memory and the bench's own delay are the highest.")
	}
	if f.wholeCyclesNs() > 0 {
		notes = append(notes, "The load repeats every "+phrase.Stretch(int64(f.Schedule.Case.Shape().Cycle()))+
			", which is too fast to draw. The rates are means over whole cycles.")
	}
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
	if f.Zero.IsZero() {
		missing = append(missing, "episodes", "clock time")
	}
	if len(constant) > 0 {
		notes = append(notes, "Constant throughout the run: "+strings.Join(constant, ", ")+".")
	}
	if len(missing) > 0 {
		notes = append(notes, "Not recorded in this run: "+strings.Join(missing, ", ")+".")
	}
	return notes
}

// EndSeconds returns the length of the time axis: up to the end of the last interval or, without
// intervals, up to the last sample.
func (f *Timeline) EndSeconds() float64 {
	var end float64
	for _, interval := range f.Intervals {
		end = max(end, float64(interval.AtNs)/nsPerSecond)
	}
	if end == 0 {
		for _, h := range f.Hops {
			for _, s := range h.Samples {
				end = max(end, f.secondsOf(&h, s))
			}
		}
	}
	return end
}

// lossDecreased reports whether the cumulative count of lost packets ever fell, which happens when a
// packet that was declared lost arrives after all.
func (f *Timeline) lossDecreased() bool {
	return slices.ContainsFunc(f.Hops, func(h Hop) bool {
		return !slices.IsSortedFunc(h.Samples, func(a, b store.ConnSample) int { return cmp.Compare(a.PacketsLost, b.PacketsLost) })
	})
}

// constant returns the value of a step panel, such as the MTU, if that value never changes.
func (p Panel) constant() (value float64, ok bool) {
	values := slices.DeleteFunc(p.values(), math.IsNaN)
	if !p.Steps || len(values) == 0 || slices.Min(values) != slices.Max(values) {
		return 0, false
	}
	return values[0], true
}

// drawOverTime draws the panels with a common time axis from 0 to endSeconds, and the labels of the episodes above them.
func (f *Timeline) drawOverTime(c draw.Canvas, panels []Panel, endSeconds float64) {
	x := scale{low: 0, high: endSeconds, from: 0, to: 1}
	ticks, marks := f.timeTicks(x, c.Max.X-c.Min.X), f.Marks()
	var plots []*plot.Plot
	for i, panel := range panels {
		y := panel.scale()
		p := axes()
		p.X.Tick.Marker = plot.ConstantTicks(ticks)
		p.Y.Tick.Marker = plot.ConstantTicks(y.ticks(panel.tick, maxPanelLabels))
		switch isLowest := i == len(panels)-1; {
		case isLowest:
			p.X.Label.Text = f.timeLabel()
		case i != upperAxisPanel || !hasUpperAxis(len(panels)):
			hideTickLabels(&p.X)
		}
		p.Add(grid(p), onPlot(func(area draw.Canvas) {
			f.Shaded.draw(area, x)
			shadeMarks(area, x, marks)
			if i == 0 {
				labelMarks(area, c.Max.Y-f.labelRoom(), x, marks)
			}
			panel.draw(area, x, y)
		}))
		plots = append(plots, p)
	}
	drawPanels(draw.Crop(c, 0, 0, 0, -f.labelRoom()), panels, plots)
}

// hideTickLabels makes the labels of an axis invisible, and shortens its ticks. It cannot remove the
// labels, because grid draws lines only at labelled ticks.
func hideTickLabels(a *plot.Axis) {
	a.Tick.Label.Color = white
	a.Tick.Label.Font.Size = 0.1
	a.Tick.Length = 2
}

const nsPerSecond = 1e9
