package workload

import (
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/settings"
)

// document is a YAML file that is being parsed. All errors are a *settings.Error with its name and the line.
type document struct{ name string }

func (d document) at(n *yaml.Node) string { return fmt.Sprintf("%s:%d", d.name, n.Line) }

// refuse returns an error about a node. The hint says what the user can do; it may be "".
func (d document) refuse(n *yaml.Node, hint, format string, args ...any) error {
	return &settings.Error{Where: d.at(n), What: fmt.Sprintf(format, args...), Hint: hint}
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
	key   string
	at    *yaml.Node // position of the key
	value *yaml.Node
}

// mapping returns the entries of a mapping in their order. what is its name in errors. known are the valid keys; nil allows
// any.
func (d document) mapping(n *yaml.Node, what string, known []string) ([]entry, error) {
	if n.Kind != yaml.MappingNode {
		return nil, d.refuse(n, "", "%s: want a mapping, key: value", what)
	}
	var entries []entry
	for i := 0; i+1 < len(n.Content); i += 2 { // keys and values alternate
		k := n.Content[i]
		if k.Kind != yaml.ScalarNode || k.Tag == "!!null" || k.Value == "" {
			return nil, d.refuse(k, "", "%s: want a word as key", what)
		}
		if known != nil && !slices.Contains(known, k.Value) {
			text := withSuggestion(fmt.Sprintf("%s: unknown key %q", what, k.Value), k.Value, known)
			return nil, d.refuse(k, "its keys are "+strings.Join(known, ", "), "%s", text)
		}
		if j := slices.IndexFunc(entries, func(e entry) bool { return e.key == k.Value }); j >= 0 {
			return nil, d.refuse(k, "leave one of them out", "%s: %s is given twice, first on line %d",
				what, k.Value, entries[j].at.Line)
		}
		entries = append(entries, entry{k.Value, k, n.Content[i+1]})
	}
	return entries, nil
}

// list returns the items of a sequence, which must not be empty.
func (d document) list(n *yaml.Node, what string) ([]*yaml.Node, error) {
	if n.Kind != yaml.SequenceNode || len(n.Content) == 0 {
		return nil, d.refuse(n, "", "%s: want a list, [one, two]", what)
	}
	return n.Content, nil
}

// scalar returns the text of a single value as written in the file. It ignores the type that YAML would choose, so 010 is not
// read as 8, nor yes as true.
func (d document) scalar(n *yaml.Node, what string) (string, error) {
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" {
		return "", d.refuse(n, "", "%s: want one value", what)
	}
	return n.Value, nil
}

// prose returns the text of an entry in one line. It must not be empty.
func (d document) prose(e entry) (string, error) {
	s, err := d.scalar(e.value, e.key)
	if err != nil {
		return "", err
	}
	s = strings.Join(strings.Fields(s), " ")
	if s == "" {
		return "", d.refuse(e.value, "", "%s: want a sentence", e.key)
	}
	return s, nil
}
