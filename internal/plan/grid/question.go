package grid

import (
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// Question asks how a benchmark result changes with one parameter, and states in advance what to
// conclude from each possible trend. Each block of a grid file can ask one question:
//
//	why: does the throughput depend on the payload size?
//	factors: {payload: [256, 1024, 4096]}
//	answers: {flat: the limit is per byte, rises: {if: cpu, then: each message has a fixed cost}}
type Question struct {
	Text    string           `json:"asks"`
	Factor  string           `json:"factor"`  // the parameter that varies
	Levels  []string         `json:"levels"`  // its values
	Keys    []string         `json:"keys"`    // Keys[i] identifies the benchmark that measures Levels[i]
	Answers map[Trend]string `json:"answers"` // the conclusion to draw from each trend
	// Evidence has what the records must show besides, for the conclusions that name a cause.
	Evidence map[Trend]Evidence `json:"evidence,omitempty"`
}

// Evidence names a measurement that must account for the difference between the rates of two levels.
type Evidence string

const (
	EvidenceCPU     Evidence = "cpu"     // the slower level takes more CPU time for a byte
	EvidenceKernel  Evidence = "kernel"  // it takes more of that in the kernel
	EvidenceIdle    Evidence = "idle"    // it leaves CPUs idle that the faster level uses
	EvidenceCwnd    Evidence = "cwnd"    // it has a smaller congestion window
	EvidenceBuffers Evidence = "buffers" // a larger share of the faster run has waited in buffers
)

var evidences = []Evidence{EvidenceCPU, EvidenceKernel, EvidenceIdle, EvidenceCwnd, EvidenceBuffers}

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

// sweeps returns a Question without answers for each factor to which --set has given several levels, and for each combination of
// the other factors. A grid whose only block varies one factor needs no --set.
func (g *Grid) sweeps() (sweeps []Question) {
	for i := range g.spec.blocks {
		block := &g.spec.blocks[i]
		varied := block.variedFactors()
		isOnlyFactor := len(g.spec.blocks) == 1 && len(varied) == 1
		for _, f := range block.factors {
			if len(f.levels) > 1 && (f.bySet || isOnlyFactor) {
				sweeps = append(sweeps, g.sweepsOf(i, f.name, varied)...)
			}
		}
	}
	return slices.DeleteFunc(sweeps, func(q Question) bool { return len(q.Levels) < 2 })
}

// sweepsOf groups the cases of a block that differ only in the factor.
func (g *Grid) sweepsOf(blockIndex int, factor string, varied []string) (sweeps []Question) {
	named := varied // the factors that tell a sweep from the others
	if len(g.spec.blocks) > 1 {
		named = phrase.Each(g.spec.blocks[blockIndex].factors, func(f factorSpec) string { return f.name })
	}
	named = slices.DeleteFunc(slices.Clone(named), func(name string) bool { return name == factor })
	var firsts []*expandedCase // of each sweep
	for i := range g.expanded {
		c := &g.expanded[i]
		if c.block != blockIndex {
			continue
		}
		k := slices.IndexFunc(firsts, func(first *expandedCase) bool {
			return !slices.ContainsFunc(named, func(name string) bool { return first.stated[name] != c.stated[name] })
		})
		if k < 0 {
			others := strings.Join(phrase.Each(named, func(name string) string { return name + "=" + c.stated[name] }), " ")
			text := "Does the result depend on " + factor + phrase.Either(others == "", "?", ", at "+others+"?")
			k, firsts, sweeps = len(sweeps), append(firsts, c), append(sweeps, Question{Text: text, Factor: factor})
		}
		sweeps[k].Levels, sweeps[k].Keys = append(sweeps[k].Levels, c.stated[factor]), append(sweeps[k].Keys, c.Key())
	}
	return sweeps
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
	q := Question{Text: block.why, Factor: block.askedFactor, Answers: block.answers, Evidence: block.evidence}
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

// answers parses a block's `answers`, which map trends to conclusions, each with or without its evidence.
func (d document) answers(e entry) (map[Trend]string, map[Trend]Evidence, error) {
	entries, err := d.mapping(e.value, "answers", answerableTrends)
	if err != nil {
		return nil, nil, err
	}
	conclusions, evidence := map[Trend]string{}, map[Trend]Evidence{}
	for _, answer := range entries {
		trend := Trend(answer.key)
		if answer.value.Kind == yaml.MappingNode {
			conclusions[trend], evidence[trend], err = d.cause(answer)
		} else {
			conclusions[trend], err = d.prose(answer)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return conclusions, evidence, nil
}

// cause parses an answer of the form {if: EVIDENCE, then: CONCLUSION}.
func (d document) cause(answer entry) (conclusion string, evidence Evidence, err error) {
	entries, err := d.mapping(answer.value, answer.key, []string{"if", "then"})
	if err != nil {
		return "", "", err
	}
	texts := map[string]string{}
	for _, e := range entries {
		if texts[e.key], err = d.prose(e); err != nil {
			return "", "", err
		}
	}
	conclusion, evidence = texts["then"], Evidence(texts["if"])
	switch {
	case Trend(answer.key) == Flat:
		return "", "", d.errorAt(answer.value, "give only the conclusion", "flat: there is no difference that evidence could explain")
	case conclusion == "" || !slices.Contains(evidences, evidence):
		names := phrase.Each(evidences, func(e Evidence) string { return string(e) })
		return "", "", d.errorAt(answer.value, "the evidence is one of "+strings.Join(names, ", "), "%s: want {if: EVIDENCE, then: CONCLUSION}", answer.key)
	}
	return conclusion, evidence, nil
}
