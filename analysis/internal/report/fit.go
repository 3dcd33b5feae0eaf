package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"felix/internal/show/doc"
)

// A detail is a part of a page that grows with the session, and of which the page can leave out some or all.
type detail struct {
	what  string // its items, in the plural
	where string // a sentence that says how to see them all
	count func() int
	size  func() int // about its bytes on the page
	cut   func()     // leaves out at least one item
}

// fit returns a copy of p that has at most MaxBytes without its records, and notes on what it leaves out. It cuts the largest detail
// again and again, so a detail stays whole unless it is among those that make the page too large.
func (p *Page) fit(chartCSS string) (*Page, error) {
	fitted := *p
	details := fitted.details()
	var whole []int
	for _, d := range details {
		whole = append(whole, d.count())
	}
	for {
		noted := fitted
		for i, d := range details {
			if leftOut := whole[i] - d.count(); leftOut > 0 {
				note := fmt.Sprintf("To stay below %d kB, this page leaves out %d of %d %s. %s", MaxBytes/1000, leftOut, whole[i], d.what, d.where)
				noted.Notes = append(slices.Clip(noted.Notes), note)
			}
		}
		if len(noted.Rows) < len(p.Rows) {
			noted.RowsNote = fmt.Sprintf("This page has room for %d of %d cases.", len(noted.Rows), len(p.Rows))
		}
		html, err := noted.render(chartCSS, "", 0)
		if err != nil || len(html) <= MaxBytes {
			return &noted, err
		}
		var largest *detail
		mostBytes := 0
		for i, d := range details {
			if size := d.size(); d.count() > 0 && size > mostBytes {
				largest, mostBytes = &details[i], size
			}
		}
		if largest == nil { // a large page is better than none
			return &noted, nil
		}
		largest.cut()
	}
}

// details lists those of p. Cutting them changes p, but nothing that p points to.
func (p *Page) details() []detail {
	rows := listDetail("cases", "analysis table prints them all.", &p.Rows, plainSize)
	cutRows := rows.cut
	rows.size = func() int { return plainSize(p.Rows) / 2 } // the table matters most
	rows.cut = func() {
		cutRows()
		p.Trials = p.Trials[:min(len(p.Trials), len(p.Rows))]
	}
	return []detail{
		rows,
		listDetail("lists of trials", "analysis aggregate --runs FILE writes every trial.", &p.Trials, packedSize),
		listDetail("time lines", "analysis report RUN shows that of any run.", &p.Runs, runsSize),
		p.chartsDetail(),
		listDetail("paragraphs of the explanation", "analysis explain prints them all.", &p.Explanation.Parts, plainSize),
		listDetail("tables of effects", "analysis table prints them all.", &p.Effects, plainSize),
		listDetail("reasons for the verdict", "They follow the verdict of the command that has measured the session.", &p.Reasons, plainSize),
		listDetail("notes of the session", "Its session.json has them all.", &p.Notes, plainSize),
		p.foldedDetail(),
	}
}

// listDetail returns a detail that loses the last third of its items at a time.
func listDetail[T any](what, where string, items *[]T, size func([]T) int) detail {
	return detail{
		what: what, where: where,
		count: func() int { return len(*items) },
		size:  func() int { return size(*items) },
		cut:   func() { *items = (*items)[:len(*items)*2/3] },
	}
}

// foldedDetail returns a detail that loses the largest folded part of the verdict at a time.
func (p *Page) foldedDetail() detail {
	return detail{
		what: "folded parts of the verdict", where: "-v prints them all.",
		count: func() int { return len(p.Top.Folded()) },
		size:  func() int { return len(p.Top.Folded().HTML()) },
		cut: func() {
			folded := p.Top.Folded()
			slices.SortStableFunc(folded, func(a, b doc.Block) int { return len(doc.Document{a}.HTML()) - len(doc.Document{b}.HTML()) })
			p.Top = slices.Concat(p.Top.Brief(), folded[:len(folded)-1])
		},
	}
}

// chartsDetail returns a detail that loses its largest chart at a time.
func (p *Page) chartsDetail() detail {
	sizeOf := func(c Chart) int { return len(c.Wide) + len(c.Narrow) }
	return detail{
		what: "charts", where: "analysis charts draws them all.",
		count: func() int { return len(p.Leading) + len(p.Charts) },
		size: func() (size int) {
			for _, c := range slices.Concat(p.Leading, p.Charts) {
				size += sizeOf(c)
			}
			return size
		},
		cut: func() {
			largest := slices.MaxFunc(slices.Concat(p.Leading, p.Charts), func(a, b Chart) int { return cmp.Compare(sizeOf(a), sizeOf(b)) })
			isLargest := func(c Chart) bool { return c == largest }
			p.Leading, p.Charts = slices.DeleteFunc(slices.Clone(p.Leading), isLargest), slices.DeleteFunc(slices.Clone(p.Charts), isLargest)
		},
	}
}

// plainSize estimates the bytes of v in HTML. Page.render reports what cannot be encoded.
func plainSize[T any](v []T) int {
	text, _ := json.Marshal(v)
	return len(text)
}

// packedSize estimates the bytes of v in the data of the script.
func packedSize[T any](v []T) int {
	text, _ := compressedJSON(v)
	return len(text)
}

// runsSize adds the text around the time lines to their data.
func runsSize(runs []Run) int {
	size := packedSize(runs)
	for i := range runs {
		run := &runs[i]
		size += plainSize([]any{run.Summary, run.Steps, run.Worst, run.Others, run.Remarks})
	}
	return size
}
