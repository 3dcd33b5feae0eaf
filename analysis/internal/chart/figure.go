package chart

import (
	"bytes"
	"cmp"
	"fmt"
	"image/png"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgsvg"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Figure is a chart that Render can draw as SVG or PNG, such as *Levels or *Timeline.
type Figure interface {
	// frame returns the plot, legend and notes for a picture of the given width. If there is nothing
	// to draw, it returns the reason instead.
	frame(width vg.Length) (content frame, emptyReason string)

	// about returns the surrounding text. A figure gets this method by embedding About.
	about() About
}

// About holds the text that surrounds the plot of every figure.
type About struct {
	Title   string
	Caption string   // subtitle, such as the parameters that all lines share
	Source  string   // session, commit and host
	Shape   Shape    // how the load was generated
	Notes   []string // extra footnotes, printed after the figure's own
}

func (a About) about() About { return a }

// EmptyError is returned for a figure that has nothing to draw.
type EmptyError struct{ Reason string }

func (e *EmptyError) Error() string { return "nothing to draw: " + e.Reason }

// Render draws the figure at the width of a README and returns the encoded picture in each of
// formats, in order. The output is deterministic. If there is nothing to draw, Render returns an
// *EmptyError.
func Render(f Figure, formats ...Format) ([][]byte, error) {
	layout, err := layOut(f, Wide, f.about().Source)
	if err != nil {
		return nil, err
	}
	pictures := make([][]byte, len(formats))
	for i, format := range formats {
		pictures[i], err = layout.encode(format)
		if err != nil {
			return nil, fmt.Errorf("draw %q: %w", layout.Title, err)
		}
	}
	return pictures, nil
}

// Format is a picture format. Its value is also the extension of the file name.
type Format string

// The supported formats.
const (
	SVG Format = "svg"
	PNG Format = "png"
)

// ParseFormat parses the name of a format, ignoring case.
func ParseFormat(s string) (Format, error) {
	switch f := Format(strings.ToLower(s)); f {
	case SVG, PNG:
		return f, nil
	}
	return "", unknownFormatError(s)
}

func unknownFormatError(name string) error {
	return fmt.Errorf("picture format %q: want svg or png", name)
}

// encode draws the picture and returns it in the given format.
func (l *figureLayout) encode(format Format) ([]byte, error) {
	switch format {
	case SVG:
		return l.svg()
	case PNG:
		return l.png()
	}
	return nil, unknownFormatError(string(format))
}

func (l *figureLayout) svg() ([]byte, error) {
	canvas := vgsvg.New(l.width, l.totalHeight())
	l.drawOn(draw.New(canvas))
	var b bytes.Buffer
	if _, err := canvas.WriteTo(&b); err != nil {
		return nil, err
	}
	description := l.Caption + ". " + l.caveat + ". " + l.Source
	return portableSVG(b.Bytes(), l.Title, description), nil
}

// pngDPI is twice the 96 pixels per inch that browsers assume, so that text is sharp on
// high-resolution screens.
const pngDPI = 2 * 96

func (l *figureLayout) png() ([]byte, error) {
	canvas := vgimg.NewWith(vgimg.UseWH(l.width, l.totalHeight()), vgimg.UseDPI(pngDPI))
	l.drawOn(draw.New(canvas))
	var b bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestSpeed}
	err := encoder.Encode(&b, canvas.Image())
	return b.Bytes(), err
}

// frame is the content that a Figure supplies for its picture: a plot, a legend and explanatory
// text. layOut adds the texts of the figure's About, and arranges everything from top to bottom:
//
//	title
//	caption
//	caveat
//	legend
//	plot
//	notes
//	source and sample size
//
// Lengths are in points. The y coordinate grows upwards, so drawing moves down the picture by
// subtracting from it.
type frame struct {
	// caveat says how to read the numbers, such as "queueing delay (NOT per-message latency)".
	caveat       string
	strongCaveat bool // whether to emphasise the caveat

	legend     []legendItem
	notes      []string
	sampleSize string // such as "n = 5 valid trials per row"

	height vg.Length         // height of the plot alone
	draw   func(draw.Canvas) // draws the plot
}

// Spacing between the parts of a picture.
const (
	margin          = vg.Length(12) // on all four sides
	gapBelowTitle   = vg.Length(1)
	gapBelowCaption = vg.Length(1)
	gapBelowCaveat  = vg.Length(3)
	gapAbovePlot    = vg.Length(5)
	gapBelowPlot    = vg.Length(7)
)

