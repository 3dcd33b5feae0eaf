package workload

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

// Grid is a set of benchmark cases that are measured together. A grid file lists factors (parameters, such as the payload
// size) and the levels (values) to measure. Each combination of levels becomes one Cell, which is run several times. See
// ParseGrid for the file format.
type Grid struct {
	Name   string `json:"name"`
	Why    string `json:"why"`    // the question that the grid can answer
	Trials int    `json:"trials"` // number of runs per cell
	Cells  []Cell `json:"cells"`  // in file order
	// Digest identifies what is measured: the SHA-256, in hex, of the keys and sizes of all cells. It does not
	// depend on the order of the cells or the number of trials.
	Digest string `json:"digest"`
	// Questions are the questions asked by the file's blocks, with the conclusion to draw from each possible result.
	Questions []Question `json:"questions,omitempty"`

	spec     *gridSpec      // nil if the grid was not parsed from a file
	expanded []expandedCell // parallel to Cells; adds the levels that each cell was created from
}

// DefaultTrials is the number of trials per cell if the grid file does not specify it.
const DefaultTrials = 5

// Cell is one case of a grid.
type Cell struct {
	Name   string `json:"name"`             // unique in the grid, for example "payload=256 batch=64"
	Case   Case   `json:"case"`             // with all defaults filled in
	Sizes  Sizes  `json:"sizes"`            // run length and timeouts; the block's values override the grid's
	Preset string `json:"preset,omitempty"` // level of the "preset" factor; "" = none
	Why    string `json:"why,omitempty"`    // the purpose of the cell's block
	// Varied names the fields of Sizes that the grid uses as factors, for example "duration". Key includes them.
	Varied []string `json:"varied,omitempty"`
}

