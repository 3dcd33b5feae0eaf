package workload

import (
	"fmt"
	"slices"

	"felix/internal/settings"
)

// Question asks how a benchmark result changes with one factor (parameter), for example "does the rate depend on the
// payload size?". It also states the conclusion to draw from each possible trend. Each block of a grid file can ask one
// question.
type Question struct {
	Text    string           `json:"asks"`
	Factor  string           `json:"factor"`
	Levels  []string         `json:"levels"`  // the values of the factor that are measured
	Keys    []string         `json:"keys"`    // Keys[i] is the key of the cell (benchmark case) that measures Levels[i]
	Answers map[Trend]string `json:"answers"` // each answer completes a sentence, such as "so the limit is per byte"
}

// Trend tells how a result changes from the first level of a factor to the last.
type Trend string

const (
	Flat    Trend = "flat"    // the results of all levels are nearly the same
	Rises   Trend = "rises"   // the last level is higher than the first
	Falls   Trend = "falls"   // the last level is lower than the first
	Peaks   Trend = "peaks"   // a level in the middle is higher than both ends
	Dips    Trend = "dips"    // a level in the middle is lower than both ends
	Unclear Trend = "unclear" // too few runs to tell
)

// questions returns one Question for each block that has answers. afterSelect is true if --set or --only has modified the
// grid. Questions that no longer apply are then skipped instead of being reported as errors.
func (g *Grid) questions(afterSelect bool) (all []Question, err error) {
	for i := range g.spec.blocks {
		b := &g.spec.blocks[i]
		if len(b.answers) == 0 {
			continue
		}
		var varied []string // factors with several levels
		for _, f := range b.factors {
			if len(f.levels) > 1 {
				varied = append(varied, f.name)
			}
		}
		if afterSelect && !slices.Equal(varied, []string{b.askedFactor}) {
			continue // --set has changed which factor varies
		}
		if len(varied) != 1 || b.why == "" {
			return nil, &settings.Error{Where: g.spec.where(i), What: fmt.Sprintf("answers: the block varies %d factors", len(varied)),
				Hint: "a block with answers needs why, the question, and exactly one factor with several levels"}
		}
		b.askedFactor = varied[0] // lets a later call detect that --set changed the varied factor
		q := Question{Text: b.why, Factor: b.askedFactor, Answers: b.answers}
		for k := range g.expanded { // cells are in the order of their levels
			if c := &g.expanded[k]; c.block == i {
				q.Levels, q.Keys = append(q.Levels, c.stated[q.Factor]), append(q.Keys, c.Key())
			}
		}
		if len(q.Levels) > 1 { // a trend needs two levels, and --only may have left fewer
			all = append(all, q)
		}
	}
	return all, nil
}

// answerableTrends are the valid keys of a block's `answers`.
var answerableTrends = []string{string(Flat), string(Rises), string(Falls), string(Peaks), string(Dips)}

// answers parses a block's `answers`, which map trends to conclusions.
func (d document) answers(e entry) (map[Trend]string, error) {
	entries, err := d.mapping(e.value, "answers", answerableTrends)
	if err != nil {
		return nil, err
	}
	all := map[Trend]string{}
	for _, e := range entries {
		if all[Trend(e.key)], err = d.prose(e); err != nil {
			return nil, err
		}
	}
	return all, nil
}
