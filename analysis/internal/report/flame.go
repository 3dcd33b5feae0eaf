package report

import (
	"fmt"
	"html"
	"math"
	"regexp"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/machine/cputime"
	"felix/internal/small/phrase"
)

// Flames is a differential flame graph. It is drawn once with the widths of each side, because code that only one side
// runs has no width in the other (Gregg, Differential Flame Graphs, 2014). Both drawings have the same scale.
type Flames struct {
	Caption    string
	Head, Base FlameGraph
}

// FlameGraph is the drawing of one side, or of a profile that stands alone. Callers are above their callees.
type FlameGraph struct {
	Side   string
	Height int // in pixels
	Boxes  []FlameBox
}

// FlameBox is one frame of a FlameGraph.
type FlameBox struct {
	X, Width string // in percent of the graph, so that it fits any screen while its text keeps its size
	Y        int
	Shade    string // CSS class
	Label    string // "" if the box is too narrow for text
	Tip      string
}

const (
	flameRowHeight  = 17
	maxFlameBytes   = 100_000 // of each side
	maxFlameName    = 200     // characters; the names of C++ templates can have thousands
	minFlameWidth   = 0.002   // share of the graph: under two pixels
	flameCharacters = 135     // that fit into the width of the graph on a wide screen
	minLabel        = 3       // characters
)

// addFlames draws the profiles of the first cell that has any.
func addFlames(p *Page, x *explain.Explanation) error {
	for i := range x.Cases {
		c := &x.Cases[i]
		flame, err := c.Flame()
		if err != nil {
			return err
		}
		if flame != nil && max(flame.Root.Base, flame.Root.Head) > 0 {
			p.Flames = drawFlames(flame, c.Name, x.Sides.Arm(c.Base), x.Sides.Arm(c.Head))
			break
		}
	}
	return nil
}

func drawFlames(f *explain.Flame, cell, base, head string) *Flames {
	return &Flames{
		Caption: fmt.Sprintf("%s. Width is CPU time per %s: %s µs in %s and %s µs in %s, n=%d and %d profiled trials.",
			cell, f.Unit, phrase.Digits(f.Root.Base), base, phrase.Digits(f.Root.Head), head, f.BaseRuns, f.HeadRuns),
		Head: drawSide(f, head, func(frame *explain.Frame) float64 { return frame.Head }),
		Base: drawSide(f, base, func(frame *explain.Frame) float64 { return frame.Base }),
	}
}

// drawSide draws one side of a difference.
func drawSide(f *explain.Flame, side string, timeOf func(*explain.Frame) float64) FlameGraph {
	root := f.Root
	root.Name = fmt.Sprintf("%s: %s µs per %s", side, phrase.Digits(timeOf(&root)), f.Unit)
	figures := func(frame *explain.Frame) string {
		text := fmt.Sprintf("%s → %s µs per %s", phrase.Digits(frame.Base), phrase.Digits(frame.Head), f.Unit)
		if frame.Base > 0 && frame.Head > 0 {
			text += ", " + contrast.By(frame.Head/frame.Base).Words()
		}
		return text
	}
	style := flameStyle{timeOf: timeOf, shadeOf: shadeOf, figures: figures, fullTime: max(root.Base, root.Head), headings: 2}
	return style.draw(&root, side)
}

// drawProfile draws the call tree of one process, whose samples are total. A function has the colour of its main purpose.
func drawProfile(tree *explain.Frame, total cputime.Spent) FlameGraph {
	root := *tree
	root.Name = fmt.Sprintf("the server: %s s of CPU time", phrase.Digits(total.CPU.Seconds()))
	style := flameStyle{timeOf: func(f *explain.Frame) float64 { return f.Head }, fullTime: root.Head, headings: 1}
	style.figures = func(f *explain.Frame) string {
		share := f.Head / root.Head
		return fmt.Sprintf("%s with its callees, n=%.0f samples", cputime.Percent(share, total.Samples), share*float64(total.Samples))
	}
	style.shadeOf = func(f *explain.Frame) string {
		const most = 2.0 / 3
		byShade := map[string]float64{}
		for group, us := range f.Purposes {
			shade := shadeOfPurpose(group)
			if byShade[shade] += us; byShade[shade] > most*f.Head {
				return shade
			}
		}
		return "same"
	}
	return style.draw(&root, "the server")
}

