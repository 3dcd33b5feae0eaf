package chart

import (
	"fmt"
	"image/color"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Bars is a horizontal stacked bar chart with one bar per row. It breaks a total down into parts: the latency of a message
// into the stages of its path, or all messages into those delivered and those dropped.
type Bars struct {
	About
	Unit Unit // Nanoseconds, or Percent
	Rows []BarRow
	N    string // sample size for the footer, such as "median of the valid trials"
}

// BarRow is one bar.
type BarRow struct {
	Name  string
	Parts []BarPart
	Text  string // label to the right of the bar
}

// BarPart is a part of a bar. Parts with the same name have the same colour.
type BarPart struct {
	Name  string
	Value float64
}

func (r *BarRow) total() (sum float64) {
	for _, p := range r.Parts {
		sum += p.Value
	}
	return sum
}

// maxLengthRatio is the maximum ratio of the longest to the shortest bar on an absolute scale. Beyond it the parts of the
// shortest bar would be illegible, so all bars are drawn at full width and show percentages.
const maxLengthRatio = 8

const (
	barPadding       = vg.Length(4) // above and below a bar
	partLabelPadding = vg.Length(6) // left and right of the label inside a part, in total
	minLegendShare   = 0.01         // smaller parts are omitted from the legend
)

// frame implements Figure.
func (f *Bars) frame(width vg.Length) (frame, string) {
	if len(f.Rows) > MostRows {
		return frame{}, fmt.Sprintf("%d rows, more than the %d of one picture", len(f.Rows), MostRows)
	}
	longest, shortest := 0.0, 0.0
	var texts []rowText
	for i := range f.Rows {
		r := &f.Rows[i]
		if total := r.total(); total > 0 {
			longest = max(longest, total)
			if shortest == 0 || total < shortest {
				shortest = total
			}
		}
		texts = append(texts, rowText{left: []styled{{labelStyle, r.Name}}, right: []styled{{labelStyle, r.Text}}})
	}
	if longest == 0 {
		return frame{}, "no bar has a length"
	}
	rows := layoutRows(texts, width)
	fr := frame{height: rows.totalHeight(), sampleSize: f.N}
	// The line above the plot describes the load. For times, it also warns if they are queueing delays rather than
	// latencies.
	fr.caveat = f.Shape.Load
	if f.Unit == Nanoseconds {
		fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	}
	for _, name := range f.visibleParts() {
		fr.legend = append(fr.legend, legendItem{text: name, style: draw.LineStyle{Color: barColor(name)}, fill: true})
	}
	asShares := f.Unit == Percent || longest > maxLengthRatio*shortest
	fr.draw = func(c draw.Canvas) { f.draw(c, rows, longest, asShares) }
	return fr, ""
}

// visibleParts returns, from left to right, the names of the parts that make up at least minLegendShare of some bar.
func (f *Bars) visibleParts() []string {
	var names []string
	visible := map[string]bool{}
	for i := range f.Rows {
		r := &f.Rows[i]
		for position, p := range r.Parts {
			if !slices.Contains(names, p.Name) { // no earlier bar has this part
				names = slices.Insert(names, min(position, len(names)), p.Name)
			}
			if p.Value > 0 && p.Value >= minLegendShare*r.total() {
				visible[p.Name] = true
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !visible[name] })
}

// draw draws the axis and the bars. The axis ends at longest or, if asShares is set, at 100 % of each bar.
func (f *Bars) draw(c draw.Canvas, rows rowLayout, longest float64, asShares bool) {
	p := axes()
	if asShares {
		p.X.Label.Text = "share (linear scale)"
		formatPercent := func(v float64) string { return number(v) + " %" }
		p.X.Tick.Marker = plot.ConstantTicks(scale{high: 100, to: 1}.ticks(formatPercent, maxRowLabels))
	} else {
		p.X.Label.Text = "mean time (linear scale)"
		formatTime := func(v float64) string {
			if v == 0 {
				return "0" // not "0 ns"
			}
			return duration(v)
		}
		p.X.Tick.Marker = plot.ConstantTicks(scale{high: longest, to: 1}.ticks(formatTime, maxRowLabels))
	}
	p.Y.Width, p.Y.Tick.Length = 0, 0
	p.Add(grid(p), onPlot(func(c draw.Canvas) {
		for i := range f.Rows {
			fullScale := longest
			if asShares {
				fullScale = f.Rows[i].total()
			}
			top, _, bottom := rows.span(c, i)
			f.Rows[i].draw(c, fullScale, top-barPadding, bottom+barPadding)
			rows.write(c, i)
		}
	}))
	p.Draw(draw.Crop(c, rows.left, -rows.right, 0, 0))
}

// draw draws the parts side by side, scaled so that the value fullScale spans the canvas. Each part is labelled with its
// name and percentage, or with only the percentage, as space allows.
func (r *BarRow) draw(c draw.Canvas, fullScale float64, top, bottom vg.Length) {
	total := r.total()
	if total == 0 {
		return
	}
	offset := 0.0 // sum of the parts drawn so far
	for _, p := range r.Parts {
		from, to := c.X(offset/fullScale), c.X((offset+p.Value)/fullScale)
		offset += p.Value
		clr := barColor(p.Name)
		fillRect(c, clr, from, top, to, bottom)
		if to-from > 1.5 { // separate the parts by a thin line, unless it would hide this part
			c.StrokeLine2(draw.LineStyle{Color: white, Width: 0.6}, to, top, to, bottom)
		}
		style := labelStyle.withColor(textOn(clr))
		share := fmt.Sprintf("%.0f %%", 100*p.Value/total)
		for _, text := range []string{p.Name + " " + share, share} {
			if style.width(text)+partLabelPadding <= to-from {
				style.draw(c, (from+to)/2, (top+bottom)/2-style.middle(), centre, text)
				break
			}
		}
	}
}

// These colours deliberately differ slightly from the line colours. On dark pages the theme table in inlinesvg.go brightens
// the line colours, which it matches by exact value. Bars carry white text, so they must stay dark.
var (
	barBlue       = color.NRGBA{0x00, 0x71, 0xb2, 0xff}
	barVermillion = color.NRGBA{0xd4, 0x5e, 0x00, 0xff}
	barGreen      = color.NRGBA{0x00, 0x9d, 0x73, 0xff}
)

var barColors = map[string]color.NRGBA{
	// Stages of a message's path: blue and green in the client, grey in the network, orange in the broker.
	"client queue": barBlue, "client write": sky, "hand-over": barGreen,
	"network in": {0xc3, 0xc9, 0xcf, 0xff}, "network out": {0x9a, 0xa2, 0xaa, 0xff}, "network and broker": light,
	"broker ingress": barVermillion, "broker queue": orange, "broker write": {0xf5, 0xd0, 0x8a, 0xff},
	// Outcomes of messages.
	deliveredPart:     barBlue,
	droppedPart(0):    purple,        // at the ingress of the broker
	droppedPart(1):    orange,        // in a subscriber's queue
	droppedPart(2):    barVermillion, // by the writer to a subscriber
	droppedPart(3):    barGreen,      // in the client
	lostElsewherePart: light,
}

func barColor(name string) color.NRGBA {
	if c, ok := barColors[name]; ok {
		return c
	}
	return purple // a part that is not listed
}

// textOn returns a text colour that is legible on the given background. The colour is slightly off the palette's black or
// white, because dark pages swap those two.
func textOn(background color.NRGBA) color.NRGBA {
	const maxDarkBrightness = 140_000
	brightness := 299*int(background.R) + 587*int(background.G) + 114*int(background.B) // perceived brightness, 0 to 255,000
	if brightness > maxDarkBrightness {
		return color.NRGBA{0x11, 0x11, 0x11, 0xff}
	}
	return color.NRGBA{0xfd, 0xfd, 0xfd, 0xff}
}
