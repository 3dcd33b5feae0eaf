package grid

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
)

// Parse parses a grid file. name is the file's path; the grid is named after the base name,
// without the extension. The file may use the named levels in shared, and may define more.
//
// Every error is a *settings.Error with the file and line. Duplicate cases and unused named levels
// are errors too.
//
// The format is:
//
//	why: what it can show                    # required
//	trials: 5
//	if_installed: true                       # leaves out systems that are not installed
//	keep_server: {trials: 2, systems: [kafka]} # see KeepServer
//	sizes: {idle_timeout: 10s}               # for all cases; same names as latencydemo's flags
//	levels: {preset: {P2: {publishers: 2}}}  # named levels, which set other factors
//	investigation: {suspects: [...]}         # see investigationSpec
//	blocks:                                  # required; each stands for all combinations of its levels
//	  - why: what this block adds
//	    when: {subjects: true}               # only for the systems that have this; see abilities
//	    sizes: {total: auto}                 # overrides the sizes of the grid
//	    base: {batch: 64}                    # factors with one level
//	    factors: {preset: [P2], payload: [256, 4096], broker.subscriber_queue_capacity: [8, 512]}
//	    answers: {flat: the limit is ...}    # if why is a question: what follows from each Trend
func Parse(name string, data []byte, shared ...Levels) (*Grid, error) {
	g, err := Read(name, data, shared...)
	if err != nil {
		return nil, err
	}
	if err := g.Choose(Choice{}); err != nil {
		return nil, err
	}
	return g, nil
}

// Read is Parse for a command that has a Choice. The grid has no cases before Choose, because whether a case can run depends on
// its server and on the flags.
func Read(name string, data []byte, shared ...Levels) (*Grid, error) {
	var sharedLevels Levels
	for _, l := range shared {
		sharedLevels = sharedLevels.merge(l)
	}
	d := document{name}
	top, err := d.parseTopLevel(data, sharedLevels)
	if err != nil {
		return nil, err
	}

	spec := &gridSpec{file: name, levels: sharedLevels.merge(top.levels), investigation: top.investigation}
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

	return &Grid{
		Name: gridName(name), Why: top.why, Trials: top.trials, IfInstalled: top.ifInstalled, KeepServer: top.keepServer, spec: spec,
	}, nil
}

// topLevel holds the top-level entries of a grid file.
type topLevel struct {
	why    string
	trials int
	sizes  workload.Sizes
	levels Levels       // the named levels that this file defines
	blocks []*yaml.Node // not parsed yet, because they depend on sizes and levels

	ifInstalled bool
	keepServer  KeepServer

	investigation *investigationSpec
}

