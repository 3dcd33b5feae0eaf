package deployment

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/cli"
	"felix/internal/plan/deployment/foreign"
	"felix/internal/small/typo"
	"felix/internal/small/yamlfile"
)

// A target file is a YAML mapping whose keys are the flags of a target, and system and system_set:
//
//	broker: [tls://n1:4222, tls://n2:4222]
//	tls_ca: ca.pem
//	user: bench
//	token_env: BENCH_PASSWORD

const (
	keySystem    = "system"
	keySystemSet = "system-set"
	fileHint     = "write the flags as keys, one a line, as in broker: nats://HOST:4222"
)

// synonyms are keys with one obvious meaning.
var synonyms = map[string]string{
	"url": "broker", "brokers": "broker", "sub-brokers": "sub-broker", "username": "user", "pprof": "broker-pprof",
	"token-file": "token", "password-file": "token", "password-env": "token-env",
}

// optionName returns the flag for which a key stands.
func optionName(key string) string {
	name := strings.ReplaceAll(strings.ToLower(key), "_", "-")
	return cmp.Or(synonyms[name], name)
}

// fileReader reads one target file.
type fileReader struct {
	environ []string
	target  Target
	refused foreign.Refusals
}

// readFile returns the target that the named file describes, with absolute paths.
func readFile(name string, environ []string) (Target, error) {
	if err := checkNotMistaken(name); err != nil {
		return Target{}, err
	}
	if f, err := readForeign(name); f != nil {
		return targetOf(f), err
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return Target{}, cli.Usagef("give a file that describes the server", "--target: %w", err)
	}
	root, err := yamlfile.Root(data, name, fileHint)
	if syntax, ok := errors.AsType[*yamlfile.Error](err); ok {
		return Target{}, &cli.UsageError{Err: err, Hint: syntax.Hint}
	}
	if err != nil {
		return Target{}, cli.Usagef(fileHint, "%w", err)
	}
	if root == nil || root.Kind != yaml.MappingNode || len(root.Content) == 0 {
		return Target{}, cli.Usagef(fileHint, "%s: want keys with values", name)
	}
	r := fileReader{environ: environ, refused: foreign.Refusals{File: name}}
	r.readKeys(root)
	if err := r.refused.Err(); err != nil {
		return Target{}, err
	}
	return r.target, r.target.makeAbsolute(filepath.Dir(name))
}

func (r *fileReader) readKeys(root *yaml.Node) {
	lineOf := map[string]int{}
	for i := 0; i+1 < len(root.Content); i += 2 {
		key, value := root.Content[i], root.Content[i+1]
		name := optionName(key.Value)
		if first, twice := lineOf[name]; twice {
			r.refused.Add(key.Line, "leave one of them out", "%s is given twice, first on line %d", key.Value, first)
			continue
		}
		lineOf[name] = key.Line

		var err error
		switch o := find(name); {
		case name == keySystem:
			r.target.System, err = scalar(value)
		case name == keySystemSet:
			err = r.readSettings(key.Value, value)
		case o == nil || name == "target":
			r.refuseUnknown(key, name)
		default:
			err = r.readOption(o, value)
		}
		if err != nil {
			r.refused.Add(key.Line, fileHint, "%s: %w", key.Value, err)
		}
	}
}

func (r *fileReader) readOption(o *option, value *yaml.Node) error {
	read := scalar
	if o.name == "broker" || o.name == "sub-broker" || o.name == "broker-admin" || o.name == "broker-pprof" {
		read = r.addresses
	}
	text, err := read(value)
	if err != nil {
		return err
	}
	if rest, inHome := strings.CutPrefix(text, "~/"); inHome && o.isPath { // no shell has expanded it
		home, err := os.UserHomeDir()
		if err != nil {
			return err
		}
		text = filepath.Join(home, rest)
	}
	return flagValue{*o, &r.target}.Set(text)
}

var reference = regexp.MustCompile(`\$\{\w+\}`)

// addresses reads one address or a list of them, and replaces each ${NAME} with the value of that variable.
func (r *fileReader) addresses(n *yaml.Node) (string, error) {
	nodes := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		nodes = n.Content
	}
	items := make([]string, len(nodes))
	var err error
	for i, node := range nodes {
		if items[i], err = scalar(node); err != nil {
			return "", err
		}
	}
	value := func(ref string) string {
		name := strings.Trim(ref, "${}")
		text := getenv(r.environ, name)
		if text == "" {
			err = fmt.Errorf("the variable %s is not set", name)
		}
		return text
	}
	escaped := func(ref string) string { return strings.ReplaceAll(url.QueryEscape(value(ref)), "+", "%20") }
	list := mapAddresses(strings.Join(items, ","), func(scheme, credentials, host string) string {
		if credentials != "" {
			scheme += reference.ReplaceAllStringFunc(credentials, escaped) + "@"
		}
		return scheme + reference.ReplaceAllStringFunc(host, value)
	})
	return list, err
}

func (r *fileReader) refuseUnknown(key *yaml.Node, name string) {
	known := []string{keySystem, keySystemSet}
	for _, o := range options {
		if o.name != "target" {
			known = append(known, o.name)
		}
	}
	hint := "the keys are the flags of a server, which --help lists, and system and system_set"
	if name == "password" {
		hint = "keep it out of the file: write token_env: VARIABLE, or token_file: FILE"
	} else if nearest := typo.Nearest(name, known); nearest != "" {
		hint = "did you mean " + strings.ReplaceAll(nearest, "-", "_") + "?"
	}
	r.refused.Add(key.Line, hint, "unknown key %q", key.Value)
}

// scalar returns a value as it is written, whatever type YAML would give it.
func scalar(n *yaml.Node) (string, error) {
	text := strings.TrimSpace(n.Value)
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" || text == "" {
		return "", errors.New("want one value")
	}
	return text, nil
}

// readSettings reads the mapping under the key section.
func (r *fileReader) readSettings(section string, n *yaml.Node) error {
	if n.Kind != yaml.MappingNode {
		return errors.New("want keys with values, as {qos: 1}")
	}
	r.target.SystemSet = map[string]string{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		value, err := scalar(n.Content[i+1])
		if _, twice := r.target.SystemSet[key.Value]; twice {
			r.refused.Add(key.Line, "leave one of them out", "%s: %s is given twice", section, key.Value)
		} else if err != nil {
			r.refused.Add(key.Line, fileHint, "%s: %s: %w", section, key.Value, err)
		}
		r.target.SystemSet[key.Value] = value
	}
	return nil
}
