package chart

import (
	"fmt"
	"image/color"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Bars draws what a whole consists of: the time of a message, or what became of all messages. Each row has a bar, with its
// parts side by side.
type Bars struct {
	About
	Unit Unit // Nanoseconds, or Percent
	Rows []BarRow
	N    string // number of trials or messages behind a row
}

// BarRow is one bar.
type BarRow struct {
	Name  string
	Parts []BarPart
	Text  string // stands on the right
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

// mostTimesLonger is how much longer than the shortest bar the longest one may be. Otherwise the shortest would be too short
// for its parts, so all bars get the same length and show shares.
const mostTimesLonger = 8

// frame lays out the picture, or returns the reason why there is none.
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
		texts = append(texts, rowText{left: []styled{{labelWords, r.Name}}, right: []styled{{labelWords, r.Text}}})
	}
	if longest == 0 {
		return frame{}, "no bar has a length"
	}
	rows := layoutRows(texts, width)
	fr := frame{height: rows.size(), n: f.N}
	// The caveat describes the load. With times, it also says whether they are latencies, and is emphasised if they are not.
	fr.caveat = f.Shape.Load
	if f.Unit == Nanoseconds {
		fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	}
	for _, name := range f.visibleParts() {
		fr.legend = append(fr.legend, legendItem{text: name, style: draw.LineStyle{Color: barColor(name)}, fill: true})
	}
	shares := f.Unit == Percent || longest > mostTimesLonger*shortest
	fr.draw = func(c draw.Canvas) { f.draw(c, rows, longest, shares) }
	return fr, ""
}

// visibleParts names the parts that take at least 1 % of any bar, in the order in which they lie in the bars.
func (f *Bars) visibleParts() []string {
	var names []string
	visible := map[string]bool{}
	for i := range f.Rows {
		r := &f.Rows[i]
		for place, p := range r.Parts {
			if !slices.Contains(names, p.Name) { // the bars above lack this part
				names = slices.Insert(names, min(place, len(names)), p.Name)
			}
			if p.Value > 0 && p.Value >= 0.01*r.total() {
				visible[p.Name] = true
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !visible[name] })
}

func (f *Bars) draw(c draw.Canvas, rows rowLayout, longest float64, shares bool) {
	p := axes()
	if shares {
		p.X.Label.Text = "share (linear scale)"
		percent := func(v float64) string { return number(v) + " %" }
		p.X.Tick.Marker = plot.ConstantTicks(scale{high: 100, to: 1}.ticks(percent, 7))
	} else {
		p.X.Label.Text = "mean time (linear scale)"
		time := func(v float64) string {
			if v == 0 {
				return "0" // not "0 ns"
			}
			return duration(v)
		}
		p.X.Tick.Marker = plot.ConstantTicks(scale{high: longest, to: 1}.ticks(time, 7))
	}
	p.Y.Width, p.Y.Tick.Length = 0, 0
	p.Add(grid(p), onPlot(func(c draw.Canvas) {
		for i := range f.Rows {
			fullWidth := longest
			if shares {
				fullWidth = f.Rows[i].total()
			}
			top, _, bottom := rows.span(c, i)
			f.Rows[i].draw(c, fullWidth, top-4, bottom+4)
			rows.write(c, i)
		}
	}))
	p.Draw(draw.Crop(c, rows.left, -rows.right, 0, 0))
}

// draw draws the parts side by side. The value fullWidth takes the whole width. A part gets its name and share if there is
// room.
func (r *BarRow) draw(c draw.Canvas, fullWidth float64, top, bottom vg.Length) {
	total := r.total()
	if total == 0 {
		return
	}
	before := 0.0 // sum of the parts on the left
	for _, p := range r.Parts {
		from, to := c.X(before/fullWidth), c.X((before+p.Value)/fullWidth)
		before += p.Value
		clr := barColor(p.Name)
		fillRect(c, clr, from, top, to, bottom)
		if to-from > 1.5 { // a thin line keeps neighbours apart
			c.StrokeLine2(draw.LineStyle{Color: white, Width: 0.6}, to, top, to, bottom)
		}
		words := labelWords.in(textOn(clr))
		share := fmt.Sprintf("%.0f %%", 100*p.Value/total)
		for _, text := range []string{p.Name + " " + share, share} {
			if words.width(text)+6 <= to-from {
				words.draw(c, (from+to)/2, (top+bottom)/2-words.middle(), centre, text)
				break
			}
		}
	}
}

// Blue, vermillion and green as in lines, but slightly different. On a dark page, theme in inline.go replaces exactly the
// colours of lines by brighter ones. Bars must stay dark there, because they have white text.
var (
	barBlue       = color.NRGBA{0x00, 0x71, 0xb2, 0xff}
	barVermillion = color.NRGBA{0xd4, 0x5e, 0x00, 0xff}
	barGreen      = color.NRGBA{0x00, 0x9d, 0x73, 0xff}
)

var barColors = map[string]color.NRGBA{
	// The time of a message: blue and green in the client, grey in the network, orange in the broker.
	"client queue": barBlue, "client write": sky, "hand-over": barGreen,
	"network in": {0xc3, 0xc9, 0xcf, 0xff}, "network out": {0x9a, 0xa2, 0xaa, 0xff}, "network and broker": light,
	"broker ingress": barVermillion, "broker queue": orange, "broker write": {0xf5, 0xd0, 0x8a, 0xff},
	// What became of all messages.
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

// textOn returns a colour for text that is easy to read on a part. It is almost black or almost white, because a dark page
// swaps black and white themselves.
func textOn(back color.NRGBA) color.NRGBA {
	brightness := 299*int(back.R) + 587*int(back.G) + 114*int(back.B) // as the eye weighs the colours, up to 255,000
	if brightness > 140_000 {
		return color.NRGBA{0x11, 0x11, 0x11, 0xff}
	}
	return color.NRGBA{0xfd, 0xfd, 0xfd, 0xff}
}
