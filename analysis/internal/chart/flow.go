package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Flow shows where the messages of one benchmark run were lost between publisher and subscriber, like a Sankey diagram.
// Each station on the path has a bar whose height is the share of messages that reached it. The bars hang from a common
// top line. Losses branch off downwards between the stations, labelled with their cause.
type Flow struct {
	About
	Trial    string // describes the run: "trial 3, valid"
	Stations []Station
	Losses   []Loss
}

// Station is a point on the path at which messages are counted, such as "received" or "delivered".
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
	Bad   bool   // the loss is a fault, even for an overloaded broker
}

const (
	barWidth      = vg.Length(15)
	fullBar       = vg.Length(108) // height of a bar of 100 %
	countsRoom    = vg.Length(42)  // height of the labels above the bars
	unitsRoom     = vg.Length(32)  // height of the unit brackets below the bars
	lossRow       = vg.Length(17)  // height of the label of one loss
	minLossHeight = vg.Length(1.2) // keeps tiny losses visible
	maxBarShare   = 1.25           // bars of counts above 100 % are cut off here
)

// frame implements Figure.
func (f *Flow) frame(_ vg.Length) (frame, string) {
	anyKnown, anyUnknown, anyNonZero := false, false, false
	for _, s := range f.Stations {
		if s.Count == nil {
			anyUnknown = true
			continue
		}
		anyKnown = true
		anyNonZero = anyNonZero || *s.Count != 0
	}
	switch {
	case !anyKnown:
		return frame{}, "the run did not count messages on their way"
	case !anyNonZero:
		return frame{}, "not one message was sent"
	}
	fr := frame{
		height:     countsRoom + fullBar + unitsRoom,
		draw:       f.draw,
		sampleSize: "n = 1 trial",
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withoutTimes)
	if n := len(f.lost()); n > 0 {
		fr.height += 8 + vg.Length(n)*lossRow
	}
	if f.Trial != "" {
		fr.sampleSize += ": " + f.Trial
	}
	fr.notes = append(fr.notes, "Heights: share of the offered messages, or of the expected deliveries. "+
		"Very small losses are drawn larger than they are.")
	if anyUnknown {
		fr.notes = append(fr.notes, "Dashed: unknown, because this run did not count it.")
	}
	fr.notes = append(fr.notes, f.undrawnLossNotes()...)
	return fr, ""
}

// undrawnLossNotes returns footnotes that list the losses that have no band because their count is zero or unknown.
func (f *Flow) undrawnLossNotes() []string {
	var notes, zero, uncounted []string
	for _, l := range f.Losses {
		if l.Count == nil {
			uncounted = append(uncounted, strings.ToLower(l.Name))
		} else if *l.Count == 0 {
			zero = append(zero, strings.ToLower(l.Name))
		}
	}
	if len(zero) > 0 {
		notes = append(notes, "Counted as 0: "+joinAnd(zero)+".")
	}
	if len(uncounted) > 0 {
		notes = append(notes, "Not counted in this run: "+joinAnd(uncounted)+".")
	}
	return notes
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
		nonZero := l.Count != nil && *l.Count != 0
		onPath := l.After >= 0 && l.After < len(f.Stations)
		if nonZero && onPath {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(a, b Loss) int { return a.After - b.After })
	return out
}

// flowPlot is a Flow together with the geometry needed to draw it.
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

// x returns the horizontal centre of a station's bar.
func (p *flowPlot) x(station int) vg.Length { return p.canvas.Min.X + p.step*(vg.Length(station)+0.5) }

// height returns the height of the station's bar. An unknown count is drawn as 100 %.
func (s Station) height() vg.Length {
	switch {
	case s.Count == nil:
		return fullBar
	case s.Whole <= 0:
		return 0
	}
	return fullBar * vg.Length(min(max(float64(*s.Count)/float64(s.Whole), 0), maxBarShare))
}

// drawStreams joins neighbouring stations by a band as high as the shorter of their bars. The band is pale if one count is
// unknown, and omitted if both are.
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
	count, percent, style := "not counted", "", labelStyle
	switch {
	case s.Count == nil:
		c.StrokeLines(draw.LineStyle{Color: light, Width: 1, Dashes: []vg.Length{3, 2}}, append(corners, corners[0]))
		style = smallStyle
	case *s.Count == 0:
		c.StrokeLine2(draw.LineStyle{Color: blue, Width: 1}, from, p.top, to, p.top)
		count = "0"
	default:
		c.FillPolygon(blue, corners)
		count, percent = allDigits(*s.Count), percentOf(*s.Count, s.Whole)
	}
	style.draw(c, x, p.top+5, centre, style.fit(count, p.step-4))
	boldStyle.draw(c, x, p.top+17, centre, s.Name)
	smallStyle.draw(c, x, p.top+29, centre, percent)
}

