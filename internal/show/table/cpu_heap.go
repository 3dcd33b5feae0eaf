package table

import (
	"fmt"
	"path"
	"strings"

	"felix/internal/machine/cputime"
	"felix/internal/show/markup"
	"felix/internal/small/phrase"
)

// heapText lists the functions that allocate most in a process.
func heapText(h *cputime.Heap) string {
	const siteWidth = 72
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", strings.Join(heapCaption(h), "\n"))
	for _, row := range heapRows(h, func(function, line string) string {
		if line != "" {
			line = ", " + path.Base(line)
		}
		return phrase.Cut(phrase.Cut(phrase.Function(function), max(siteWidth/2, siteWidth-len(line)))+line, siteWidth)
	}) {
		fmt.Fprintf(&b, "%6s  %7s  %8s   %s\n", row[0], row[1], row[2], row[3])
	}
	return b.String()
}

func heapMarkdown(h *cputime.Heap) string {
	rows := heapRows(h, func(function, line string) string { return strings.TrimSuffix(function+", "+line, ", ") })
	return markup.EscapeSparingly(strings.Join(heapCaption(h), " ")) + "\n\n" + markdownOf(rows, func(column int) bool { return column < 3 })
}

// heapCaption returns two lines.
func heapCaption(h *cputime.Heap) []string {
	total := h.Total()
	return []string{
		markup.Clean(fmt.Sprintf("Allocations of %s since its start, n=%d samples:", h.Label(), total.Samples)),
		fmt.Sprintf("%s in %s objects%s, of which %s are in use at the end", inMB(total.Bytes),
			phrase.Thousands(float64(total.Objects)), phrase.Either(h.Profiles > 1, " a run", ""), inMB(total.InUseBytes)),
	}
}

func inMB(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

// heapRows returns the heading, and a row for each top site.
func heapRows(h *cputime.Heap, place func(function, line string) string) [][]string {
	total := h.Total()
	share := func(part, all int64) string {
		return cputime.Percent(float64(part)/float64(max(1, all)), total.Samples)
	}
	rows := [][]string{{"bytes", "objects", "in use", "site"}}
	for _, s := range h.Top(cputime.ReportedFunctions) {
		rows = append(rows, []string{
			share(s.Bytes, total.Bytes), share(s.Objects, total.Objects), inMB(s.InUseBytes), markup.Clean(place(s.Function, s.Line)),
		})
	}
	if len(rows) == 1 {
		rows = append(rows, []string{"", "", "", cputime.Unranked})
	}
	return rows
}
