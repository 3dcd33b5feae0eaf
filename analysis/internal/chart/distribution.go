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

// Distribution plots latency against percentile, from the fastest message to the slowest. To show the tail, the percentile
// axis is scaled in "nines": 90 %, 99 %, 99.9 % and 99.99 % are equally far apart. The time axis is logarithmic.
type Distribution struct {
	About
	Curves []Curve
}

// Curve is the latency distribution of all messages from one or more trials (repetitions of a benchmark).
type Curve struct {
	Name   string
	Trials int     // number of trials
	N      int64   // number of messages
	Steps  []Step  // in ascending order of both Quantile and Ns
	MaxNs  float64 // latency of the slowest message; NaN if unknown
}

// Step is one point of a curve: the fraction Quantile of all messages took at most Ns nanoseconds.
type Step struct {
	Quantile float64 // 0 to 1
	Ns       float64
}

func (c Curve) empty() bool {
	drawable := func(s Step) bool { return s.Ns > 0 && !math.IsInf(s.Ns, 0) }
	return c.N <= 0 || !slices.ContainsFunc(c.Steps, drawable)
}

// nines converts a quantile to its x coordinate, the number of nines: 1 for 0.9, 2 for 0.99.
func nines(q float64) float64 { return -math.Log10(max(1-q, 1e-15)) }

// reliableNines returns the x coordinate of the highest percentile that has enough samples above it to be reliable.
func (c Curve) reliableNines() float64 {
	return max(0, math.Log10(float64(c.N)/runrecord.MinSamplesBeyond))
}

// lastNines returns the x coordinate of the slowest message, where the curve ends.
func (c Curve) lastNines() float64 { return math.Log10(float64(max(c.N, 2))) }

// frame implements Figure.
func (f *Distribution) frame(width vg.Length) (frame, string) {
	if len(f.Curves) > MostLines {
		return frame{}, fmt.Sprintf("%d curves, more than the %d that can be told apart", len(f.Curves), MostLines)
	}
	fr := frame{height: 330}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	var times []float64
	maxNines, hasZeros := 1.0, false
	minTrials, maxTrials := math.MaxInt, 0 // per curve
	for i, c := range f.Curves {
		st := styleOf(i)
		if c.empty() {
			greyedOut := draw.LineStyle{Color: light, Width: 1.6, Dashes: st.dashes}
			fr.legend = append(fr.legend, legendItem{text: c.Name + ": no samples", style: greyedOut})
			continue
		}
		name := fmt.Sprintf("%s (n=%s)", c.Name, withPrefix(float64(c.N)))
		fr.legend = append(fr.legend, legendItem{text: name, style: st.line(1.6), glyph: st.glyph(true)})
		maxNines = max(maxNines, c.lastNines())
		minTrials, maxTrials = min(minTrials, c.Trials), max(maxTrials, c.Trials)
		times = append(times, c.MaxNs)
		for _, s := range c.Steps {
			times = append(times, s.Ns)
			hasZeros = hasZeros || s.Ns <= 0
		}
	}
	if len(times) == 0 {
		return frame{}, "no latency histogram with samples"
	}
	const headroom = 1.03 // keeps the last marker inside the plot
	x := scale{high: maxNines * headroom, to: 1}
	y := logScale(times, 0, 1)
	p := axes()
	p.X.Label.Text = axisLabel(width,
		"percentile of messages (%, log scale: each further nine is one step)", "percentile of messages (%, log scale)")
	p.Y.Label.Text = fmt.Sprintf("%s (%s)", f.Shape.quantity(), Nanoseconds.axis("log scale"))
	p.X.Tick.Marker = plot.ConstantTicks(ninesTicks(x))
	p.Y.Tick.Marker = plot.ConstantTicks(y.ticks(Nanoseconds.tick, maxPlotLabels))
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
	if hasZeros {
		fr.notes = append(fr.notes, "Values of 0 ns are left out, because a log axis has no 0.")
	}
	if clipped := clippedBelow(f.Curves, y); clipped != "" {
		fr.notes = append(fr.notes, clipped)
	}
	fr.sampleSize = fmt.Sprintf("n = messages of %s a curve", countOf(maxTrials, "valid trial"))
	if minTrials != maxTrials {
		fr.sampleSize = fmt.Sprintf("n = messages of %d to %s a curve", minTrials, countOf(maxTrials, "valid trial"))
	}
	return fr, ""
}

