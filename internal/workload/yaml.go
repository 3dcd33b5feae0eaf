package workload

import (
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/settings"
)

// document provides strict accessors for the nodes of a YAML file, so that every mistake in the file is reported with its
// position, as in "quick.yml:7: blocks: want a list, [one, two]". All errors are of type *settings.Error.
type document struct{ name string }

// position returns "file:line" for a node.
func (d document) position(n *yaml.Node) string { return fmt.Sprintf("%s:%d", d.name, n.Line) }

// errorAt returns an error at the position of n. The optional hint tells the user how to fix the problem.
func (d document) errorAt(n *yaml.Node, hint, format string, args ...any) error {
	return &settings.Error{Where: d.position(n), What: fmt.Sprintf(format, args...), Hint: hint}
}

const exampleHint = "see the example grids in presets/"

// root returns the content of the only YAML document in data.
func (d document) root(data []byte) (*yaml.Node, error) {
	root, err := settings.YAMLRoot(data, d.name, exampleHint)
	if err == nil && root == nil {
		err = &settings.Error{Where: d.name, What: "the file is empty", Hint: exampleHint}
	}
	return root, err
}

// entry is one key of a mapping with its value.
type entry struct {
	key     string
	keyNode *yaml.Node // for the line number in errors
	value   *yaml.Node
}

// mapping returns the entries of a mapping in file order, and rejects duplicate keys. label names the mapping in errors.
// known lists the valid keys; nil allows any key.
func (d document) mapping(n *yaml.Node, label string, known []string) ([]entry, error) {
	if n.Kind != yaml.MappingNode {
		return nil, d.errorAt(n, "", "%s: want a mapping, key: value", label)
	}
	var entries []entry
	for i := 0; i+1 < len(n.Content); i += 2 { // keys and values alternate
		k := n.Content[i]
		if k.Kind != yaml.ScalarNode || k.Tag == "!!null" || k.Value == "" {
			return nil, d.errorAt(k, "", "%s: want a word as key", label)
		}
		if known != nil && !slices.Contains(known, k.Value) {
			text := withSuggestion(fmt.Sprintf("%s: unknown key %q", label, k.Value), k.Value, known)
			return nil, d.errorAt(k, "its keys are "+strings.Join(known, ", "), "%s", text)
		}
		if j := slices.IndexFunc(entries, func(e entry) bool { return e.key == k.Value }); j >= 0 {
			return nil, d.errorAt(k, "leave one of them out", "%s: %s is given twice, first on line %d",
				label, k.Value, entries[j].keyNode.Line)
		}
		entries = append(entries, entry{k.Value, k, n.Content[i+1]})
	}
	return entries, nil
}

// list returns the items of a sequence, which must not be empty.
func (d document) list(n *yaml.Node, label string) ([]*yaml.Node, error) {
	if n.Kind != yaml.SequenceNode || len(n.Content) == 0 {
		return nil, d.errorAt(n, "", "%s: want a list, [one, two]", label)
	}
	return n.Content, nil
}

// scalar returns the text of a single value as written in the file. It ignores the type that YAML would choose, so 010 is not
// read as 8, nor yes as true.
func (d document) scalar(n *yaml.Node, label string) (string, error) {
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" {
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
