package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Flow draws where the messages of one run went. Each station on their path has a bar, which hangs from a common line.
// Losses branch off downwards between the stations, with the name of the checkpoint that dropped them.
type Flow struct {
	About
	Trial    string // describes the run: "trial 3, valid"
	Stations []Station
	Losses   []Loss
}

// Station is one place on the path.
type Station struct {
	Name  string
	Count *int64 // nil if unknown
	// Whole is the count that equals 100 %: the messages offered, or after the fanout the deliveries expected.
	Whole int64
	Unit  string // "messages" or "deliveries"
}

// Loss is a number of messages that left the path between two stations.
type Loss struct {
	Name  string
	After int    // index of the station before the loss
	Count *int64 // nil if unknown; negative if more drops were counted than messages are missing
	Whole int64  // as in Station
	Bad   bool   // whether it is a fault, even of an overloaded broker
}

const (
	barWidth   = vg.Length(15)
	fullBar    = vg.Length(108) // height of a bar of 100 %
	countsRoom = vg.Length(42)  // for the counts above the bars
	unitsRoom  = vg.Length(32)  // for the units below the bars
	lossRow    = vg.Length(17)  // for each loss
	leastLoss  = vg.Length(1.2) // height of a loss that would be too small to see
)

// frame lays out the picture, or returns the reason why there is none.
func (f *Flow) frame(_ vg.Length) (frame, string) {
	known, unknown, moved := false, false, false
	for _, s := range f.Stations {
		if s.Count == nil {
			unknown = true
			continue
		}
		known = true
		moved = moved || *s.Count != 0
	}
	switch {
	case !known:
		return frame{}, "the run did not count messages on their way"
	case !moved:
		return frame{}, "not one message was sent"
	}
	fr := frame{
		height: countsRoom + fullBar + unitsRoom, draw: f.draw, n: "n = 1 trial",
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withoutTimes)
	if n := len(f.lost()); n > 0 {
		fr.height += 8 + vg.Length(n)*lossRow
	}
	if f.Trial != "" {
		fr.n += ": " + f.Trial
	}
	fr.notes = append(fr.notes, "Heights: share of the offered messages, or of the expected deliveries. "+
		"Very small losses are drawn larger than they are.")
	if unknown {
		fr.notes = append(fr.notes, "Dashed: unknown, because this run did not count it.")
	}
	var zero, uncounted []string
	for _, l := range f.Losses {
		if l.Count == nil {
			uncounted = append(uncounted, strings.ToLower(l.Name))
		} else if *l.Count == 0 {
			zero = append(zero, strings.ToLower(l.Name))
		}
	}
	if len(zero) > 0 {
		fr.notes = append(fr.notes, "Counted as 0: "+joinAnd(zero)+".")
	}
	if len(uncounted) > 0 {
		fr.notes = append(fr.notes, "Not counted in this run: "+joinAnd(uncounted)+".")
	}
	return fr, ""
}

// joinAnd returns "a, b and c".
func joinAnd(list []string) string {
	last := len(list) - 1
	if last == 0 {
		return list[0]
	}
	return strings.Join(list[:last], ", ") + " and " + list[last]
}

