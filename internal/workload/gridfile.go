package workload

import (
	"path"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

// ParseGrid parses a grid file. name is the file's path; the grid is named after the base name,
// without the extension. The file may use the named levels in shared, and may define more.
//
// Every error is a *settings.Error with the file and line. Duplicate cells and unused named levels
// are errors too.
//
// The format is:
//
//	why: what it can show                    # required
//	trials: 5
//	sizes: {idle_timeout: 10s}               # for all cells; same names as latencydemo's flags
//	levels: {preset: {P2: {publishers: 2}}}  # named levels, which set other factors
//	blocks:                                  # required; each stands for all combinations of its levels
//	  - why: what this block adds
//	    sizes: {total: auto}                 # overrides the sizes of the grid
//	    base: {batch: 64}                    # factors with one level
//	    factors: {preset: [P2], payload: [256, 4096], broker.subscriber_queue_capacity: [8, 512]}
//	    answers: {flat: the limit is ...}    # if why is a question: what follows from each Trend
func ParseGrid(name string, data []byte, shared ...Levels) (*Grid, error) {
	var sharedLevels Levels
	for _, l := range shared {
		sharedLevels = sharedLevels.merge(l)
	}
	d := document{name}
	top, err := d.parseTopLevel(data, sharedLevels)
	if err != nil {
		return nil, err
	}

	spec := &gridSpec{file: name, levels: sharedLevels.merge(top.levels)}
	for _, n := range top.blocks {
		b, err := d.parseBlock(n, top.sizes, spec.levels)
		if err != nil {
			return nil, err
		}
		spec.blocks = append(spec.blocks, b)
	}
	if err := spec.checkUnusedLevels(top.levels); err != nil {
		return nil, err
	}

	g := &Grid{Name: gridName(name), Why: top.why, Trials: top.trials, spec: spec}
	const afterSelect = false
	if err := g.build(afterSelect); err != nil {
		return nil, err
	}
	return g, nil
}

// topLevel holds the top-level entries of a grid file.
type topLevel struct {
	why    string
	trials int
	sizes  Sizes
	levels Levels       // the named levels that this file defines
	blocks []*yaml.Node // not parsed yet, because they depend on sizes and levels
}

// parseTopLevel parses everything in a grid file except the content of its blocks.
func (d document) parseTopLevel(data []byte, shared Levels) (*topLevel, error) {
	root, err := d.root(data)
	if err != nil {
		return nil, err
	}
	entries, err := d.mapping(root, "grid", []string{"why", "trials", "sizes", "levels", "blocks"})
	if err != nil {
		return nil, err
	}
	top := &topLevel{trials: DefaultTrials}
	var blocks *yaml.Node
	for _, e := range entries {
		switch e.key {
		case "why":
			top.why, err = d.prose(e)
		case "trials":
			top.trials, err = d.parseTrials(e)
		case "sizes":
			top.sizes, err = d.sizes(e.value, Sizes{})
		case "levels":
			top.levels, err = d.parseNamedLevels(e.value, shared)
		case "blocks":
			blocks = e.value
		}
		if err != nil {
			return nil, err
		}
	}
	if blocks == nil || top.why == "" {
		const hint = "add why, the question that the grid answers, and blocks, a list of factors"
		return nil, d.errorAt(root, hint, "grid: want the keys why and blocks")
	}
	if top.blocks, err = d.list(blocks, "blocks"); err != nil {
		return nil, err
	}
	return top, nil
}

// parseTrials parses the number of trials per cell.
func (d document) parseTrials(e entry) (int, error) {
	const maxTrials = 1000
	s, err := d.scalar(e.value, e.key)
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(s)
	isCanonical := strconv.Itoa(n) == s // not +5 or 05
	if err != nil || !isCanonical || n < 1 || n > maxTrials {
		return 0, d.errorAt(e.value, "", "trials %q: want 1 to %d", s, maxTrials)
	}
	return n, nil
}

// gridName returns the base name of a path without its extension: "quick" for "presets/quick.yml".
func gridName(filePath string) string {
	base := path.Base(strings.ReplaceAll(filePath, `\`, "/")) // the path may come from Windows
	return strings.TrimSuffix(base, path.Ext(base))
}