// ParseGrid parses a grid file. name is the file's path; the grid is named after the base name, without the extension.
// The file may use the named levels in shared, and may define more.
//
// Every error is a *settings.Error with the file and line. Duplicate cells and unused named levels are errors too.
//
// The format is:
//
//	why: what it can show                      # required
//	trials: 5
//	sizes: {idle_timeout: 10s}                 # for all cells; same names as latencydemo's flags
//	levels: {preset: {P2: {publishers: 2}}}    # named levels, which set other factors
//	blocks:                                    # required; each stands for all combinations of its levels
//	  - why: what this block adds
//	    sizes: {total: auto}                   # overrides the sizes of the grid
//	    base: {batch: 64}                      # factors with one level
//	    factors: {preset: [P2], payload: [256, 4096], broker.subscriber_queue_capacity: [8, 512]}
//	    answers: {flat: the limit is ...}        # if why is a question: what follows from each Trend of the results
func ParseGrid(name string, data []byte, shared ...Levels) (*Grid, error) {
	d := document{name}
	root, err := d.root(data)
	if err != nil {
		return nil, err
	}
	entries, err := d.mapping(root, "grid", []string{"why", "trials", "sizes", "levels", "blocks"})
	if err != nil {
		return nil, err
	}
	file := path.Base(strings.ReplaceAll(name, `\`, "/")) // the path may come from Windows
	g := &Grid{Name: strings.TrimSuffix(file, path.Ext(file)), Trials: DefaultTrials, spec: &gridSpec{file: name}}
	for _, l := range shared {
		g.spec.levels = g.spec.levels.merge(l)
	}
	var sizes Sizes
	var localLevels Levels // named levels defined in this file
	var blocks *yaml.Node
	for _, e := range entries {
		switch e.key {
		case "why":
			g.Why, err = d.prose(e)
		case "trials":
			g.Trials, err = d.trials(e)
		case "sizes":
			sizes, err = d.sizes(e.value, sizes)
		case "levels":
			localLevels, err = d.levels(e.value, g.spec.levels)
		case "blocks":
			blocks = e.value // parsed below, because it needs the sizes and levels
		}
		if err != nil {
			return nil, err
		}
	}
	if blocks == nil || g.Why == "" {
		return nil, d.errorAt(root, "add why, the question that the grid answers, and blocks, a list of factors",
			"grid: want the keys why and blocks")
	}
	g.spec.levels = g.spec.levels.merge(localLevels)
	list, err := d.list(blocks, "blocks")
	if err != nil {
		return nil, err
	}
	for _, n := range list {
		b, err := d.block(n, sizes, g.spec.levels)
		if err != nil {
			return nil, err
		}
		g.spec.blocks = append(g.spec.blocks, b)
	}
	if err := g.spec.checkUnusedLevels(localLevels); err != nil {
		return nil, err
	}
	if err := g.build(false); err != nil {
		return nil, err
	}
	return g, nil
}

// trials parses the number of trials per cell.
func (d document) trials(e entry) (int, error) {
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

// build creates the cells and questions from g.spec.
//
// afterSelect is true if Select has modified the spec (--set or --only). Duplicate cells and questions that no longer apply
// are then dropped. In an unmodified grid file they are errors.
func (g *Grid) build(afterSelect bool) error {
	cells, err := g.spec.expand(afterSelect)
	if err != nil {
		return err
	}
	for _, f := range g.spec.only { // the filters of --only
		if cells, err = g.spec.filtered(cells, f); err != nil {
			return err
		}
	}
	g.expanded = cells
	g.Cells = make([]Cell, len(cells))
	for i := range cells {
		g.Cells[i] = cells[i].Cell
	}
	g.Digest = Digest(g.Cells)
	g.Questions, err = g.questions(afterSelect)
	return err
}

// DisableAwake sets awake=off in every cell, which lets idle processors halt. It reports whether any cell changed.
func (g *Grid) DisableAwake() (changed bool) {
	for i := range g.Cells {
		changed = changed || g.Cells[i].Case.Awake == AwakeOn
		g.Cells[i].Case.Awake = AwakeOff
	}
	for i := range g.expanded {
		g.expanded[i].Case.Awake = AwakeOff
	}
	g.Digest = Digest(g.Cells)
	if g.spec != nil {
		g.Questions, _ = g.questions(true) // refresh the cell keys; build has already reported any error
	}
	return changed
}

// Digest returns the Grid.Digest for these cells.
func Digest(cells []Cell) string {
	lines := make([]string, len(cells))
	for i := range cells {
		lines[i] = fmt.Sprintf("%q %q\n", cells[i].Case.Key(), cells[i].Sizes.Args())
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "")))
	return hex.EncodeToString(sum[:])
}

// Key identifies the cell within its grid. It is the case's key, followed by name=level for each entry of Varied.
func (c *Cell) Key() string {
	key := c.Case.Key()
	for _, factor := range SizeFactors {
		if slices.Contains(c.Varied, factor) {
			key += " " + factor + "=" + c.level(factor)
		}
	}
	return key
}

// set sets one factor of the cell to a level. The error does not contain the factor's name.
func (c *Cell) set(factor, level string) error {
	if f := findFactor(factor); f != nil { // a property of the case, such as payload
		return f.value(&c.Case).Set(level)
	}
	if section, key := settingFactor(factor); section != nil { // such as broker.log_capacity; validated by Levels.check
		return section.SettingsOf(&c.Case).Set(key + "=" + level)
	}
	if !slices.Contains(SizeFactors, factor) {
		return errors.New("no such factor")
	}
	c.Varied = append(c.Varied, factor) // makes the factor part of Key
	return c.Sizes.lookup(factor).Set(level)
}

// level returns the level of a factor, or "" if it is not set.
func (c *Cell) level(factor string) string {
	if f := findFactor(factor); f != nil {
		return f.Level(&c.Case)
	}
	if section, key := settingFactor(factor); section != nil {
		return (*section.SettingsOf(&c.Case))[key]
	}
	if slices.Contains(c.Varied, factor) {
		return c.Sizes.level(factor)
	}
	return ""
}

// Args returns the arguments with which latencydemo, the benchmark command, runs one trial of the cell.
func (c *Cell) Args() []string { return append(c.Case.Args(), c.Sizes.Args()...) }