// clippedBelow returns a footnote if the fastest messages lie below the y axis, which spans at most maxDecades powers of
// ten. Otherwise it returns "".
func clippedBelow(curves []Curve, y scale) string {
	for _, c := range curves {
		for _, s := range c.Steps {
			if s.Ns > 0 && s.Ns < y.low*slightlyLess {
				return fmt.Sprintf("Clipped at the lower edge: the axis shows %d decades, the fastest of %s took %s.",
					maxDecades, c.Name, duration(s.Ns))
			}
		}
	}
	return ""
}

// ninesTicks returns the ticks of the percentile axis: labels at 0, 50, 90, 99, 99.9 and so on, with up to eight
// unlabelled ticks between two nines.
func ninesTicks(x scale) []plot.Tick {
	ticks := []plot.Tick{{Value: x.at(0), Label: "0"}, {Value: x.at(nines(0.5)), Label: "50"}}
	labels := []string{"90", "99", "99.9", "99.99", "99.999", "99.9999", "99.99999", "99.999999", "99.9999999"}
	for n := 0; float64(n) <= x.high; n++ {
		if n > 0 && n <= len(labels) {
			t := plot.Tick{Value: x.at(float64(n))}
			crowded := n > 3 && x.high > 8 // a long label on a long axis: only every second one fits
			if !crowded || n%2 == 0 {
				t.Label = labels[n-1]
			}
			ticks = append(ticks, t)
		}
		for digit := 2; digit < 10; digit++ {
			at := float64(n) + math.Log10(float64(digit))
			isMedian := n == 0 && digit == 2 // already has the tick "50"
			if at <= x.high && !isMedian {
				ticks = append(ticks, plot.Tick{Value: x.at(at)})
			}
		}
	}
	return ticks
}

// draw draws the curve, with a hollow marker for the slowest message. The line is dotted beyond reliableNines.
func (c Curve) draw(canvas draw.Canvas, x, y scale, st lineStyle) {
	var solid, dotted []vg.Point
	reliable, end := c.reliableNines(), c.lastNines()
	for _, s := range c.Steps {
		if s.Ns <= 0 || math.IsNaN(s.Ns) || y.at(s.Ns) < 0 { // cannot be plotted
			continue
		}
		at := min(nines(s.Quantile), end)
		pt := vg.Point{X: canvas.X(x.at(at)), Y: canvas.Y(min(y.at(s.Ns), 1))}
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
	strokeLine(canvas, st.line(1.7), solid)
	strokeLine(canvas, dots, dotted)
	if math.IsNaN(c.MaxNs) || c.MaxNs <= 0 {
		return
	}
	slowest := vg.Point{X: canvas.X(x.at(end)), Y: canvas.Y(min(y.at(c.MaxNs), 1))}
	if points := slices.Concat(solid, dotted); len(points) > 0 && points[len(points)-1] != slowest {
		strokeLine(canvas, dots, []vg.Point{points[len(points)-1], slowest})
	}
	drawGlyph(canvas, st.glyph(true), st.color, 3, slowest.X, slowest.Y)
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
	var cumulative int64 // messages up to and including the current bucket
	prevNines := math.Inf(-1)
	for _, bucket := range h.Distribution() {
		if bucket.Count == 0 {
			continue
		}
		cumulative += bucket.Count
		q := float64(cumulative) / float64(c.N)
		if at := nines(q); at-prevNines >= curveStep || cumulative == c.N {
			c.Steps = append(c.Steps, Step{Quantile: q, Ns: float64(bucket.To)})
			prevNines = at
		}
	}
	return c, nil
}
