package chart

import (
	"bytes"
	"fmt"
	"image/png"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgsvg"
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
