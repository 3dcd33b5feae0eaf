package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Distribution plots latency against percentile, from the fastest message to the slowest. The time
// axis is logarithmic. To show the tail, the percentile axis is scaled in "nines":
//
//	percentile  0   50   90   99   99.9
//	nines       0  0.3    1    2      3
//
// In other words, one message in 10^x is slower than the point at x nines. A curve of N messages
// therefore ends at log10(N) nines.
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

	OfDeliveries bool // N counts a message once for each of several subscribers
}

// Step is one point of a curve: the fraction Quantile of all messages took at most Ns nanoseconds.
type Step struct {
	Quantile float64 // 0 to 1
	Ns       float64
}

// empty reports whether the curve has no point that a logarithmic time axis can show.
func (c Curve) empty() bool {
	drawable := func(s Step) bool { return s.Ns > 0 && !math.IsInf(s.Ns, 0) }
	return c.N <= 0 || !slices.ContainsFunc(c.Steps, drawable)
}

// nines converts a quantile to its x coordinate: 1 for 0.9, 2 for 0.99.
func nines(quantile float64) float64 {
	const minTail = 1e-15 // keeps the result finite for the quantile 1
	return -math.Log10(max(1-quantile, minTail))
}

// reliableNines returns the x coordinate of the highest percentile that has enough samples above it to be reliable.
func (c Curve) reliableNines() float64 {
	return max(0, math.Log10(float64(c.N)/runrecord.MinSamplesBeyond))
}

// lastNines returns the x coordinate of the slowest message, where the curve ends.
func (c Curve) lastNines() float64 { return math.Log10(float64(max(c.N, 2))) }

// frame implements Figure.
func (f *Distribution) frame(width vg.Length) (frame, string) {
	const plotHeight = 330
	if len(f.Curves) > MostLines {
		return frame{}, fmt.Sprintf("%d curves, more than the %d that can be told apart", len(f.Curves), MostLines)
	}
	drawn := slices.DeleteFunc(slices.Clone(f.Curves), Curve.empty)
	if len(drawn) == 0 {
		return frame{}, "no latency histogram with samples"
	}
	x, y := curveScales(drawn)
	fr := frame{
		legend:     f.legend(),
		notes:      f.footnotes(drawn, y),
		sampleSize: curveSampleSize(drawn),
		height:     plotHeight,
		draw:       f.newPlot(width, x, y).Draw,
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	return fr, ""
}

// curveScales returns scales that cover the curves: x in nines, and y in nanoseconds.
func curveScales(curves []Curve) (x, y scale) {
	const headroom = 1.03 // keeps the last marker inside the plot
	maxNines := 1.0
	var times []float64
	for _, c := range curves {
		maxNines = max(maxNines, c.lastNines())
		times = append(times, c.MaxNs)
		for _, s := range c.Steps {
			times = append(times, s.Ns)
		}
	}
	return scale{high: maxNines * headroom, to: 1}, logScale(times, 0, 1)
}

// legend names every curve. An empty curve is greyed out.
func (f *Distribution) legend() []legendItem {
	const lineWidth = 1.6
	var items []legendItem
	for i, c := range f.Curves {
		style := styleOf(i)
		item := legendItem{style: style.line(lineWidth)}
		if c.empty() {
			item.text = c.Name + ": no samples"
			item.style.Color = light
		} else {
			item.text = fmt.Sprintf("%s (n=%s)", c.Name, withPrefix(float64(c.N)))
			item.glyph = style.glyph(true)
		}
		items = append(items, item)
	}
	return items
}

// footnotes explains the marks, and says what the y axis cannot show.
func (f *Distribution) footnotes(drawn []Curve, y scale) []string {
	notes := []string{fmt.Sprintf(
		"Dotted: fewer than %d samples lie beyond. Hollow mark: the slowest message.",
		runrecord.MinSamplesBeyond)}
	if slices.ContainsFunc(drawn, Curve.hasZeroTime) {
		notes = append(notes, "Values of 0 ns are left out, because a log axis has no 0.")
	}
	if clipped := clippedBelow(f.Curves, y); clipped != "" {
		notes = append(notes, clipped)
	}
	return notes
}

func (c Curve) hasZeroTime() bool {
	return slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Ns <= 0 })
}

// clippedBelow returns a footnote if the fastest messages lie below the y axis, which spans at most
// maxDecades powers of ten. Otherwise it returns "".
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

