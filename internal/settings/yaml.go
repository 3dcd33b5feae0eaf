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

// readYAML applies the settings in data, a flat YAML mapping with lines such as "log_capacity: 512". data may be empty.
// name identifies the document in errors. originOf returns the origin to record for the value on a given line.
func (ld *loader) readYAML(data []byte, name string, originOf func(line int) string) error {
	root, err := YAMLRoot(data, name, "write settings as lines of key: value")
	if err != nil || root == nil {
		return err
	}
	if root.Kind != yaml.MappingNode {
		return &Error{Where: yamlPosition(name, root.Line), What: "want lines of key: value",
			Hint: "write settings as subscriber_queue_capacity: 512"}
	}
	firstLine := map[string]int{}                 // key -> line of its first occurrence
	for i := 0; i+1 < len(root.Content); i += 2 { // keys and values alternate
		key, value := root.Content[i], root.Content[i+1]
		where := yamlPosition(name, key.Line)
		if key.Kind != yaml.ScalarNode {
			return &Error{Where: where, What: "a key is a list or a mapping: want a name",
				Hint: "write settings as subscriber_queue_capacity: 512"}
		}
		if first, duplicate := firstLine[key.Value]; duplicate {
			return &Error{Where: where, What: fmt.Sprintf("%s is set twice, first on line %d", key.Value, first),
				Hint: "leave one of them out"}
		}
		firstLine[key.Value] = key.Line
		parse := func(k *Key) (any, error) { return k.parseNode(value) }
		// The section "" sets the key in every section that has it.
		found, err := ld.put("", key.Value, originOf(key.Line), yamlPosition(name, value.Line), parse)
		if err != nil {
			return err
		}
		if !found {
			return ld.unknownKey(where, "", key.Value)
		}
	}
	return nil
}

func yamlPosition(name string, line int) string { return fmt.Sprintf("%s:%d", name, line) }

// YAMLRoot returns the root node of the single YAML document in data, or nil if data is empty or contains only comments.
// Errors are of type *Error and mention name. Syntax errors also carry syntaxHint.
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
	err = dec.Decode(&second)
	if err == nil {
		return nil, &Error{Where: yamlPosition(name, second.Line), What: "the file has more than one YAML document",
			Hint: "write everything in one document, without ---"}
	}
	if !errors.Is(err, io.EOF) {
		return nil, syntaxError(name, syntaxHint, err)
	}
	if doc.Kind != yaml.DocumentNode || len(doc.Content) != 1 {
		return nil, nil
	}
	root := doc.Content[0]
	if root.Kind == yaml.ScalarNode && root.Tag == "!!null" {
		return nil, nil
	}
	return root, nil
}

var yamlLine = regexp.MustCompile(`^yaml: line (\d+): `)

// syntaxError converts an error from the YAML library to an *Error, moving its line number, if any, into Where.
func syntaxError(name, hint string, err error) error {
	where, what := name, err.Error()
	if m := yamlLine.FindStringSubmatch(what); m != nil {
		where, what = name+":"+m[1], what[len(m[0]):]
	}
	return &Error{Where: where, What: "not YAML: " + strings.TrimPrefix(what, "yaml: "), Hint: hint}
}

// parseNode parses and validates the YAML value of setting k. It is stricter than YAML: "yes" is not a boolean, and 010 and
// 1e3 are not integers.
func (k *Key) parseNode(n *yaml.Node) (any, error) {
	n = unalias(n)
	if n.Tag == "!!null" {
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
		isSize := n.Tag == "!!str" && k.Unit == "bytes" // such as 64KiB
		if n.Tag != "!!int" && !isSize {
			return nil, fmt.Errorf("%q: want a whole number", n.Value)
		}
		return k.parseNumber(n.Value)
	case k.isBool():
		if n.Tag != "!!bool" {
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
	for i := 0; i+1 < len(n.Content); i += 2 {
		tenant, err := textNode(n.Content[i])
		if err != nil {
			return nil, err
		}
		file, err := textNode(n.Content[i+1])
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

// textNode returns the value of a string node. Other scalars, such as an unquoted number, are errors.
func textNode(n *yaml.Node) (string, error) {
	n = unalias(n)
	if n.Kind != yaml.ScalarNode {
		return "", errors.New("want text")
	}
	if n.Tag != "!!str" {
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
