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
	"felix/internal/settings"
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
	name    string
	environ []string
	target  Target
}

// readFile returns the target that the named file describes, with absolute paths.
func readFile(name string, environ []string) (Target, error) {
	if f, err := readForeign(name); f != nil {
		return targetOf(f), err
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return Target{}, cli.Usagef("give a file that describes the server", "--target: %w", err)
	}
	root, err := settings.YAMLRoot(data, name, fileHint)
	if syntax, ok := errors.AsType[*settings.Error](err); ok {
		return Target{}, &cli.UsageError{Err: err, Hint: syntax.Hint}
	}
	if err != nil {
		return Target{}, cli.Usagef(fileHint, "%w", err)
	}
	if root == nil || root.Kind != yaml.MappingNode || len(root.Content) == 0 {
		return Target{}, cli.Usagef(fileHint, "%s: want keys with values", name)
	}
	r := fileReader{name: name, environ: environ}
	if err := r.readKeys(root); err != nil {
		return Target{}, err
	}
	return r.target, r.target.makeAbsolute(filepath.Dir(name))
}

func (r *fileReader) readKeys(root *yaml.Node) error {
	lineOf := map[string]int{}
	for i := 0; i+1 < len(root.Content); i += 2 {
		key, value := root.Content[i], resolveAlias(root.Content[i+1])
		name := optionName(key.Value)
		if first, twice := lineOf[name]; twice {
			return r.errorAt(key, "leave one of them out", "%s is given twice, first on line %d", key.Value, first)
		}
		lineOf[name] = key.Line

		var err error
		switch o := find(name); {
		case name == keySystem:
			r.target.System, err = scalar(value)
		case name == keySystemSet:
			r.target.SystemSet, err = pairs(value)
		case o == nil || name == "target":
			return r.unknownKey(key, name)
		default:
			err = r.readOption(o, value)
		}
		if err != nil {
			return r.errorAt(key, fileHint, "%s: %w", key.Value, err)
		}
	}
	return nil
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
		if items[i], err = scalar(resolveAlias(node)); err != nil {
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

func (r *fileReader) unknownKey(key *yaml.Node, name string) error {
	known := []string{keySystem, keySystemSet}
	for _, o := range options {
		if o.name != "target" {
			known = append(known, o.name)
		}
	}
	hint := "the keys are the flags of a server, which --help lists, and system and system_set"
	if name == "password" {
		hint = "keep it out of the file: write token_env: VARIABLE, or token_file: FILE"
	} else if nearest := settings.Nearest(name, known); nearest != "" {
		hint = "did you mean " + strings.ReplaceAll(nearest, "-", "_") + "?"
	}
	return r.errorAt(key, hint, "unknown key %q", key.Value)
}

func (r *fileReader) errorAt(n *yaml.Node, hint, format string, args ...any) error {
	return cli.Usagef(hint, "%s:%d: %w", r.name, n.Line, fmt.Errorf(format, args...))
}

func resolveAlias(n *yaml.Node) *yaml.Node { return cmp.Or(n.Alias, n) }

// scalar returns a value as it is written, whatever type YAML would give it.
func scalar(n *yaml.Node) (string, error) {
	text := strings.TrimSpace(n.Value)
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" || text == "" {
		return "", errors.New("want one value")
	}
	return text, nil
}

func pairs(n *yaml.Node) (map[string]string, error) {
	if n.Kind != yaml.MappingNode {
		return nil, errors.New("want keys with values, as {qos: 1}")
	}
	values := map[string]string{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i].Value
		if _, twice := values[key]; twice {
			return nil, fmt.Errorf("%s is given twice", key)
		}
		var err error
		if values[key], err = scalar(resolveAlias(n.Content[i+1])); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return values, nil
}