// curveSampleSize says how many trials the messages of each curve come from.
func curveSampleSize(curves []Curve) string {
	minTrials, maxTrials := math.MaxInt, 0
	for _, c := range curves {
		minTrials = min(minTrials, c.Trials)
		maxTrials = max(maxTrials, c.Trials)
	}
	trials := phrase.Count(maxTrials, "valid trial")
	if minTrials != maxTrials {
		trials = fmt.Sprintf("%d to %s", minTrials, trials)
	}
	ofDeliveries := slices.ContainsFunc(curves, func(c Curve) bool { return c.OfDeliveries })
	return fmt.Sprintf("n = %s of %s per curve", phrase.Either(ofDeliveries, "deliveries", "messages"), trials)
}

// newPlot returns the axes, the grid and the curves for a picture of the given width.
func (f *Distribution) newPlot(width vg.Length, x, y scale) *plot.Plot {
	p := axes()
	p.X.Label.Text = axisLabel(width,
		"percentile of messages (%, log scale: each further nine is one step)",
		"percentile of messages (%, log scale)")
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
	return p
}

// ninesLabels[n-1] is the percentile at n nines.
var ninesLabels = []string{
	"90", "99", "99.9", "99.99", "99.999", "99.9999", "99.99999", "99.999999", "99.9999999",
}

// ninesTicks returns the ticks of the percentile axis: labels at 0, 50, 90, 99, 99.9 and so on, with
// up to eight unlabelled ticks between two nines.
func ninesTicks(x scale) []plot.Tick {
	ticks := []plot.Tick{{Value: x.at(0), Label: "0"}, {Value: x.at(nines(0.5)), Label: "50"}}
	for n := 0; float64(n) <= x.high; n++ {
		if n > 0 && n <= len(ninesLabels) {
			ticks = append(ticks, plot.Tick{Value: x.at(float64(n)), Label: ninesLabel(n, x.high)})
		}
		for digit := 2; digit < 10; digit++ {
			at := float64(n) + math.Log10(float64(digit))
			isMedian := n == 0 && digit == 2 // one message in 2, which already has the tick "50"
			if at <= x.high && !isMedian {
				ticks = append(ticks, plot.Tick{Value: x.at(at)})
			}
		}
	}
	return ticks
}

// ninesLabel returns the label at n nines, on an axis that ends at axisNines. On a long axis only
// every second of the long labels fits, and the others are "".
func ninesLabel(n int, axisNines float64) string {
	const longestShortLabel, longestShortAxis = 3, 8 // in nines
	crowded := n > longestShortLabel && axisNines > longestShortAxis
	if crowded && n%2 == 1 {
		return ""
	}
	return ninesLabels[n-1]
}

// draw draws the curve, with a hollow marker for the slowest message.
func (c Curve) draw(canvas draw.Canvas, x, y scale, style lineStyle) {
	const lineWidth, markerRadius = 1.7, 3
	dots := draw.LineStyle{Color: style.color, Width: 1.1, Dashes: []vg.Length{1.2, 2.2}}
	solid, dotted := c.points(canvas, x, y)
	strokeLine(canvas, style.line(lineWidth), solid)
	strokeLine(canvas, dots, dotted)

	if math.IsNaN(c.MaxNs) || c.MaxNs <= 0 {
		return
	}
	slowest := curvePoint(canvas, x.at(c.lastNines()), y.at(c.MaxNs))
	if points := slices.Concat(solid, dotted); len(points) > 0 {
		if last := points[len(points)-1]; last != slowest {
			strokeLine(canvas, dots, []vg.Point{last, slowest})
		}
	}
	drawGlyph(canvas, style.glyph(true), style.color, markerRadius, slowest.X, slowest.Y)
}

// points returns the steps in canvas coordinates: solid up to reliableNines, and dotted beyond.
func (c Curve) points(canvas draw.Canvas, x, y scale) (solid, dotted []vg.Point) {
	reliable, end := c.reliableNines(), c.lastNines()
	for _, s := range c.Steps {
		if s.Ns <= 0 || math.IsNaN(s.Ns) || y.at(s.Ns) < 0 { // cannot be plotted
			continue
		}
		stepNines := min(nines(s.Quantile), end)
		pt := curvePoint(canvas, x.at(stepNines), y.at(s.Ns))
		if stepNines <= reliable {
			solid = append(solid, pt)
			continue
		}
		if len(dotted) == 0 && len(solid) > 0 {
			dotted = append(dotted, solid[len(solid)-1]) // so that both parts of the line meet
		}
		dotted = append(dotted, pt)
	}
	return solid, dotted
}

// curvePoint converts positions on the axes to a point on the canvas, no higher than its top edge.
func curvePoint(c draw.Canvas, xPosition, yPosition float64) vg.Point {
	return vg.Point{X: c.X(xPosition), Y: c.Y(min(yPosition, 1))}
}

