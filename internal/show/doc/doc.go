// Package doc holds the output of a command as one tree, and renders it as text, Markdown or HTML. So a screen, the comment on a
// pull request and a page say the same in the same order.
//
// All strings of a document are plain text. The renderers escape them.
package doc

import "slices"

// Document is a sequence of blocks. It begins with its answer, and each list in it has the most important item first.
type Document []Block

// Block is a Headline, Paragraph, List, Facts, Table, Figure or Details. An empty block is left out.
type Block interface{ empty() bool }

// Headline answers the user's question.
type Headline struct {
	Text string
	Tone Tone
}

// Tone says whether a headline is good news. It is the name of a CSS class.
type Tone string

const (
	Plain Tone = ""
	Good  Tone = "good"
	Bad   Tone = "bad"
)

// Paragraph is running text.
type Paragraph string

// List has one sentence for each item. A full screen cuts it short.
type List []string

// Facts are labelled lines.
type Facts []Fact

// Fact is a line of Facts.
type Fact struct {
	Label, Text string // an empty label continues the fact before
	Command     bool   // Text is for a shell, and stays so when it is wrapped
	Minor       bool   // a full screen may leave it out

	// OnScreen, unless it is nil, replaces Text in a text that is not verbose. "" leaves the fact out there.
	OnScreen *string
}

// Table has a cell for each row and column. Text names a run of rows with the same first cell only once.
type Table struct {
	Title   string // optional
	Columns []Column
	Rows    [][]string
	Whole   bool // a screen shows all rows, and grows by them; otherwise a full screen cuts the table short
}

// Column describes a column of a Table.
type Column struct {
	Heading string
	Right   bool // aligned to the right, as numbers are
	Minor   bool // a screen leaves it out if each row then fits
	Wraps   bool // of the last column: a long cell may go on in the next line
}

// Figure is a chart drawn with characters, whose lines must not be wrapped. A full or narrow screen leaves it out.
type Figure []string

// Details are shown only under -v, and are folded in Markdown and HTML.
type Details struct {
	Title  string
	Blocks Document
}

func (h Headline) empty() bool  { return h.Text == "" }
func (p Paragraph) empty() bool { return p == "" }
func (l List) empty() bool      { return len(l) == 0 }
func (f Facts) empty() bool     { return len(f) == 0 }
func (t Table) empty() bool     { return len(t.Rows) == 0 }
func (f Figure) empty() bool    { return len(f) == 0 }
func (d Details) empty() bool   { return len(d.Blocks.filled()) == 0 }

// filled returns a copy of d without its empty blocks.
func (d Document) filled() Document { return slices.DeleteFunc(slices.Clone(d), Block.empty) }

// Brief returns a copy of d without its details.
func (d Document) Brief() Document { return slices.DeleteFunc(d.filled(), isDetails) }

// Folded returns only the details of d.
func (d Document) Folded() Document {
	return slices.DeleteFunc(d.filled(), func(b Block) bool { return !isDetails(b) })
}

func isDetails(b Block) bool {
	_, is := b.(Details)
	return is
}

// Headline returns the first headline of d, or the zero value.
func (d Document) Headline() Headline {
	for _, b := range d {
		if h, ok := b.(Headline); ok {
			return h
		}
	}
	return Headline{}
}

func (t Table) headings() []string {
	headings := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		headings[i] = c.Heading
	}
	return headings
}