// lost returns the losses that are known and not 0, in the order of the path.
func (f *Flow) lost() []Loss {
	var out []Loss
	for _, l := range f.Losses {
		if l.Count != nil && *l.Count != 0 && l.After >= 0 && l.After < len(f.Stations) {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(a, b Loss) int { return a.After - b.After })
	return out
}

// flowPlot is a Flow on its canvas.
type flowPlot struct {
	*Flow
	canvas    draw.Canvas
	step      vg.Length // distance between two stations
	top, base vg.Length // upper and lower end of a bar of 100 %
}

func (f *Flow) draw(c draw.Canvas) {
	p := flowPlot{Flow: f, canvas: c, step: (c.Max.X - c.Min.X) / vg.Length(len(f.Stations))}
	p.base = c.Max.Y - countsRoom - fullBar
	p.top = p.base + fullBar
	p.drawStreams()
	p.drawLosses()
	for i := range f.Stations {
		p.drawStation(i)
	}
	p.drawUnits()
}

// x returns the middle of a station's bar.
func (p *flowPlot) x(station int) vg.Length { return p.canvas.Min.X + p.step*(vg.Length(station)+0.5) }

// height returns the height of the station's bar. If the count exceeds the whole, the bar is higher than 100 %, up to 125 %.
// An unknown count gets 100 %.
func (s Station) height() vg.Length {
	switch {
	case s.Count == nil:
		return fullBar
	case s.Whole <= 0:
		return 0
	}
	return fullBar * vg.Length(min(max(float64(*s.Count)/float64(s.Whole), 0), 1.25))
}

// drawStreams joins neighbouring stations by a band. It is as high as the lower of the two bars, and paler if one of them is
// unknown. Between two unknown ones there is none.
func (p *flowPlot) drawStreams() {
	for i := 0; i+1 < len(p.Stations); i++ {
		a, b := p.Stations[i], p.Stations[i+1]
		if a.Count == nil && b.Count == nil {
			continue
		}
		clr := flowFill
		if a.Count == nil || b.Count == nil {
			clr = faint
		}
		from, to, bottom := p.x(i)+barWidth/2, p.x(i+1)-barWidth/2, p.top-min(a.height(), b.height())
		fillRect(p.canvas, clr, from, p.top, to, bottom)
	}
}

// drawStation draws the bar of a station, with its count and name above.
func (p *flowPlot) drawStation(i int) {
	s, c, x := p.Stations[i], p.canvas, p.x(i)
	from, to, bottom := x-barWidth/2, x+barWidth/2, p.top-s.height()
	corners := []vg.Point{{X: from, Y: p.top}, {X: to, Y: p.top}, {X: to, Y: bottom}, {X: from, Y: bottom}}
	count, percent, words := "not counted", "", labelWords
	switch {
	case s.Count == nil:
		c.StrokeLines(draw.LineStyle{Color: light, Width: 1, Dashes: []vg.Length{3, 2}}, append(corners, corners[0]))
		words = smallWords
	case *s.Count == 0:
		c.StrokeLine2(draw.LineStyle{Color: blue, Width: 1}, from, p.top, to, p.top)
		count = "0"
	default:
		c.FillPolygon(blue, corners)
		count, percent = allDigits(*s.Count), percentOf(*s.Count, s.Whole)
	}
	words.draw(c, x, p.top+5, centre, words.fit(count, p.step-4))
	boldWords.draw(c, x, p.top+17, centre, s.Name)
	smallWords.draw(c, x, p.top+29, centre, percent)
}

// drawUnits writes below the stations whether they count messages or deliveries.
func (p *flowPlot) drawUnits() {
	c, line := p.canvas, draw.LineStyle{Color: light, Width: 0.8}
	y := c.Min.Y + 4
	for first := 0; first < len(p.Stations); {
		last := first // station with the same unit
		for last+1 < len(p.Stations) && p.Stations[last+1].Unit == p.Stations[first].Unit {
			last++
		}
		from, to := p.x(first)-barWidth, p.x(last)+barWidth
		c.StrokeLine2(line, from, y+12, to, y+12)
		c.StrokeLine2(line, from, y+12, from, y+15)
		c.StrokeLine2(line, to, y+12, to, y+15)
		text := "counted in " + p.Stations[first].Unit
		if whole := p.Stations[first].Whole; whole > 0 {
			text += fmt.Sprintf(" (100 %% = %s)", allDigits(whole))
		}
		smallWords.draw(c, (from+to)/2, y, centre, text)
		first = last + 1
	}
}

// drawLosses draws each loss as a band that leaves the path downwards. Losses further along the path end lower, with
// their text to the left, so that no band crosses a text.
func (p *flowPlot) drawLosses() {
	taken := map[int]vg.Length{} // by station: how much of its bar earlier losses have taken, from the bottom
	earlier := map[int]int{}     // by station: number of earlier losses
	c := p.canvas
	for row, l := range p.lost() {
		share := math.Min(1, math.Abs(float64(*l.Count))/math.Max(1, float64(l.Whole)))
		height := max(leastLoss, fullBar*vg.Length(share))
		bottom := min(p.top-p.Stations[l.After].height()+taken[l.After], p.top-leastLoss)
		top := min(bottom+height, p.top)
		taken[l.After] += height

		// The band leaves the bar to the right, bends, and runs down to its text. There it must not be too wide.
		from := p.x(l.After) + barWidth/2
		width := min(height, p.step*0.2)
		outer := from + 14 + width + vg.Length(earlier[l.After])*(p.step*0.2+5)
		inner := outer - width
		end := p.base - 4 - vg.Length(row)*lossRow
		earlier[l.After]++
		var band vg.Path
		band.Move(vg.Point{X: from, Y: top})
		band.CubeTo(vg.Point{X: outer, Y: top}, vg.Point{X: outer, Y: top}, vg.Point{X: outer, Y: bottom - 12})
		band.Line(vg.Point{X: outer, Y: end})
		band.Line(vg.Point{X: inner, Y: end})
		band.Line(vg.Point{X: inner, Y: bottom - 12})
		band.CubeTo(vg.Point{X: inner, Y: bottom}, vg.Point{X: inner, Y: bottom}, vg.Point{X: from, Y: bottom})
		band.Close()
		clr, textColor := orange, lossText
		if l.Bad {
			clr, textColor = vermillion, warning
		}
		c.SetColor(clr)
		c.Fill(band)

		middle := outer - width/2
		tipFrom, tipTo := middle-width/2-3, middle+width/2+3 // of the arrow's tip
		c.FillPolygon(clr, []vg.Point{{X: tipFrom, Y: end}, {X: tipTo, Y: end}, {X: middle, Y: end - 5}})
		text := fmt.Sprintf("%s %s", allDigits(*l.Count), l.Name)
		boldWords.in(textColor).draw(c, max(tipTo, c.Min.X+boldWords.width(text)), end-14.5, right, text)
	}
}

// percentOf prints a share. It never rounds to 0 % or 100 % unless that is exact.
func percentOf(count, whole int64) string {
	if whole <= 0 {
		return ""
	}
	p := 100 * float64(count) / float64(whole)
	switch {
	case count == whole:
		return "100 %"
	case p > 99.99 && p < 100:
		return "> 99.99 %"
	case p > 0 && p < 0.01:
		return "< 0.01 %"
	case p > 99.9 && p < 100:
		return fmt.Sprintf("%.2f %%", math.Floor(p*100)/100)
	}
	return fmt.Sprintf("%.1f %%", p)
}
