package settings

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"gopkg.in/yaml.v3"
)

// The tags that the YAML library gives to scalars, according to how they are written.
const (
	tagNull   = "!!null"
	tagBool   = "!!bool"
	tagInt    = "!!int"
	tagString = "!!str"
)

// readYAML applies the settings in data, a flat YAML mapping with lines such as "log_capacity: 512".
// data may be empty. name identifies the document in errors. originOf returns the origin to record
// for the value on a given line.
func (ld *loader) readYAML(data []byte, name string, originOf func(line int) string) error {
	const formatHint = "write settings as subscriber_queue_capacity: 512"
	root, err := YAMLRoot(data, name, "write settings as lines of key: value")
	if err != nil || root == nil {
		return err
	}
	if root.Kind != yaml.MappingNode {
		where := yamlPosition(name, root.Line)
		return &Error{Where: where, What: "want lines of key: value", Hint: formatHint}
	}
	firstLineOf := map[string]int{}
	for _, entry := range mappingEntries(root) {
		key := entry.key
		where := yamlPosition(name, key.Line)
		if key.Kind != yaml.ScalarNode {
			return &Error{Where: where, What: "a key is a list or a mapping: want a name", Hint: formatHint}
		}
		if first, duplicate := firstLineOf[key.Value]; duplicate {
			what := fmt.Sprintf("%s is set twice, first on line %d", key.Value, first)
			return &Error{Where: where, What: what, Hint: "leave one of them out"}
		}
		firstLineOf[key.Value] = key.Line

		found, err := ld.put(assignment{
			section:  anySection,
			key:      key.Value,
			origin:   originOf(key.Line),
			errorPos: yamlPosition(name, entry.value.Line),
			parse:    func(k *Key) (any, error) { return k.parseNode(entry.value) },
		})
		if err != nil {
			return err
		}
		if !found {
			return ld.unknownKey(where, anySection, key.Value)
		}
	}
	return nil
}

// parseNode parses and validates the YAML value of setting k. It is stricter than YAML: "yes" is
// not a boolean, and 010 and 1e3 are not integers.
func (k *Key) parseNode(n *yaml.Node) (any, error) {
	n = unalias(n)
	if n.Tag == tagNull {
		return nil, errors.New("no value: leave the key out for its default")
	}
	switch {
	case k.isList():
		return k.parseListNode(n)
	case k.isMap():
		return k.parseMapNode(n)
	case n.Kind != yaml.ScalarNode:
		return nil, errors.New("want one value")
	case k.isInt():
		sizeWithUnit := k.isSize() && n.Tag == tagString // such as 64KiB
		if n.Tag != tagInt && !sizeWithUnit {
			return nil, fmt.Errorf("%q: want a whole number", n.Value)
		}
		return k.parseNumber(n.Value)
	case k.isBool():
		if n.Tag != tagBool {
			return nil, fmt.Errorf("%q: want true or false", n.Value)
		}
		return k.parseText(n.Value)
	}
	s, err := textNode(n)
	if err != nil {
		return nil, err
	}
	return k.checkString(s)
}

// parseListNode parses a sequence of strings.
func (k *Key) parseListNode(n *yaml.Node) (any, error) {
	if n.Kind != yaml.SequenceNode {
		return nil, errors.New("want a list, as [t1/default/latency]")
	}
	list := make([]string, 0, len(n.Content))
	for _, item := range n.Content {
		s, err := textNode(item)
		if err != nil {
			return nil, err
		}
		list = append(list, s)
	}
	return k.checkList(list)
}

// parseMapNode parses a mapping from tenant to file name, the only kind of map among the settings.
func (k *Key) parseMapNode(n *yaml.Node) (any, error) {
	if n.Kind != yaml.MappingNode {
		return nil, errors.New("want lines of tenant: file")
	}
	files := map[string]string{}
	for _, entry := range mappingEntries(n) {
		tenant, err := textNode(entry.key)
		if err != nil {
			return nil, err
		}
		file, err := textNode(entry.value)
		if err != nil {
			return nil, err
		}
		if _, duplicate := files[tenant]; duplicate {
			return nil, fmt.Errorf("%q is given twice", tenant)
		}
		files[tenant] = file
	}
	return k.checkMap(files)
}

// mappingEntry is one "key: value" of a YAML mapping.
type mappingEntry struct{ key, value *yaml.Node }

// mappingEntries pairs up the children of a mapping node, in which keys and values alternate.
func mappingEntries(mapping *yaml.Node) []mappingEntry {
	var entries []mappingEntry
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		entries = append(entries, mappingEntry{key: mapping.Content[i], value: mapping.Content[i+1]})
	}
	return entries
}

// textNode returns the value of a string node. Other scalars, such as an unquoted number, are errors.
func textNode(n *yaml.Node) (string, error) {
	n = unalias(n)
	if n.Kind != yaml.ScalarNode {
		return "", errors.New("want text")
	}
	if n.Tag != tagString {
		return "", fmt.Errorf("%s: want text, in quotes", n.Value)
	}
	return n.Value, nil
}

// unalias follows an alias: in YAML, *name repeats the value that is marked with &name.
func unalias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode && n.Alias != nil {
		return n.Alias
	}
	return n
}

// YAMLRoot returns the root node of the single YAML document in data, or nil if data is empty or
// contains only comments. Errors are of type *Error and mention name. Syntax errors also carry
// syntaxHint.
func YAMLRoot(data []byte, name, syntaxHint string) (*yaml.Node, error) {
	dec := yaml.NewDecoder(bytes.NewReader(data))
	var doc, second yaml.Node
	err := dec.Decode(&doc)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	if err != nil {
		return nil, syntaxError(name, syntaxHint, err)
	}

	// The input must end here.
	err = dec.Decode(&second)
	if err == nil {
		return nil, &Error{
			Where: yamlPosition(name, second.Line),
			What:  "the file has more than one YAML document",
			Hint:  "write everything in one document, without ---",
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, syntaxError(name, syntaxHint, err)
	}

	if doc.Kind != yaml.DocumentNode || len(doc.Content) != 1 {
		return nil, nil
	}
	root := doc.Content[0]
	if root.Kind == yaml.ScalarNode && root.Tag == tagNull {
		return nil, nil
	}
	return root, nil
}

// yamlLinePrefix matches the start of a YAML library error that has a line number.
var yamlLinePrefix = regexp.MustCompile(`^yaml: line (\d+): `)

// syntaxError converts an error from the YAML library to an *Error, moving its line number, if any,
// into Where.
func syntaxError(name, hint string, err error) error {
	where := name
	what := err.Error()
	if match := yamlLinePrefix.FindStringSubmatch(what); match != nil {
		prefix, line := match[0], match[1]
		where = name + ":" + line
		what = strings.TrimPrefix(what, prefix)
	}
	return &Error{Where: where, What: "not YAML: " + strings.TrimPrefix(what, "yaml: "), Hint: hint}
}

func yamlPosition(name string, line int) string { return fmt.Sprintf("%s:%d", name, line) }
