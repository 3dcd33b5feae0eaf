// Package foreign reads the files in which other tools describe a server: Kafka's client.properties, a driver file of the
// OpenMessaging Benchmark, and a context of the nats command. It translates their keys into flags, and refuses by name, and
// all at once, the keys that a run cannot honour.
//
// No flag gets a secret. For a password or a key store, the flag names the foreign file, which each process reads again.
package foreign

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/small/enum"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/internal/small/typo"
	"felix/internal/small/yamlfile"
)

// File is what a foreign file says.
type File struct {
	Kind     string            // as "Kafka's properties"
	Flags    map[string]string // the flags of a target, by name. Paths are absolute.
	System   string
	Settings map[string]string // for --system-set
	Password string            // or token
	Keys     []Key
	Refused  Refusals // a caller may add what else is wrong with the file

	name   string
	values map[string]string // of the keys on which others depend
	// hasPassword says that Kafka's properties have a login of PLAIN or SCRAM, before or after the key that is being applied.
	hasPassword  bool
	emptyWords   []string // the keys that emptyWord has found
	librdkafka   bool     // the properties are for that library, and not for Java's clients
	uncompressed bool     // a level of compression has turned the codec off
}

// Key says how a key was understood. It holds no secret.
type Key struct{ Name, Meaning string }

// leadingKey matches the start of a line of properties, or of YAML, up to what follows its key.
var leadingKey = regexp.MustCompile(`(?:^|[\r\n])[ \t]*"?([\w.-]+)"?([ \t]*=|[ \t:])`)

// Read returns nil and no error unless name is a regular file of one of the three kinds. ours reports whether a key belongs
// to a target file of the bench. Errors are of type *cli.UsageError, and quote no value, because any may be a secret.
func Read(name string, ours func(key string) bool) (*File, error) {
	text := RegularText(name) // the caller's own attempt tells an error
	f := &File{Flags: map[string]string{}, Settings: map[string]string{}, name: name, values: map[string]string{}}
	f.Refused.File = name
	if context := f.natsContext(text, ours); context != nil {
		f.readNATS(context)
		return f, f.Refused.Err()
	}
	for _, match := range leadingKey.FindAllStringSubmatch(string(text), -1) {
		switch key := match[1]; {
		case ours(key) && !strings.HasSuffix(match[2], "="): // an application may have user=NAME too
			return nil, nil
		case slices.Contains([]string{"driverClass", "topicConfig", "commonConfig", "producerConfig", "consumerConfig"}, key):
			return f, f.readOMB(text)
		case find(kafkaRules, key) != nil && find(commonWords, key) == nil:
			if isNestedYAML(text) {
				return nil, nil
			}
			f.readKafka("Kafka's properties", section{text: string(text)})
			return f, f.Refused.Err()
		}
	}
	return nil, nil
}

// RegularText returns the text of a regular file that can be read, or else nil. A pipe could be read only once.
func RegularText(name string) (text []byte) {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		text, _ = secret.ReadText(name)
	}
	return text
}

// isNestedYAML reports whether text has mappings below its keys. Properties have none, whatever those are called.
func isNestedYAML(text []byte) bool {
	root, err := yamlfile.Root(text, "", "")
	return err == nil && root != nil && slices.ContainsFunc(root.Content, func(n *yaml.Node) bool { return n.Kind == yaml.MappingNode })
}

// A rule says what some keys mean.
type rule struct {
	keys string // patterns of path.Match, between spaces
	use  action
}

// An action applies a key to f, and returns its meaning.
type action func(f *File, key, value string) (string, error)

func find(rules []rule, key string) action {
	for _, r := range rules {
		for pattern := range strings.FieldsSeq(r.keys) {
			if matches, _ := path.Match(pattern, key); matches {
				return r.use
			}
		}
	}
	return nil
}

const keyHint = "correct it, or remove it to run with the bench's own choice"

