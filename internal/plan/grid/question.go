package grid

import (
	"slices"

	"gopkg.in/yaml.v3"

	"felix/internal/small/quantity"
)

// Question asks how a benchmark result changes with one parameter, and states in advance what to
// conclude from each possible trend. Each block of a grid file can ask one question:
//
//	why: does the throughput depend on the payload size?
//	factors: {payload: [256, 1024, 4096]}
//	answers: {flat: the limit is per byte, rises: each message has a fixed cost}
type Question struct {
	Text    string           `json:"asks"`
	Factor  string           `json:"factor"`  // the parameter that varies
	Levels  []string         `json:"levels"`  // its values
	Keys    []string         `json:"keys"`    // Keys[i] identifies the benchmark that measures Levels[i]
	Answers map[Trend]string `json:"answers"` // the conclusion to draw from each trend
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

// Amounts returns the values of levels that are all whole numbers or sizes, such as 64 or 4KiB, and otherwise nil.
func Amounts(levels []string) (values []float64) {
	for _, level := range levels {
		v, err := quantity.ParseSize(level)
		if err != nil {
			return nil
		}
		values = append(values, float64(v))
	}
	return values
}

// findAskedFactor sets b.askedFactor if the block, which begins at n, has answers. It must then vary exactly one factor.
func (d document) findAskedFactor(b *blockSpec, n *yaml.Node) error {
	if len(b.answers) == 0 {
		return nil
	}
	varied := b.variedFactors()
	if len(varied) != 1 || b.why == "" {
		return d.errorAt(n, "a block with answers needs why, the question, and exactly one factor with several levels",
			"answers: the block varies %d factors", len(varied))
	}
	b.askedFactor = varied[0]
	return nil
}

// questions returns one Question for each block that has answers, unless a Choice has changed what the block varies.
func (g *Grid) questions() (questions []Question) {
	for i := range g.spec.blocks {
		if block := &g.spec.blocks[i]; !slices.Equal(block.variedFactors(), []string{block.askedFactor}) {
			continue
		}
		if q := g.questionOf(i); len(q.Levels) > 1 { // a trend needs two levels, and --only may have left fewer
			questions = append(questions, q)
		}
	}
	return questions
}

// variedFactors returns the names of the block's factors that have several levels.
func (b *blockSpec) variedFactors() []string {
	var names []string
	for _, f := range b.factors {
		if len(f.levels) > 1 {
			names = append(names, f.name)
		}
	}
	return names
}

// questionOf returns a block's question, with the levels that remain in the grid, in their order.
func (g *Grid) questionOf(blockIndex int) Question {
	block := &g.spec.blocks[blockIndex]
	q := Question{Text: block.why, Factor: block.askedFactor, Answers: block.answers}
	for i := range g.expanded {
		c := &g.expanded[i]
		if c.block == blockIndex {
			q.Levels = append(q.Levels, c.stated[q.Factor])
			q.Keys = append(q.Keys, c.Key())
		}
	}
	return q
}

// answerableTrends are the valid keys of a block's `answers`.
var answerableTrends = []string{string(Flat), string(Rises), string(Falls), string(Peaks), string(Dips)}

// answers parses a block's `answers`, which map trends to conclusions.
func (d document) answers(e entry) (map[Trend]string, error) {
	entries, err := d.mapping(e.value, "answers", answerableTrends)
	if err != nil {
		return nil, err
	}
	conclusions := map[Trend]string{}
	for _, answer := range entries {
		text, err := d.prose(answer)
		if err != nil {
			return nil, err
		}
		conclusions[Trend(answer.key)] = text
	}
	return conclusions, nil
}