// parseTopLevel parses everything in a grid file except the content of its blocks.
func (d document) parseTopLevel(data []byte, shared Levels) (*topLevel, error) {
	root, err := d.root(data)
	if err != nil {
		return nil, err
	}
	entries, err := d.mapping(root, "grid", []string{"why", "trials", "sizes", "levels", "blocks", "if_installed", "keep_server", "investigation"})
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
			top.sizes, err = d.sizes(e.value, workload.Sizes{})
		case "levels":
			top.levels, err = d.parseNamedLevels(e.value, shared)
		case "if_installed":
			top.ifInstalled, err = d.parseBool(e)
		case "keep_server":
			top.keepServer, err = d.parseKeepServer(e)
		case "investigation":
			top.investigation, err = d.parseInvestigation(e, shared)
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

// parseTrials parses the number of trials per case.
func (d document) parseTrials(e entry) (int, error) {
	const maxTrials = 1000
	s, err := d.scalar(e.value, e.key)
	if err != nil {
		return 0, err
	}
	n, err := quantity.ParseCount(s)
	if err != nil || n < 1 || n > maxTrials {
		return 0, d.errorAt(e.value, "", "trials %q: want 1 to %d", s, maxTrials)
	}
	return int(n), nil
}

func (d document) parseBool(e entry) (bool, error) {
	s, err := d.scalar(e.value, e.key)
	if err != nil {
		return false, err
	}
	value, err := quantity.ParseBool(s)
	if err != nil {
		return false, d.errorAt(e.value, "", "%s %q: want true or false", e.key, s)
	}
	return value, nil
}

func (d document) parseKeepServer(keep entry) (k KeepServer, err error) {
	entries, err := d.mapping(keep.value, keep.key, []string{"trials", "systems"})
	if err != nil {
		return k, err
	}
	for _, e := range entries {
		if e.key == "trials" {
			k.Trials, err = d.parseTrials(e)
		} else {
			k.Systems, err = d.parseSystems(e)
		}
		if err != nil {
			return k, err
		}
	}
	if k.Trials == 0 {
		return k, d.errorAt(keep.value, "write keep_server: {trials: 2}", "keep_server: want the key trials")
	}
	return k, nil
}

func (d document) parseSystems(e entry) ([]workload.System, error) {
	nodes, err := d.list(e.value, e.key)
	if err != nil {
		return nil, err
	}
	systems := make([]workload.System, len(nodes))
	for i, n := range nodes {
		name, err := d.scalar(n, e.key)
		if err != nil {
			return nil, err
		}
		if err := systems[i].Set(name); err != nil {
			return nil, d.errorAt(n, "", "%s: %v", e.key, err)
		}
	}
	return systems, nil
}

// gridName returns the base name of a path without its extension: "quick" for "presets/quick.yml".
func gridName(filePath string) string {
	base := path.Base(strings.ReplaceAll(filePath, `\`, "/")) // the path may come from Windows
	return strings.TrimSuffix(base, path.Ext(base))
}

// sizes parses the `sizes:` mapping of a grid file. It returns z with the listed keys overridden.
func (d document) sizes(n *yaml.Node, z workload.Sizes) (workload.Sizes, error) {
	entries, err := d.mapping(n, "sizes", workload.SizeKeys)
	if err != nil {
		return z, err
	}
	for _, e := range entries {
		text, err := d.scalar(e.value, e.key)
		if err != nil {
			return z, err
		}
		if err := z.Set(e.key, text); err != nil {
			return z, d.errorAt(e.value, "", "%s %q: %v", e.key, text, err)
		}
	}
	return z, nil
}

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
	when    condition      // nil if the block is for every system
	sizes   workload.Sizes // run length and timeouts
	factors []factorSpec   // those of `base`, then those of `factors`

	// A block can ask a question about one of its factors.
	answers     map[Trend]string   // the conclusion to draw from each trend in the results
	evidence    map[Trend]Evidence // what some of these conclusions need besides
	askedFactor string             // the factor that the answers are about
}

// factorSpec is one factor of a block, with its levels.
type factorSpec struct {
	name      string
	levels    []string          // as spelled in the file
	spellings map[string]string // canonical spelling -> spelling in the file
	where     string            // position for errors: "file:line", or the --set flag
	bySet     bool              // the levels are those of a --set flag
}

// The two keys of a block that list factors.
const (
	baseKey    = "base"
	factorsKey = "factors"
)

// parseBlock parses one block. The block inherits gridSizes and can override them. Its factors and
// levels must be among those that valid accepts.
func (d document) parseBlock(n *yaml.Node, gridSizes workload.Sizes, valid Levels) (blockSpec, error) {
	entries, err := d.mapping(n, "block", []string{"why", "when", "sizes", baseKey, factorsKey, "answers"})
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
		case "when":
			b.when, err = d.parseCondition(e)
		case "sizes":
			b.sizes, err = d.sizes(e.value, gridSizes)
		case "answers":
			b.answers, b.evidence, err = d.answers(e)
		}
		if err != nil {
			return blockSpec{}, err
		}
	}
	return b, d.findAskedFactor(&b, n)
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
	var items []string
	for _, n := range levelNodes {
		item, err := d.scalar(n, f.name)
		if err != nil {
			return factorSpec{}, err
		}
		items = append(items, item)
	}
	for i, level := range workload.JoinSteps(f.name, items) {
		n := levelNodes[i] // that of an earlier level, if steps were joined
		level = d.locate(f.name, level, valid)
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
