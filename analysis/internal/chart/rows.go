package chart

import (
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// rowLayout positions the labels of a chart that consists of rows, such as a horizontal bar chart. In a wide picture the
// labels are on both sides of the data:
//
//	payload=256  |=======     |  310 us  n=5
//
// In a narrow picture they are stacked above the data of each row.
type rowLayout struct {
	left, right vg.Length // widths of the two label columns; 0 if the labels are stacked
	height      vg.Length // height of each row
	above       vg.Length // part of height taken by stacked labels; 0 if the labels are at the sides
	rows        []rowText // labels, already wrapped
}

// rowText holds the left and right labels of one row, one element per line.
type rowText struct{ left, right []styled }

// styled is a string with its text style.
type styled struct {
	style textStyle
	text  string
}

func (s styled) width() vg.Length { return s.style.width(s.text) }

const (
	minRowHeight  = vg.Length(27)
	maxLeftWidth  = vg.Length(190) // of the left label column
	maxRightWidth = vg.Length(150) // of the right label column
	minDataWidth  = vg.Length(150) // with less room between the columns, the labels are stacked
	sideGap       = vg.Length(8)   // between the labels and the data
	axisSpace     = vg.Length(36)  // height of the axis below the rows
)

// layoutRows wraps the labels and computes the row layout for a picture of the given width.
func layoutRows(rows []rowText, width vg.Length) rowLayout {
	if width < maxLeftWidth+minDataWidth+maxRightWidth {
		return stackRows(rows, width-2*margin)
	}
	const padding = 5 // vertical space around the labels of a row
	l := rowLayout{height: minRowHeight}
	for _, r := range rows {
		r = rowText{wrapAll(r.left, maxLeftWidth), wrapAll(r.right, maxRightWidth)}
		for _, s := range r.left {
			l.left = max(l.left, s.width())
		}
		for _, s := range r.right {
			l.right = max(l.right, s.width())
		}
		l.height = max(l.height, linesHeight(r.left)+padding, linesHeight(r.right)+padding)
		l.rows = append(l.rows, r)
	}
	l.left, l.right = l.left+sideGap, l.right+sideGap
	return l
}

// stackRows returns the layout for a narrow picture, with the labels above the data.
func stackRows(rows []rowText, width vg.Length) rowLayout {
	var l rowLayout
	for _, r := range rows {
		r = stacked(r, width)
		l.above = max(l.above, linesHeight(r.left)+4)
		l.rows = append(l.rows, r)
	}
	l.height = l.above + minRowHeight
	return l
}

// stacked rearranges the labels of one row to go above its data. The first right label shares a line with the last left
// label if both fit. The remaining right labels are joined and follow below, in small type.
func stacked(r rowText, width vg.Length) rowText {
	out := rowText{left: wrapAll(r.left, width)}
	if len(r.right) == 0 {
		return out
	}
	primary := r.right[0]
	n := len(out.left)
	needsOwnLine := n == 0 || out.left[n-1].width()+primary.width()+sideGap > width
	if needsOwnLine {
		out.left = append(out.left, styled{primary.style, ""})
	}
	for _, s := range out.left[:len(out.left)-1] {
		out.right = append(out.right, styled{s.style, ""}) // pad with empty lines to move primary to the last line
	}
	out.right = append(out.right, primary)
	var remaining []string
	for _, s := range r.right[1:] {
		if s.text != "" {
			remaining = append(remaining, s.text)
		}
	}
	if len(remaining) > 0 {
		out.left = append(out.left, wrapAll([]styled{{smallStyle, strings.Join(remaining, " · ")}}, width)...)
	}
	return out
}

func wrapAll(texts []styled, maxWidth vg.Length) []styled {
	var out []styled
	for _, s := range texts {
		for _, line := range s.style.wrap(s.text, maxWidth) {
			out = append(out, styled{s.style, line})
		}
	}
	return out
}

func linesHeight(lines []styled) (h vg.Length) {
	for _, s := range lines {
		h += s.style.lineHeight()
	}
	return h
}

// totalHeight returns the height of all rows plus the axis below them.
func (l rowLayout) totalHeight() vg.Length { return vg.Length(len(l.rows))*l.height + axisSpace }

// row returns the upper and lower edge of the i-th row. The canvas is the data area of all rows.
func (l rowLayout) row(c draw.Canvas, i int) (top, bottom vg.Length) {
	h := (c.Max.Y - c.Min.Y) / vg.Length(len(l.rows))
	top = c.Max.Y - h*vg.Length(i)
	return top, top - h
}

// span returns the top, middle and bottom of the i-th row's data, excluding any stacked labels.
func (l rowLayout) span(c draw.Canvas, i int) (top, mid, bottom vg.Length) {
	top, bottom = l.row(c, i)
	top -= l.above
	return top, (top + bottom) / 2, bottom
}

// write draws the labels of the i-th row. Side labels are drawn outside c, which is the data area.
func (l rowLayout) write(c draw.Canvas, i int) {
	if l.above > 0 {
		top, _ := l.row(c, i)
		writeLines(c, c.Min.X, top-2, left, l.rows[i].left)
		writeLines(c, c.Max.X, top-2, right, l.rows[i].right)
		return
	}
	_, mid, _ := l.span(c, i)
	writeLines(c, c.Min.X-sideGap, mid+linesHeight(l.rows[i].left)/2, right, l.rows[i].left)
	writeLines(c, c.Max.X+sideGap, mid+linesHeight(l.rows[i].right)/2, left, l.rows[i].right)
}

// writeLines draws lines of text from the height y downwards.
func writeLines(c draw.Canvas, x, y vg.Length, align float64, lines []styled) {
	for _, s := range lines {
		y -= s.style.lineHeight()
		s.style.draw(c, x, y+s.style.lineHeight()*0.25, align, s.text)
	}
}

// stripes shades every second row.
func (l rowLayout) stripes(c draw.Canvas) {
	for i := 0; i < len(l.rows); i += 2 {
		top, bottom := l.row(c, i)
		fillRect(c, fainter, c.Min.X, top, c.Max.X, bottom)
	}
}
