package recorder

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/role"
)

const (
	// A server may announce its work before a message waits for it, and a collector logs when it is done.
	linesBefore = 100 * time.Millisecond
	linesAfter  = 250 * time.Millisecond

	maxEpisodeLines = 5
	maxLineWidth    = 200
	maxLinesBytes   = 4 << 10 // of all episodes of a record
)

// addServerLines gives the episodes the lines that the server printed meanwhile. The worst episodes get theirs first.
func (j *job) addServerLines(episodes []runrecord.Episode) {
	// What a server prints while clients come and go belongs to no episode.
	lines := slices.DeleteFunc(slices.Clone(j.ServerLines), func(l role.PrintedLine) bool {
		return l.At < j.MeasureStart || j.DrainEnd != 0 && l.At > j.DrainEnd
	})
	ofKind := map[uint16]int64{}
	for _, l := range lines {
		ofKind[l.Kind] += 1 + l.More
	}
	var worstFirst []*runrecord.Episode
	for i := range episodes {
		worstFirst = append(worstFirst, &episodes[i])
	}
	slices.SortStableFunc(worstFirst, func(a, b *runrecord.Episode) int { return cmp.Compare(b.Weight(), a.Weight()) })

	room := maxLinesBytes
	for _, e := range worstFirst {
		from, to := j.zero+e.AtNs-int64(linesBefore), j.zero+e.AtNs+e.DurationNs+int64(linesAfter)
		during := slices.DeleteFunc(slices.Clone(lines), func(l role.PrintedLine) bool { return l.At < from || l.At > to })
		var leftOut int64
		for _, l := range during {
			leftOut += 1 + l.More
		}
		for _, l := range rarestLines(during, ofKind) {
			if text := phrase.Cut(secret.Hide(l.Text, j.Args...), maxLineWidth); len(text) <= room {
				e.ServerLines = append(e.ServerLines, text)
				room, leftOut = room-len(text), leftOut-1
			}
		}
		if leftOut > 0 {
			e.ServerLines = append(e.ServerLines, "… "+phrase.Count(leftOut, "line")+" left out")
		}
	}
}

// rarestLines returns up to maxEpisodeLines of lines, in their order. It prefers the first of each kind, and then rare kinds.
func rarestLines(lines []role.PrintedLine, ofKind map[uint16]int64) []role.PrintedLine {
	type ranked struct{ position, repeats int }
	ranks, seen := make([]ranked, len(lines)), map[uint16]int{}
	for i, l := range lines {
		ranks[i] = ranked{i, seen[l.Kind]}
		seen[l.Kind]++
	}
	slices.SortStableFunc(ranks, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.repeats, b.repeats), cmp.Compare(ofKind[lines[a.position].Kind], ofKind[lines[b.position].Kind]))
	})
	ranks = ranks[:min(len(ranks), maxEpisodeLines)]
	slices.SortFunc(ranks, func(a, b ranked) int { return a.position - b.position })
	var chosen []role.PrintedLine
	for _, r := range ranks {
		chosen = append(chosen, lines[r.position])
	}
	return chosen
}
