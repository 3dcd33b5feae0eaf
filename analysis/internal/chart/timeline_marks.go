package chart

import (
	"cmp"
	"fmt"
	"image/color"
	"regexp"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/explained"
	"felix/internal/show/explained/episodetext"
	"felix/internal/small/phrase"
)

// Mark is an episode on the time axis, in seconds.
type Mark struct {
	From  float64 `json:"from"`
	To    float64 `json:"to"`
	Color string  `json:"color"`           // of its cause, for a web page
	Label string  `json:"label,omitempty"` // only for the worst episodes, and once for those that recur

	cause runrecord.EpisodeCause
}

// CauseKey explains the colour of a cause.
type CauseKey struct {
	Text  string `json:"text"` // the cause, with the number of its episodes
	Color string `json:"color"`

	cause runrecord.EpisodeCause
}

var causeColors = map[runrecord.EpisodeCause]color.NRGBA{
	runrecord.EpisodeServerStopped: barVermillion,
	runrecord.EpisodeServerBusy:    orange,
	runrecord.EpisodeBench:         purple,
	runrecord.EpisodeMachine:       sky,
	runrecord.EpisodeNetwork:       barGreen,
}

func colorOf(cause runrecord.EpisodeCause) color.NRGBA { return cmp.Or(causeColors[cause], light) }

func webColorOf(cause runrecord.EpisodeCause) string {
	c := colorOf(cause)
	return fmt.Sprintf("#%02x%02x%02x", c.R, c.G, c.B)
}

// labelledGroups returns the episodes that get a label, if there is room, and all others.
func (f *Timeline) labelledGroups() (labelled, others []explain.EpisodeGroup) {
	const most = 6
	groups := explain.GroupEpisodes(f.Episodes)
	return groups[:min(len(groups), most)], groups[min(len(groups), most):]
}

// Marks returns the marks of the episodes. Those with a label come first, beginning with the worst. Of others that would lie
// on top of each other, only the worst gets one.
func (f *Timeline) Marks() (marks []Mark) {
	markOf := func(e *runrecord.Episode, label string) Mark {
		from, to := float64(e.AtNs)/nsPerSecond, float64(e.AtNs+e.DurationNs)/nsPerSecond
		return Mark{From: from, To: to, Color: webColorOf(e.Cause), Label: label, cause: e.Cause}
	}
	labelled, others := f.labelledGroups()
	for _, group := range labelled {
		marks = append(marks, markOf(group[0], inSymbols(explained.GroupLabel(group))))
		others = append(others, group[1:])
	}
	const places = store.MaxPoints / 2
	type place struct {
		at    int64
		cause runrecord.EpisodeCause
	}
	placeNs, taken := int64(f.EndSeconds()*nsPerSecond)/places+1, map[place]bool{}
	for _, e := range slices.Concat(others...) {
		if p := (place{e.AtNs / placeNs, e.Cause}); !taken[p] {
			taken[p], marks = true, append(marks, markOf(e, ""))
		}
	}
	return marks
}

// Causes returns the key to the colours of the marks.
func (f *Timeline) Causes() (keys []CauseKey) {
	counts := map[runrecord.EpisodeCause]int{}
	for i := range f.Episodes {
		counts[f.Episodes[i].Cause]++
	}
	if len(f.ByCause) > 0 {
		counts = f.ByCause
	}
	for _, cause := range phrase.MostFrequentFirst(counts) {
		keys = append(keys, CauseKey{fmt.Sprintf("%s (%s)", cause, phrase.Count(counts[cause], "episode")), webColorOf(cause), cause})
	}
	return keys
}

func (f *Timeline) episodeLegend() (legend []legendItem) {
	for _, key := range f.Causes() {
		legend = append(legend, legendItem{text: key.Text, style: draw.LineStyle{Color: colorOf(key.cause)}, fill: true})
	}
	return legend
}

// episodeNotes returns a footnote with the evidence for each labelled episode.
func (f *Timeline) episodeNotes() (notes []string) {
	labelled, _ := f.labelledGroups()
	slices.SortFunc(labelled, func(a, b explain.EpisodeGroup) int { return cmp.Compare(a[0].AtNs, b[0].AtNs) })
	for _, group := range labelled {
		e := group[0]
		notes = append(notes, inSymbols("At "+episodetext.When(e)+" for "+episodetext.Length(e)+", "+episodetext.Explanation(e)+"."))
	}
	if others := len(f.Episodes) - len(labelled); others > 0 {
		notes = append(notes, "analysis explain and the report tell of "+phrase.Count(others, "more episode")+".")
	}
	return notes
}

var microseconds = regexp.MustCompile(`(\d) us\b`)

// inSymbols spells the unit of microseconds as the axes do.
func inSymbols(text string) string { return microseconds.ReplaceAllString(text, "$1 µs") }

// shadeMarks shades the episodes on a panel's data area. Even the shortest is wide enough to be seen.
func shadeMarks(area draw.Canvas, x scale, marks []Mark) {
	const leastWidth, opacity = 1.5, 50
	for _, m := range marks {
		from, to := area.X(clampToAxis(x.at(m.From))), area.X(clampToAxis(x.at(m.To)))
		fill := colorOf(m.cause)
		if m.Label != "" {
			area.StrokeLine2(draw.LineStyle{Color: fill, Width: 0.8}, from, area.Min.Y, from, area.Max.Y)
		}
		fill.A = opacity
		fillRect(area, fill, from, area.Min.Y, max(to, from+leastWidth), area.Max.Y)
	}
}

const (
	flagRowHeight = vg.Length(12)
	maxFlagRows   = 3
)

// labelRoom returns the height of the labels above the panels.
func (f *Timeline) labelRoom() vg.Length {
	return vg.Length(min(len(explain.GroupEpisodes(f.Episodes)), maxFlagRows)) * flagRowHeight
}

// labelFlag is the place of a label, which begins or ends at a stroke above the start of its episode.
type labelFlag struct {
	row         int // from the bottom
	left, width vg.Length
}

func (a labelFlag) collides(b labelFlag) bool {
	const gap = 4
	return a.row == b.row && a.left < b.left+b.width+gap && b.left < a.left+a.width+gap
}

// labelMarks draws the labels above the height bottom. It leaves out those that find no room.
func labelMarks(area draw.Canvas, bottom vg.Length, x scale, marks []Mark) {
	const padding, baselineRise = 3, 3
	var placed []labelFlag
	for _, m := range marks {
		if m.Label == "" {
			break
		}
		pole, width := area.X(clampToAxis(x.at(m.From))), labelStyle.width(m.Label)+2*padding
		var places []labelFlag
		for row := range min(len(placed)+1, maxFlagRows) {
			places = append(places, labelFlag{row, pole, width}, labelFlag{row, pole - width, width})
		}
		i := slices.IndexFunc(places, func(f labelFlag) bool {
			return f.left >= margin && f.left+width <= area.Max.X+margin && !slices.ContainsFunc(placed, f.collides)
		})
		if i < 0 {
			continue
		}
		placed = append(placed, places[i])
		base := bottom + vg.Length(places[i].row)*flagRowHeight
		area.StrokeLine2(draw.LineStyle{Color: colorOf(m.cause), Width: 1.5}, pole, base+1, pole, base+flagRowHeight-1)
		labelStyle.draw(area, places[i].left+padding, base+baselineRise, left, m.Label)
	}
}