// drawUnits draws a bracket below each group of stations with the same unit, labelled "messages" or "deliveries".
func (p *flowPlot) drawUnits() {
	c, line := p.canvas, draw.LineStyle{Color: light, Width: 0.8}
	y := c.Min.Y + 4 // baseline of the labels
	bracketY, hookY := y+12, y+15
	for first := 0; first < len(p.Stations); {
		last := first // last consecutive station with this unit
		for last+1 < len(p.Stations) && p.Stations[last+1].Unit == p.Stations[first].Unit {
			last++
		}
		from, to := p.x(first)-barWidth, p.x(last)+barWidth
		c.StrokeLine2(line, from, bracketY, to, bracketY)
		c.StrokeLine2(line, from, bracketY, from, hookY)
		c.StrokeLine2(line, to, bracketY, to, hookY)
		text := "counted in " + p.Stations[first].Unit
		if whole := p.Stations[first].Whole; whole > 0 {
			text += fmt.Sprintf(" (100 %% = %s)", allDigits(whole))
		}
		smallStyle.draw(c, (from+to)/2, y, centre, text)
		first = last + 1
	}
}

// drawLosses draws each loss as an arrow-shaped band that leaves the path downwards. Later losses end lower and all labels
// extend to the left, so that no band crosses a label.
func (p *flowPlot) drawLosses() {
	const (
		barGap        = 14  // between a bar and its first band
		bandGap       = 5   // between bands that leave the same bar
		maxWidthShare = 0.2 // maximum width of the vertical part of a band, as a share of p.step
		bendHeight    = 12
		tipOverhang   = 3 // of the arrowhead, on each side of the band
		tipHeight     = 5
		labelDrop     = 14.5 // from the end of the band to the baseline of its label
	)
	usedHeight := map[int]vg.Length{} // per station: height taken by the losses drawn so far
	bandCount := map[int]int{}        // per station: number of losses drawn so far
	c := p.canvas
	for row, l := range p.lost() {
		share := math.Min(1, math.Abs(float64(*l.Count))/math.Max(1, float64(l.Whole)))
		height := max(minLossHeight, fullBar*vg.Length(share))
		bottom := min(p.top-p.Stations[l.After].height()+usedHeight[l.After], p.top-minLossHeight)
		top := min(bottom+height, p.top)
		usedHeight[l.After] += height

		// The band leaves the bar to the right, bends, and runs down to its label, between the x coordinates inner and outer.
		from := p.x(l.After) + barWidth/2
		width := min(height, p.step*maxWidthShare)
		bandSpacing := p.step*maxWidthShare + bandGap
		outer := from + barGap + width + vg.Length(bandCount[l.After])*bandSpacing
		inner := outer - width
		end := p.base - 4 - vg.Length(row)*lossRow
		bandCount[l.After]++
		var band vg.Path
		band.Move(vg.Point{X: from, Y: top})
		band.CubeTo(vg.Point{X: outer, Y: top}, vg.Point{X: outer, Y: top}, vg.Point{X: outer, Y: bottom - bendHeight})
		band.Line(vg.Point{X: outer, Y: end})
		band.Line(vg.Point{X: inner, Y: end})
		band.Line(vg.Point{X: inner, Y: bottom - bendHeight})
		band.CubeTo(vg.Point{X: inner, Y: bottom}, vg.Point{X: inner, Y: bottom}, vg.Point{X: from, Y: bottom})
		band.Close()
		clr, textColor := orange, lossText
		if l.Bad {
			clr, textColor = vermillion, warning
		}
		c.SetColor(clr)
		c.Fill(band)

		middle := outer - width/2
		tipFrom, tipTo := middle-width/2-tipOverhang, middle+width/2+tipOverhang // base of the arrowhead
		c.FillPolygon(clr, []vg.Point{{X: tipFrom, Y: end}, {X: tipTo, Y: end}, {X: middle, Y: end - tipHeight}})
		text := fmt.Sprintf("%s %s", allDigits(*l.Count), l.Name)
		textEnd := max(tipTo, c.Min.X+boldStyle.width(text)) // keep the label inside the canvas
		boldStyle.withColor(textColor).draw(c, textEnd, end-labelDrop, right, text)
	}
}

// percentOf formats count/whole as a percentage, with extra precision close to 100 % and for tiny shares. It returns "" if
// whole is not positive.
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
	case p > 0 && p < 0.1:
		return fmt.Sprintf("%.2f %%", p)
	case p > 99.9 && p < 100:
		return fmt.Sprintf("%.2f %%", math.Floor(p*100)/100)
	}
	return fmt.Sprintf("%.1f %%", p)
}
