package gate

import (
	"slices"
	"time"

	"gopkg.in/yaml.v3"

	"felix/internal/judge/verdict"
	"felix/presets"
)

// DefaultFile returns the default gate, which is that of a file that changes nothing.
func DefaultFile(now time.Time) (*File, error) {
	return ParseFile(presets.GateFileName, []byte("{}"), now)
}

// inheritedBy returns what a file begins with: the default gate, or nothing if it names grids.
func inheritedBy(root *yaml.Node) (d draft, err error) {
	if namesGrids(root) {
		return d, nil
	}
	if err := yaml.Unmarshal(presets.Gate(), &d.file); err != nil {
		return d, err
	}
	common := verdict.Margin{Fail: verdict.DefaultFailMargin, Pass: verdict.DefaultPassMargin}
	d.FailMargin, d.PassMargin = nil, nil // they are those of common, and give way to the one that a file names
	d.inheritedMargins, err = parseMargins(&d.Margins, common, nil)
	d.Margins = yaml.Node{} // or they would count as the user's
	return d, err
}

// omittedBy returns the parts of the default gate that a file neither inherits nor mentions.
func omittedBy(root *yaml.Node) (parts []string) {
	if !namesGrids(root) {
		return nil
	}
	for _, part := range []struct{ key, name string }{
		{"memory", "check of memory"},
		{"cost_grids", "crowded case"},
		{"scouts", "scouts"},
		{"margins", "wider margins"},
		{"guards", "guards"},
		{"watch", "watched figures"},
	} {
		if !hasKey(root, part.key) {
			parts = append(parts, part.name)
		}
	}
	return parts
}

func namesGrids(root *yaml.Node) bool { return hasKey(root, "grids") || hasKey(root, "cost_grids") }

func hasKey(mapping *yaml.Node, key string) bool {
	for entry := range slices.Chunk(mapping.Content, 2) {
		if entry[0].Value == key {
			return true
		}
	}
	return false
}