// apply notes the meaning of a key, or why it is refused.
func (f *File) apply(rules []rule, key, value string) {
	use := find(rules, key)
	switch {
	case use == nil:
		f.refuseUnknown(rules, key, value)
		return
	case value == "" && key != keyOfNameCheck:
		use = means(unusedEmpty)
	}
	if meaning, err := use(f, key, value); err != nil {
		f.Refused.Add(0, keyHint, "%s: %w", key, err)
	} else {
		f.Keys = append(f.Keys, Key{key, meaning})
	}
}

// namesIn returns the keys that the rules spell out.
func namesIn(rules []rule) (known []string) {
	for _, r := range rules {
		known = append(known, strings.Fields(r.keys)...)
	}
	return slices.DeleteFunc(known, func(pattern string) bool { return strings.Contains(pattern, "*") })
}

// lacksValue reports whether a line is a single word, which may be the rest of a secret.
func lacksValue(value string) bool { return strings.Trim(value, "=") == "" }

func (f *File) refuseUnknown(rules []rule, key, value string) {
	if nearest := typo.Nearest(key, namesIn(rules)); nearest == "" && lacksValue(value) {
		f.Refused.Add(0, `a line that goes on ends in \`, "a line has a word, and no value")
	} else {
		f.refuseKey(key, nearest)
	}
}

// refuseKey refuses an unknown key. meant may be "".
func (f *File) refuseKey(key, meant string) {
	f.Refused.Add(0, phrase.Either(meant == "", keyHint, "did you mean "+meant+"?"), "%s: the bench cannot honour this key", key)
}

var errContradicts = errors.New("it contradicts an earlier key")

// set gives a flag its value. Two keys may do that only if they agree.
func (f *File) set(flag, value string) (string, error) {
	if value == "" {
		return unusedEmpty, nil
	}
	if cmp.Or(f.Flags[flag], value) != value {
		return "", errContradicts
	}
	f.Flags[flag] = value
	return "--" + flag + " " + secret.Args([]string{"--" + flag, value})[1], nil
}

const unusedEmpty = "unused: empty"

// path resolves the name of a file that f mentions.
func (f *File) path(name string) string {
	if rest, inHome := strings.CutPrefix(name, "~/"); inHome {
		home, _ := os.UserHomeDir() // without one, the file is not found
		return filepath.Join(home, rest)
	}
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(f.name), name)
}

func means(meaning string) action {
	return func(*File, string, string) (string, error) { return meaning, nil }
}

// cannot refuses any value, for a reason.
func cannot(reason string) action {
	return func(*File, string, string) (string, error) { return "", errors.New(reason) }
}

// except lets use have every value but one, which goes to special.
func except(one string, special, use action) action {
	return func(f *File, key, value string) (string, error) {
		if strings.EqualFold(value, one) {
			return special(f, key, value)
		}
		return use(f, key, value)
	}
}

// fileOf takes the value for the file of a flag.
func fileOf(flag string) action {
	return func(f *File, _, value string) (string, error) { return f.set(flag, f.path(value)) }
}

func user(f *File, _, value string) (string, error) {
	if strings.Contains(value, ":") {
		return "", errors.New("want a user without a colon")
	}
	return f.set("user", value)
}

func password(f *File, _, value string) (string, error) {
	if cmp.Or(f.Password, value) != value {
		return "", errContradicts
	}
	secret.Remember(value)
	f.Password, f.Flags["token"] = value, f.name
	return "the secret of the login", nil
}

// oneOf lets use have the listed values only, in lower case.
func oneOf(use action, values ...string) action {
	return func(f *File, key, value string) (string, error) {
		if !slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, value) }) {
			return "", errors.New("the bench can honour only " + enum.OneOf(values))
		}
		return use(f, key, strings.ToLower(value))
	}
}

// atLeast lets use have whole numbers only.
func atLeast(least int64, use action) action {
	return func(f *File, key, value string) (string, error) {
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || n < least {
			return "", fmt.Errorf("the bench can honour only a whole number from %d on", least)
		}
		return use(f, key, strconv.FormatInt(n, 10))
	}
}