// distributions adds the pictures of the latency distributions of a session's cells.
//
// A session with several arms gets one picture per benchmark case, with a curve per arm. Any other
// session gets a single picture of up to MostLines cells.
func (s *cellSet) distributions(g *gallery) {
	if len(s.levels[armFactor]) > 1 {
		for _, arms := range s.armsByCase() {
			g.distribution(arms, []string{armFactor}, s.source())
		}
		return
	}
	drawable := slices.DeleteFunc(slices.Clone(s.cells), func(c cell) bool { return !c.hasLatencySamples() })
	if len(drawable) > 0 {
		g.distribution(sampleEvenly(drawable, MostLines), newCellSet(drawable).varies, s.source())
	}
}

func (c cell) hasLatencySamples() bool {
	return c.metricKind().Panel == runkind.LatencyPanel && c.pooled.N > 0
}

// armsByCase groups the cells that have latency samples by benchmark case, in the order of the session.
//
// Cell keys cannot identify a case here, because the arms' settings may give the same case different
// keys. Instead, cells are matched by position, because all arms run the same cases in the same order.
func (s *cellSet) armsByCase() [][]cell {
	type caseID struct {
		position               int // among the cells of the same arm
		payload, batch, fanout int // guard against a mismatch if an arm lacks a case
	}
	var cases [][]cell
	indexOf := map[caseID]int{}   // into cases
	cellsSeen := map[string]int{} // by arm
	for _, c := range s.cells {
		arm := c.level(armFactor)
		cellsSeen[arm]++
		if !c.hasLatencySamples() {
			continue
		}
		id := caseID{
			position: cellsSeen[arm],
			payload:  c.Case.Payload,
			batch:    c.Case.Batch,
			fanout:   c.Case.Fanout,
		}
		if i, ok := indexOf[id]; ok {
			cases[i] = append(cases[i], c)
		} else {
			indexOf[id] = len(cases)
			cases = append(cases, []cell{c})
		}
	}
	return cases
}

// distribution adds one picture with a curve per cell. varying lists the factors in which the cells differ.
func (g *gallery) distribution(list []cell, varying []string, source string) {
	onlyArmsDiffer := slices.Equal(varying, []string{armFactor})
	f := &Distribution{About: About{
		Title:   p99Title(list, onlyArmsDiffer),
		Caption: list[0].text(varying...),
		Source:  source,
		Shape:   sharedShape(list),
		Notes:   promiseNotes(list),
	}}
	if g.byKind["distribution"] >= maxPicturesPerKind { // it will be skipped, so it needs no curves
		g.add("distribution", f)
		return
	}
	names := namesOf(list, varying)
	for i, c := range list {
		name := names[i]
		if onlyArmsDiffer {
			name = c.level(armFactor)
		}
		curve, err := curveOf(name, c.N, &c.pooled)
		if err != nil {
			g.skip("distribution", err) // report it, and still draw the other curves
		} else if curve != nil {
			curve.OfDeliveries = c.Case.Fanout > 1
			f.Curves = append(f.Curves, *curve)
		}
	}
	g.add("distribution", f)
}

// p99Title returns a title that states the 99th percentile of the latency: for each arm if perArm is
// set, otherwise for the fastest and the slowest cell.
func p99Title(list []cell, perArm bool) string {
	var p99s []float64
	var armTexts []string
	for _, c := range list {
		if c.pooled.P99Ns != nil {
			p99 := float64(*c.pooled.P99Ns)
			p99s = append(p99s, p99)
			armTexts = append(armTexts, fmt.Sprintf("%s (%s)", duration(p99), c.level(armFactor)))
		}
	}
	if len(p99s) == 0 {
		return "The whole distribution of the latency"
	}
	prefix := "99 of 100 messages arrive within "
	if slices.ContainsFunc(list, func(c cell) bool { return c.N > 1 }) { // tables have the median of the trials' p99
		prefix = "All trials pooled: " + prefix
	}
	if perArm {
		return prefix + strings.Join(armTexts, " or ")
	}
	fastest, slowest := duration(slices.Min(p99s)), duration(slices.Max(p99s))
	if fastest == slowest {
		return prefix + fastest
	}
	return prefix + fmt.Sprintf("%s in the fastest case, %s in the slowest", fastest, slowest)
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
	c := &Curve{
		Name:   name,
		Trials: trials,
		N:      h.TotalCount(),
		MaxNs:  optional.OrNaN(d.MaxNs),
	}
	var cumulative int64 // messages up to and including the current bucket
	prevNines := math.Inf(-1)
	for _, bucket := range h.Distribution() {
		if bucket.Count == 0 {
			continue
		}
		cumulative += bucket.Count
		quantile := float64(cumulative) / float64(c.N)
		isLast := cumulative == c.N
		if isLast || nines(quantile)-prevNines >= curveStep {
			c.Steps = append(c.Steps, Step{Quantile: quantile, Ns: float64(bucket.To)})
			prevNines = nines(quantile)
		}
	}
	return c, nil
}
