package chart

import (
	"fmt"
	"math"
	"slices"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Distribution draws complete latency distributions. The percentile axis counts nines: 90 %, 99 %, 99.9 % and 99.99 %
// are equally far apart. The time axis is logarithmic.
type Distribution struct {
	About
	Curves []Curve
}

// Curve is the distribution of all messages of some trials together.
type Curve struct {
	Name   string
	Trials int     // number of trials
	N      int64   // number of messages
	Steps  []Step  // Quantile and Ns both ascend
	MaxNs  float64 // of the slowest message; NaN if unknown
}

// Step is a point of a curve: the share Quantile of all messages took at most Ns.
type Step struct {
	Quantile float64 // 0 to 1
	Ns       float64
}

func (c Curve) empty() bool {
	drawable := func(s Step) bool { return s.Ns > 0 && !math.IsInf(s.Ns, 0) }
	return c.N <= 0 || !slices.ContainsFunc(c.Steps, drawable)
}

// nines returns the number of nines in a quantile, which is its place on the axis: 1 for 0.9, 2 for 0.99.
func nines(q float64) float64 { return -math.Log10(max(1-q, 1e-15)) }

// reliableNines returns the place of the last percentile with enough samples beyond it.
func (c Curve) reliableNines() float64 {
	return max(0, math.Log10(float64(c.N)/runrecord.MinSamplesBeyond))
}

// lastNines returns the place of the slowest message, at which the curve ends.
func (c Curve) lastNines() float64 { return math.Log10(float64(max(c.N, 2))) }

// frame lays out the picture, or returns the reason why there is none.
func (f *Distribution) frame(width vg.Length) (frame, string) {
	if len(f.Curves) > MostLines {
		return frame{}, fmt.Sprintf("%d curves, more than the %d that can be told apart", len(f.Curves), MostLines)
	}
	fr := frame{height: 330}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	var times []float64
	longest, zeros := 1.0, false
	fewest, most := math.MaxInt, 0 // trials of a curve
	for i, c := range f.Curves {
		st := styleOf(i)
		if c.empty() {
			none := draw.LineStyle{Color: light, Width: 1.6, Dashes: st.dashes}
			fr.legend = append(fr.legend, legendItem{text: c.Name + ": no samples", style: none})
			continue
		}
		name := fmt.Sprintf("%s (n=%s)", c.Name, withPrefix(float64(c.N)))
		fr.legend = append(fr.legend, legendItem{text: name, style: st.line(1.6), glyph: st.glyph(true)})
		longest = max(longest, c.lastNines())
		fewest, most = min(fewest, c.Trials), max(most, c.Trials)
		times = append(times, c.MaxNs)
		for _, s := range c.Steps {
			times = append(times, s.Ns)
			zeros = zeros || s.Ns <= 0
		}
	}
	if len(times) == 0 {
		return frame{}, "no latency histogram with samples"
	}
	x := scale{high: longest * 1.03, to: 1}
	y := logScale(times, 0, 1)
	p := axes()
	p.X.Label.Text = axisLabel(width,
		"percentile of messages (%, log scale: each further nine is one step)", "percentile of messages (%, log scale)")
	p.Y.Label.Text = fmt.Sprintf("%s (%s)", f.Shape.quantity(), Nanoseconds.axis("log scale"))
	p.X.Tick.Marker = plot.ConstantTicks(ninesTicks(x))
	p.Y.Tick.Marker = plot.ConstantTicks(y.ticks(Nanoseconds.tick, 11))
	p.Add(grid(p), onPlot(func(c draw.Canvas) {
		for i, curve := range f.Curves {
			if !curve.empty() {
				curve.draw(c, x, y, styleOf(i))
			}
		}
	}))
	fr.draw = p.Draw
	fr.notes = append(fr.notes, fmt.Sprintf("Dotted: fewer than %d samples lie beyond. Hollow mark: the slowest message.",
		runrecord.MinSamplesBeyond))
	if zeros {
		fr.notes = append(fr.notes, "Values of 0 ns are left out, because a log axis has no 0.")
	}
	if clipped := clippedBelow(f.Curves, y); clipped != "" {
		fr.notes = append(fr.notes, clipped)
	}
	fr.n = fmt.Sprintf("n = messages of %s a curve", countOf(most, "valid trial"))
	if fewest != most {
		fr.n = fmt.Sprintf("n = messages of %d to %s a curve", fewest, countOf(most, "valid trial"))
	}
	return fr, ""
}

// clippedBelow returns a note if the axis, which shows at most nine decades, cuts off the fastest messages.
func clippedBelow(curves []Curve, y scale) string {
	for _, c := range curves {
		for _, s := range c.Steps {
			if s.Ns > 0 && s.Ns < y.low*(1-1e-9) {
				return fmt.Sprintf("Clipped at the lower edge: the axis shows %d decades, the fastest of %s took %s.",
					mostDecades, c.Name, duration(s.Ns))
			}
		}
	}
	return ""
}

// ninesTicks labels 0, 50 and the nines. Up to eight ticks without a label lie between two nines.
func ninesTicks(x scale) []plot.Tick {
	ticks := []plot.Tick{{Value: x.at(0), Label: "0"}, {Value: x.at(nines(0.5)), Label: "50"}}
	labels := []string{"90", "99", "99.9", "99.99", "99.999", "99.9999", "99.99999", "99.999999", "99.9999999"}
	for n := 0; float64(n) <= x.high; n++ {
		if n > 0 && n <= len(labels) {
			t := plot.Tick{Value: x.at(float64(n))}
			if n <= 3 || x.high <= 8 || n%2 == 0 { // a long axis has no room for all the long labels
				t.Label = labels[n-1]
			}
			ticks = append(ticks, t)
		}
		for part := 2; part < 10; part++ {
			at := float64(n) + math.Log10(float64(part))
			if at <= x.high && !(n == 0 && part == 2) { // 50 has its tick already
				ticks = append(ticks, plot.Tick{Value: x.at(at)})
			}
		}
	}
	return ticks
}

// draw draws the curve, and a hollow mark for the slowest message. The line is dotted where it is not reliable.
func (c Curve) draw(on draw.Canvas, x, y scale, st lineStyle) {
	var solid, dotted []vg.Point
	reliable, end := c.reliableNines(), c.lastNines()
	for _, s := range c.Steps {
		if s.Ns <= 0 || math.IsNaN(s.Ns) || y.at(s.Ns) < 0 { // no place on the axis
			continue
		}
		at := min(nines(s.Quantile), end)
		pt := vg.Point{X: on.X(x.at(at)), Y: on.Y(min(y.at(s.Ns), 1))}
		if at <= reliable {
			solid = append(solid, pt)
			continue
		}
		if len(dotted) == 0 && len(solid) > 0 {
			dotted = append(dotted, solid[len(solid)-1]) // so that both parts of the line meet
		}
		dotted = append(dotted, pt)
	}
	dots := draw.LineStyle{Color: st.color, Width: 1.1, Dashes: []vg.Length{1.2, 2.2}}
	strokeLine(on, st.line(1.7), solid)
	strokeLine(on, dots, dotted)
	if math.IsNaN(c.MaxNs) || c.MaxNs <= 0 {
		return
	}
	slowest := vg.Point{X: on.X(x.at(end)), Y: on.Y(min(y.at(c.MaxNs), 1))}
	if points := slices.Concat(solid, dotted); len(points) > 0 && points[len(points)-1] != slowest {
		strokeLine(on, dots, []vg.Point{points[len(points)-1], slowest})
	}
	drawGlyph(on, st.glyph(true), st.color, 3, slowest.X, slowest.Y)
}

// curveStep is the distance between the points of a curve, in nines. A smaller distance would not be visible.
const curveStep = 0.01

// curveOf returns the curve of a merged histogram, or nil if the distribution has no histogram or no samples.
func curveOf(name string, trials int, d *runrecord.Distribution) (*Curve, error) {
	if d.HDR == nil || d.N <= 0 {
		return nil, nil
	}
	h, err := hdr.Decode([]byte(*d.HDR))
	if err != nil {
		return nil, fmt.Errorf("histogram of %s: %w", name, err)
	}
	c := &Curve{Name: name, Trials: trials, N: h.TotalCount(), MaxNs: optional.OrNaN(d.MaxNs)}
	var below int64 // messages up to the current bar
	last := math.Inf(-1)
	for _, bar := range h.Distribution() {
		if bar.Count == 0 {
			continue
		}
		below += bar.Count
		q := float64(below) / float64(c.N)
		if at := nines(q); at-last >= curveStep || below == c.N {
			c.Steps = append(c.Steps, Step{Quantile: q, Ns: float64(bar.To)})
			last = at
		}
	}
	return c, nil
}
