package grid

import (
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/felix/settings"
	"felix/internal/small/yamlfile"
)

// document provides strict accessors for the nodes of a YAML file, so that every mistake in the
// file is reported with its position:
//
//	quick.yml:7: blocks: want a list, [one, two]
//
// The accessors take a label, here "blocks", that names the node in errors. All errors are of type
// *settings.Error.
type document struct {
	name string // of the file
}

// nullTag is the YAML tag of a missing value, "~" or "null".
const nullTag = "!!null"

// position returns "file:line" for a node.
func (d document) position(n *yaml.Node) string { return fmt.Sprintf("%s:%d", d.name, n.Line) }

// errorAt returns an error at the position of n. The optional hint tells the user how to fix the problem.
func (d document) errorAt(n *yaml.Node, hint, format string, args ...any) error {
	return errorIn(d.position(n), hint, format, args...)
}

// errorIn returns an error at where, a position in a file or a flag.
func errorIn(where, hint, format string, args ...any) error {
	return &settings.Error{Where: where, What: fmt.Sprintf(format, args...), Hint: hint}
}

// root returns the content of the only YAML document in data.
func (d document) root(data []byte) (*yaml.Node, error) {
	const hint = "see the example grids in presets/"
	root, err := yamlfile.Root(data, d.name, hint)
	if err != nil {
		return nil, err
	}
	if root == nil {
		return nil, &settings.Error{Where: d.name, What: "the file is empty", Hint: hint}
	}
	return root, nil
}

// entry is one key of a mapping with its value.
type entry struct {
	key     string
	keyNode *yaml.Node // for the line number in errors
	value   *yaml.Node
}

// mapping returns the entries of a mapping in file order, and rejects duplicate keys. known lists
// the valid keys; nil allows any key.
func (d document) mapping(n *yaml.Node, label string, known []string) ([]entry, error) {
	if n.Kind != yaml.MappingNode {
		return nil, d.errorAt(n, "", "%s: want a mapping, key: value", label)
	}
	var entries []entry
	lineOfKey := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 { // keys and values alternate
		keyNode := n.Content[i]
		if err := d.checkKey(keyNode, label, known); err != nil {
			return nil, err
		}
		key := keyNode.Value
		if firstLine, duplicate := lineOfKey[key]; duplicate {
			const hint = "leave one of them out"
			return nil, d.errorAt(keyNode, hint, "%s: %s is given twice, first on line %d", label, key, firstLine)
		}
		lineOfKey[key] = keyNode.Line
		entries = append(entries, entry{key: key, keyNode: keyNode, value: n.Content[i+1]})
	}
	return entries, nil
}

// checkKey returns an error unless n is a valid key for a mapping with the known keys.
func (d document) checkKey(n *yaml.Node, label string, known []string) error {
	if n.Kind != yaml.ScalarNode || n.Tag == nullTag || n.Value == "" {
		return d.errorAt(n, "", "%s: want a word as key", label)
	}
	if known == nil || slices.Contains(known, n.Value) {
		return nil
	}
	message := fmt.Sprintf("%s: unknown key %q", label, n.Value)
	hint := "its keys are " + strings.Join(known, ", ")
	return d.errorAt(n, hint, "%s", withSuggestion(message, n.Value, known))
}

// list returns the items of a sequence, which must not be empty.
func (d document) list(n *yaml.Node, label string) ([]*yaml.Node, error) {
	if n.Kind != yaml.SequenceNode || len(n.Content) == 0 {
		return nil, d.errorAt(n, "", "%s: want a list, [one, two]", label)
	}
	return n.Content, nil
}

// scalar returns the text of a single value as written in the file. It ignores the type that YAML
// would choose, so 010 is not read as 8, nor yes as true.
func (d document) scalar(n *yaml.Node, label string) (string, error) {
	if n.Kind != yaml.ScalarNode || n.Tag == nullTag {
		return "", d.errorAt(n, "", "%s: want one value", label)
	}
	return n.Value, nil
}

// prose returns the entry's text with all white space collapsed to single spaces. Empty text is an error.
func (d document) prose(e entry) (string, error) {
	s, err := d.scalar(e.value, e.key)
	if err != nil {
		return "", err
	}
	s = strings.Join(strings.Fields(s), " ")
	if s == "" {
		return "", d.errorAt(e.value, "", "%s: want a sentence", e.key)
	}
	return s, nil
}