// shadeOfPurpose returns the class that colours a kind of work.
func shadeOfPurpose(g cputime.Group) string {
	switch g {
	case cputime.Sending:
		return "sending"
	case cputime.Receiving:
		return "receiving"
	case cputime.Sockets, cputime.Files, cputime.Sleeps, cputime.OtherCalls:
		return "kernel"
	case cputime.QUICPacking, cputime.QUICAcks, cputime.QUICStreams, cputime.QUICCrypto, cputime.QUICOther, cputime.Crypto:
		return "library"
	case cputime.Broker, cputime.Client, cputime.Transport, cputime.Wire, cputime.Server:
		return "own"
	case cputime.Copies, cputime.Memory, cputime.Scheduling:
		return "runtime"
	}
	return "same"
}

// flameStyle is what the kinds of flame graph differ in.
type flameStyle struct {
	timeOf           func(*explain.Frame) float64
	shadeOf, figures func(*explain.Frame) string
	fullTime         float64 // the time that fills the width of the graph
	headings         int     // the rows above the functions
}

// draw leaves out ever wider frames until the drawing fits in maxFlameBytes.
func (s flameStyle) draw(root *explain.Frame, side string) FlameGraph {
	for minWidth := minFlameWidth; ; minWidth *= 1.5 {
		d := flameDrawing{flameStyle: s, minWidth: minWidth}
		d.add(root, 0, 0)
		if d.bytes <= maxFlameBytes {
			d.Side = side
			return d.FlameGraph
		}
	}
}

// flameDrawing is a FlameGraph in the making.
type flameDrawing struct {
	FlameGraph
	flameStyle
	minWidth float64
	bytes    int // estimated size of the SVG
}

// add draws f with its left edge at x, and its callees below it.
func (d *flameDrawing) add(f *explain.Frame, x float64, depth int) {
	const markupBytes = 150
	width := d.timeOf(f) / d.fullTime
	if width < d.minWidth {
		return
	}
	box := FlameBox{
		X:     fmt.Sprintf("%.2f%%", 100*x),
		Width: fmt.Sprintf("%.2f%%", 100*width),
		Y:     depth * flameRowHeight,
		Shade: d.shadeOf(f),
		Tip:   phrase.Cut(f.Name, maxFlameName) + "\n" + d.figures(f),
	}
	if room := int(width * flameCharacters); room >= minLabel {
		box.Label = f.Name
		if depth >= d.headings {
			box.Label = labelOf(f.Name, room)
		}
		box.Label = phrase.Cut(box.Label, maxFlameName)
	}
	d.Boxes = append(d.Boxes, box)
	d.Height = max(d.Height, box.Y+flameRowHeight)
	d.bytes += markupBytes + len(html.EscapeString(box.Tip+box.Label))
	for _, callee := range f.Callees() {
		d.add(callee, x, depth+1)
		x += d.timeOf(callee) / d.fullTime
	}
}

// labelOf returns the name of a function for a box with room for so many characters. The box cuts off the end, which says most. So
// a narrow one does without the package or namespace, and then without the type.
func labelOf(function string, room int) string {
	label := strings.ReplaceAll(phrase.Function(function), "%2e", ".") // as in nats.go
	for len(label) > room {
		found := qualifier.FindStringSubmatch(label)
		if found == nil || closure.MatchString(found[1]) {
			break
		}
		label = found[1]
	}
	return label
}

var (
	// qualifier matches a name that begins with a package, a namespace or a type, and captures the rest.
	qualifier = regexp.MustCompile(`^(?:[\w-]+|\(\*?\w+(?:\[.*\])?\))(?:\.|::)(.+)`)
	// closure matches what the compiler appends to the name of a function.
	closure = regexp.MustCompile(`^(func|gowrap|deferwrap)?\d`)
)

// shadeOf returns the class that colours a frame. The legend in page.html has the same steps.
func shadeOf(f *explain.Frame) string {
	if !f.Differs() {
		return "same"
	}
	direction := phrase.Either(f.Head < f.Base, "less", "more")
	switch factor := math.Max(f.Head/f.Base, f.Base/f.Head); {
	case factor >= 4:
		return direction + "3"
	case factor >= 1.5:
		return direction + "2"
	}
	return direction + "1"
}
