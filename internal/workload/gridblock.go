package workload

import (
	"fmt"
	"slices"

	"gopkg.in/yaml.v3"
)

// blockSpec is one block of a grid file. A block lists benchmark parameters, called factors, and
// their values, called levels. It stands for one benchmark case per combination, so this block has
// four cases:
//
//	why: what a larger batch changes
//	base: {fanout: 10}                              # factors with one level
//	factors: {payload: [256, 4096], batch: [1, 64]} # factors with several levels
type blockSpec struct {
	line    int // line number in the file
	why     string
	sizes   Sizes        // run length and timeouts
	factors []factorSpec // those of `base`, then those of `factors`

	// A block can ask a question about one of its factors.
	answers     map[Trend]string // the conclusion to draw from each trend in the results
	askedFactor string           // the factor that the answers are about
}

// factorSpec is one factor of a block, with its levels.
type factorSpec struct {
	name      string
	levels    []string          // as spelled in the file
	spellings map[string]string // canonical spelling -> spelling in the file
	where     string            // position for errors: "file:line", or the --set flag
}

// The two keys of a block that list factors.
const (
	baseKey    = "base"
	factorsKey = "factors"
)

// parseBlock parses one block. The block inherits gridSizes and can override them. Its factors and
// levels must be among those that valid accepts.
func (d document) parseBlock(n *yaml.Node, gridSizes Sizes, valid Levels) (blockSpec, error) {
	entries, err := d.mapping(n, "block", []string{"why", "sizes", baseKey, factorsKey, "answers"})
	if err != nil {
		return blockSpec{}, err
	}
	b := blockSpec{line: n.Line, sizes: gridSizes}

	// base comes first, whatever the order in the file, because case names follow this order.
	for _, key := range []string{baseKey, factorsKey} {
		i := slices.IndexFunc(entries, func(e entry) bool { return e.key == key })
		if i < 0 {
			continue
		}
		if err := d.addFactors(&b, entries[i], valid); err != nil {
			return blockSpec{}, err
		}
	}
	for _, e := range entries {
		switch e.key {
		case "why":
			b.why, err = d.prose(e)
		case "sizes":
			b.sizes, err = d.sizes(e.value, gridSizes)
		case "answers":
			b.answers, err = d.answers(e)
		}
		if err != nil {
			return blockSpec{}, err
		}
	}
	return b, nil
}

// addFactors parses source, the block's `base` or `factors` entry, and adds its factors to b.
func (d document) addFactors(b *blockSpec, source entry, valid Levels) error {
	entries, err := d.mapping(source.value, source.key, nil)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := valid.checkName(e.key); err != nil {
			const hint = "use a flag of latencydemo with underscores, a named set of levels, " +
				"or broker.KEY, client.KEY or transport.KEY"
			return d.errorAt(e.keyNode, hint, "%s: %v", source.key, err)
		}
		if b.hasFactor(e.key) {
			return d.errorAt(e.keyNode, "leave it out of one of them", "%s is in base and in factors", e.key)
		}
		levelNodes := []*yaml.Node{e.value} // in base, the value is the only level
		if source.key == factorsKey {
			if levelNodes, err = d.list(e.value, e.key); err != nil {
				return err
			}
		}
		f, err := d.parseFactor(e, levelNodes, valid)
		if err != nil {
			return err
		}
		b.factors = append(b.factors, f)
	}
	return nil
}

func (b *blockSpec) hasFactor(name string) bool {
	return slices.ContainsFunc(b.factors, func(f factorSpec) bool { return f.name == name })
}

// parseFactor parses and validates the levels of the factor named by e.
func (d document) parseFactor(e entry, levelNodes []*yaml.Node, valid Levels) (factorSpec, error) {
	f := factorSpec{name: e.key, where: d.position(e.keyNode)}
	for _, n := range levelNodes {
		level, err := d.scalar(n, f.name)
		if err != nil {
			return factorSpec{}, err
		}
		if err := valid.check(f.name, level); err != nil {
			return factorSpec{}, d.errorAt(n, "", "%v", err)
		}
		if err := f.add(level, valid); err != nil {
			return factorSpec{}, d.errorAt(n, "leave one of them out", "%v", err)
		}
	}
	return f, nil
}

// add appends a validated level. It returns an error if the factor already has that level, even in
// a different spelling, such as 1e3 for 1000.
func (f *factorSpec) add(level string, valid Levels) error {
	canonical := valid.canonical(f.name, level)
	if earlier, duplicate := f.spellings[canonical]; duplicate {
		return fmt.Errorf("%s: %s and %s are the same level", f.name, earlier, level)
	}
	if f.spellings == nil {
		f.spellings = map[string]string{}
	}
	f.spellings[canonical] = level
	f.levels = append(f.levels, level)
	return nil
}
