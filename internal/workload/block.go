package workload

import (
	"fmt"
	"slices"

	"gopkg.in/yaml.v3"
)

// block parses one block of a grid file. A block lists factors (benchmark parameters) with their levels (values), and
// stands for one benchmark case per combination. This block has four cases:
//
//	why: what a larger batch changes
//	base: {fanout: 10}                              # factors with one level
//	factors: {payload: [256, 4096], batch: [1, 64]} # factors with several levels
//
// gridSizes holds the grid's run length and timeouts, which the block can override. levels validates the factors and
// levels.
func (d document) block(n *yaml.Node, gridSizes Sizes, levels Levels) (blockSpec, error) {
	b := blockSpec{line: n.Line, sizes: gridSizes}
	entries, err := d.mapping(n, "block", []string{"why", "sizes", "base", "factors", "answers"})
	if err != nil {
		return b, err
	}
	// Parse base before factors, whatever their order in the file, because the generated case names follow this order.
	for _, key := range []string{"base", "factors"} {
		i := slices.IndexFunc(entries, func(e entry) bool { return e.key == key })
		if i < 0 {
			continue
		}
		if b.factors, err = d.factors(entries[i], b.factors, levels); err != nil {
			return b, err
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
			return b, err
		}
	}
	return b, nil
}

// factors parses source, the block's `base` or `factors` entry, and appends its factors to specs.
func (d document) factors(source entry, specs []factorSpec, levels Levels) ([]factorSpec, error) {
	entries, err := d.mapping(source.value, source.key, nil)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if err := levels.checkName(e.key); err != nil {
			return nil, d.errorAt(e.keyNode, "use a flag of latencydemo with underscores, a named set of levels, "+
				"or broker.KEY, client.KEY or transport.KEY", "%s: %v", source.key, err)
		}
		if slices.ContainsFunc(specs, func(f factorSpec) bool { return f.name == e.key }) {
			return nil, d.errorAt(e.keyNode, "leave it out of one of them", "%s is in base and in factors", e.key)
		}
		values := []*yaml.Node{e.value}
		if source.key == "factors" {
			if values, err = d.list(e.value, e.key); err != nil {
				return nil, err
			}
		}
		f, err := d.factor(e, values, levels)
		if err != nil {
			return nil, err
		}
		specs = append(specs, f)
	}
	return specs, nil
}

// factor parses and validates the levels of the factor named by e.
func (d document) factor(e entry, values []*yaml.Node, levels Levels) (factorSpec, error) {
	f := factorSpec{name: e.key, where: d.position(e.keyNode)}
	for _, v := range values {
		text, err := d.scalar(v, f.name)
		if err != nil {
			return f, err
		}
		if err := levels.check(f.name, text); err != nil {
			return f, d.errorAt(v, "", "%v", err)
		}
		if err := f.add(text, levels); err != nil {
			return f, d.errorAt(v, "leave one of them out", "%v", err)
		}
	}
	return f, nil
}

// add appends a validated level. It returns an error if the factor already has that level, even in a different spelling,
// such as 1e3 for 1000.
func (f *factorSpec) add(text string, levels Levels) error {
	canonical := levels.canonical(f.name, text)
	if earlier, duplicate := f.spellings[canonical]; duplicate {
		return fmt.Errorf("%s: %s and %s are the same level", f.name, earlier, text)
	}
	if f.spellings == nil {
		f.spellings = map[string]string{}
	}
	f.spellings[canonical] = text
	f.levels = append(f.levels, text)
	return nil
}
