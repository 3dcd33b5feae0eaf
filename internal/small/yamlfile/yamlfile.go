// Package yamlfile parses a YAML file into nodes without aliases, and says in which line it is wrong.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/small/textfile"
)

// Error describes a mistake in a file or a setting: where it was given, what is wrong and how to fix it. Commands print Error() on one
// line and Hint on the next.
type Error struct {
	Where string // optional position, for example "broker.yaml:3", "environment" or "--set subscriber_queue_capacity"
	What  string // the problem
	Hint  string // optional advice on how to fix the problem
	Err   error  // optional underlying error
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

func (e *Error) Error() string {
	if e.Where == "" {
		return e.What
	}
	return fmt.Sprintf("%s: %s", e.Where, e.What)
}

// Root returns the root node of the single YAML document in data, or nil if data is empty or
// contains only comments. Errors are of type *Error and mention name. Syntax errors also carry
// syntaxHint.
func Root(data []byte, name, syntaxHint string) (*yaml.Node, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, &Error{Where: name, What: err.Error(), Hint: syntaxHint}
	}
	root, err := decodeRoot(data, name, syntaxHint)
	if err != nil || root != nil && hasMisreadSpace(root) {
		if cause := wrongSpace(data, name, err != nil); cause != nil {
			return nil, cause
		}
	}
	if root == nil {
		return nil, err
	}
	r := resolver{name: name, sizes: map[*yaml.Node]int{}}
	if _, err := r.resolve(root); err != nil {
		return nil, err
	}
	return root, nil
}

// noBreakSpace comes along when text is copied from a web page. To YAML it is a letter.
const noBreakSpace = "\u00a0"

// hasMisreadSpace reports whether a no-break space in n stands where YAML wants white space.
func hasMisreadSpace(n *yaml.Node) bool {
	if n.Kind == yaml.ScalarNode {
		return n.Style == 0 && structuralNoBreak.MatchString(n.Value)
	}
	return slices.ContainsFunc(n.Content, hasMisreadSpace)
}

var (
	structuralNoBreak = regexp.MustCompile(`(^[ -]*|[:,]\s*)` + noBreakSpace + `|` + noBreakSpace + `$`)
	indentedByTab     = regexp.MustCompile(`^[ -]*\t\s*[^\s#]`)
)

// wrongSpace returns an error for the first line whose white space only looks right, or nil. The YAML library blames
// something else for such a line, often in another line. Tabs are suspect only after a syntax error.
func wrongSpace(data []byte, name string, suspectTabs bool) error {
	for i, line := range strings.Split(string(data), "\n") {
		where := Position(name, i+1)
		line = strings.TrimSuffix(line, "\r")
		switch {
		case strings.HasPrefix(strings.TrimLeft(line, " "), "#"):
		case suspectTabs && indentedByTab.MatchString(line):
			return &Error{Where: where, What: "the line is indented with a tab", Hint: "YAML indents with spaces only"}
		case structuralNoBreak.MatchString(line):
			const hint = "replace it with a plain space; it comes with text copied from a web page"
			return &Error{Where: where, What: "the line has a no-break space (U+00A0)", Hint: hint}
		}
	}
	return nil
}

func decodeRoot(data []byte, name, syntaxHint string) (*yaml.Node, error) {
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
			Where: Position(name, second.Line),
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
	if root.Kind == yaml.ScalarNode && root.Tag == "!!null" {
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

// Position returns the form of Error.Where for a line of a file.
func Position(name string, line int) string { return fmt.Sprintf("%s:%d", name, line) }