// figureLayout is a figure whose text has been wrapped to a given width, so that its height is known.
type figureLayout struct {
	frame
	About
	width      vg.Length
	header     []paragraph // title, caption and caveat
	legendRows [][]legendItem
	footer     []paragraph // notes and source
}

// layOut arranges a figure for the given width. source names the session, commit and host on the
// bottom line, and may be empty. If there is nothing to draw, layOut returns an *EmptyError.
func layOut(figure Figure, width vg.Length, source string) (*figureLayout, error) {
	content, emptyReason := figure.frame(width)
	if emptyReason != "" {
		return nil, &EmptyError{Reason: emptyReason}
	}
	textWidth := width - 2*margin
	l := &figureLayout{frame: content, About: figure.about(), width: width}
	l.header = l.wrapHeader(textWidth)
	l.legendRows = wrapRows(content.legend, legendItem.width, legendGap, textWidth)
	l.footer = l.wrapFooter(source, textWidth)
	return l, nil
}

func (l *figureLayout) wrapHeader(width vg.Length) []paragraph {
	styleOfCaveat := caveatStyle
	if l.strongCaveat {
		styleOfCaveat = strongStyle
	}
	return []paragraph{
		newParagraph(l.Title, titleStyle, width, gapBelowTitle),
		newParagraph(l.Caption, captionStyle, width, gapBelowCaption),
		newParagraph(l.caveat, styleOfCaveat, width, gapBelowCaveat),
	}
}

func (l *figureLayout) wrapFooter(source string, width vg.Length) []paragraph {
	var footer []paragraph
	for _, note := range slices.Concat(l.frame.notes, l.About.Notes) {
		footer = append(footer, newParagraph(note, noteStyle, width, 0))
	}
	const separator = " · "
	bottomLine := source + separator + l.sampleSize
	bottomLine = strings.TrimPrefix(bottomLine, separator) // if source is empty
	return append(footer, newParagraph(bottomLine, smallStyle.withColor(black), width, 0))
}

// totalHeight returns the height of the whole picture.
func (l *figureLayout) totalHeight() vg.Length {
	legendHeight := vg.Length(len(l.legendRows)) * legendRowHeight()
	height := 2*margin + l.frame.height + gapAbovePlot + gapBelowPlot + legendHeight
	for _, p := range slices.Concat(l.header, l.footer) {
		height += p.totalHeight()
	}
	return height
}

// drawOn draws the whole picture. The canvas must have the size of the layout.
func (l *figureLayout) drawOn(c draw.Canvas) {
	drawBackground(c)

	// Each part is drawn below y, and returns the y at which the next part begins.
	y := c.Max.Y - margin
	y = drawParagraphs(c, y, l.header)
	y = drawLegend(c, y, l.legendRows)
	y = l.drawPlot(c, y)
	drawParagraphs(c, y, l.footer)
}

// drawBackground fills the canvas and gives it a border, which keeps it visible on a white page.
func drawBackground(c draw.Canvas) {
	const borderWidth = 1
	const inset = borderWidth / 2.0 // a line extends to both sides of its path
	c.SetColor(white)
	c.Fill(c.Rectangle.Path())
	c.SetLineStyle(draw.LineStyle{Color: faint, Width: borderWidth})
	c.Stroke(draw.Crop(c, inset, -inset, inset, -inset).Rectangle.Path())
}

func (l *figureLayout) drawPlot(c draw.Canvas, y vg.Length) (nextY vg.Length) {
	top := y - gapAbovePlot
	area := c
	area.Min = vg.Point{X: c.Min.X + margin, Y: top - l.frame.height}
	area.Max = vg.Point{X: c.Max.X - margin, Y: top}
	l.frame.draw(area)
	return top - (l.frame.height + gapBelowPlot)
}

func drawParagraphs(c draw.Canvas, y vg.Length, paragraphs []paragraph) (nextY vg.Length) {
	for _, p := range paragraphs {
		firstBaseline := y - p.style.face.Font.Size
		for i, line := range p.lines {
			baseline := firstBaseline - vg.Length(i)*p.style.lineHeight()
			p.style.draw(c, c.Min.X+margin, baseline, left, line)
		}
		y -= p.totalHeight()
	}
	return y
}

