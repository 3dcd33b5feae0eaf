package settings

import (
	"errors"
	"fmt"
	"slices"

	"gopkg.in/yaml.v3"

	"felix/internal/small/yamlfile"
)

// The tags that the YAML library gives to scalars, according to how they are written.
const (
	tagNull   = "!!null"
	tagString = "!!str"
)

// readYAML applies the settings in data, a YAML mapping with lines such as "log_capacity: 512". They may stand
// under the name of their section, such as "broker:". data may be empty. name identifies the document in errors. originOf returns the origin to record
// for the value on a given line.
func (ld *loader) readYAML(data []byte, name string, originOf func(line int) string) error {
	root, err := yamlfile.Root(data, name, "write settings as lines of key: value")
	if err != nil || root == nil {
		return err
	}
	entries, err := settingEntries(root, anySection, name)
	if err != nil {
		return err
	}
	for i, entry := range entries {
		key := entry.key
		where := yamlfile.Position(name, key.Line)
		if first := slices.IndexFunc(entries[:i], entry.overlaps); first >= 0 {
			what := fmt.Sprintf("%s is set twice, first on line %d", key.Value, entries[first].key.Line)
			return &Error{Where: where, What: what, Hint: "leave one of them out"}
		}
		if len(ld.targetsIn(entry.section)) == 0 {
			what := fmt.Sprintf("%s: settings of the %s have no effect here", key.Value, entry.section)
			return &Error{Where: where, What: what, Hint: "leave the section " + entry.section + " out"}
		}
		found, err := ld.put(assignment{
			section:  entry.section,
			key:      key.Value,
			origin:   originOf(key.Line),
			errorPos: yamlfile.Position(name, entry.value.Line),
			parse:    func(k *Key) (any, error) { return k.parseNode(entry.value) },
		})
		if err != nil {
			return err
		}
		if !found {
			return ld.unknownKey(where, entry.section, key.Value)
		}
	}
	return nil
}

// settingEntry is one setting in a file, and the section under which it stands.
type settingEntry struct {
	mappingEntry
	section string
}

// overlaps reports whether both entries set the same thing.
func (e settingEntry) overlaps(other settingEntry) bool {
	sameSection := e.section == other.section || e.section == anySection || other.section == anySection
	return sameSection && e.key.Value == other.key.Value
}

// settingEntries returns the settings in n, which is the file's root or the content of a section.
func settingEntries(n *yaml.Node, section, name string) ([]settingEntry, error) {
	const hint = "write settings as subscriber_queue_capacity: 512"
	if n.Tag == tagNull {
		return nil, nil
	}
	if n.Kind != yaml.MappingNode {
		return nil, &Error{Where: yamlfile.Position(name, n.Line), What: "want lines of key: value", Hint: hint}
	}
	var entries []settingEntry
	for _, entry := range mappingEntries(n) {
		if entry.key.Kind != yaml.ScalarNode {
			const what = "a key is a list or a mapping: want a name"
			return nil, &Error{Where: yamlfile.Position(name, entry.key.Line), What: what, Hint: hint}
		}
		isSection := slices.ContainsFunc(tables(), func(t *table) bool { return t.section == entry.key.Value })
		if section != anySection || !isSection {
			entries = append(entries, settingEntry{entry, section})
			continue
		}
		inner, err := settingEntries(entry.value, entry.key.Value, name)
		if err != nil {
			return nil, err
		}
		entries = append(entries, inner...)
	}
	return entries, nil
}

// parseNode parses and validates the YAML value of setting k. Numbers and switches are read from their
// text, like flags, so quotes make no difference and 010 is not 8.
func (k *Key) parseNode(n *yaml.Node) (any, error) {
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
	case k.isInt(), k.isBool():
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
	if n.Kind != yaml.ScalarNode {
		return "", errors.New("want text")
	}
	if n.Tag != tagString {
		return "", fmt.Errorf("%s: want text, in quotes", n.Value)
	}
	return n.Value, nil
}