// paragraph is a text in one style, already broken into lines.
type paragraph struct {
	style    textStyle
	lines    []string
	gapBelow vg.Length
}

func newParagraph(text string, style textStyle, width, gapBelow vg.Length) paragraph {
	return paragraph{style: style, lines: style.wrap(text, width), gapBelow: gapBelow}
}

// totalHeight returns the height of the lines and the gap below them. An empty paragraph has no gap.
func (p paragraph) totalHeight() vg.Length {
	if len(p.lines) == 0 {
		return 0
	}
	return vg.Length(len(p.lines))*p.style.lineHeight() + p.gapBelow
}

// SourceOf returns the footer of a picture, which names the benchmark session, the commit and the host.
func SourceOf(session string, b *runrecord.Build, host string) string {
	const commitLen, hostIDLen = 12, 20
	commit := orUnknown(shortDigest(optional.OrZero(b.Commit), commitLen))
	if optional.OrZero(b.Dirty) { // built with uncommitted changes
		commit += " (DIRTY)"
	}
	shortHost := orUnknown(shortDigest(host, hostIDLen))
	return fmt.Sprintf("session %s · commit %s · host %s", orUnknown(session), commit, shortHost)
}

func orUnknown(s string) string { return cmp.Or(s, "unknown") }

// nonEmpty returns texts without the empty ones.
func nonEmpty(texts ...string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
}

// shortDigest truncates a hexadecimal digest to maxLen characters. A string with a space or a dash is
// taken to be a name, and is returned unchanged.
func shortDigest(s string, maxLen int) string {
	if len(s) > maxLen && !strings.ContainsAny(s, " -") {
		return s[:maxLen]
	}
	return s
}

// Shape describes how the benchmark generated its load, which determines what the measured times mean.
// If the generator keeps the queues full, the time from publish to delivery is mostly time spent in
// queues, and must not be read as the latency of a single message.
type Shape struct {
	Queueing bool   // whether the generator kept the queues full
	Load     string // description, such as "flood" or "a burst of 1,000 messages"; may be ""
}

// ShapeOf describes how a benchmark case generates its load.
func ShapeOf(c *workload.Case) Shape {
	return Shape{
		Queueing: c.LatencyKind() == workload.KindQueueingDelay,
		Load:     describeLoad(c),
	}
}

func describeLoad(c *workload.Case) string {
	if c.Probe.Echo() {
		return fmt.Sprintf("round trips of an echo, %d in flight", c.Inflight)
	}
	switch c.Load {
	case workload.LoadOpen:
		if workload.Has(c, workload.CyclingRate) {
			return fmt.Sprintf("open loop in steps of %s, %s arrivals", c.RateProfile, c.Arrival)
		}
		return fmt.Sprintf("open loop, %s msg/s, %s arrivals", withPrefix(c.Rate), c.Arrival)
	case workload.LoadClosed:
		if c.Lone {
			return "closed loop that waits for all deliveries"
		}
		acks := strings.ReplaceAll(c.Acks.String(), "_", " ") // "per_batch" becomes "per batch"
		return fmt.Sprintf("closed loop, acks %s, %d in flight", acks, c.Inflight)
	case workload.LoadFlood:
		return "flood"
	case workload.LoadSaturate:
		return "saturating load, lead " + c.Lead.String()
	case workload.LoadBurst:
		return "a burst of " + allDigits(int64(c.Burst)) + " messages"
	default:
		return c.Load.String()
	}
}

// Values for the showsTimes parameter of Shape.caveat.
const (
	withTimes    = true
	withoutTimes = false
)

// caveat returns the line above a plot, which describes the load and says what the times mean, if it shows any.
// The line is to be emphasised if the plot shows queueing delays, which look like latencies.
func (s Shape) caveat(showsTimes bool) (text string, emphasise bool) {
	if !showsTimes {
		return s.Load, false
	}
	meaning := phrase.Either(s.Queueing, "queueing delay (NOT per-message latency): the generator keeps the queues full", "latency of single messages")
	return strings.Join(nonEmpty(meaning, s.Load), " · "), s.Queueing
}

// quantity returns the name of the measured times, for an axis label.
func (s Shape) quantity() string {
	return phrase.Either(s.Queueing, "queueing delay", "end-to-end latency")
}
