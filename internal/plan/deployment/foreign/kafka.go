package foreign

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"gopkg.in/yaml.v3"

	"felix/internal/cli"
	"felix/internal/small/phrase"
	"felix/internal/small/yamlfile"
)

// javaDefaults are those of the producer of Kafka 4 that differ from the bench's; the timeout does under --fault.
var javaDefaults = [][2]string{
	{"linger.ms", "5"}, {"batch.size", "16384"}, {"max.in.flight.requests.per.connection", "5"}, {"request.timeout.ms", "30000"},
}

// section is a text in the syntax of java.util.Properties.
type section struct{ name, text string }

func (f *File) readKafka(kind string, sections ...section) {
	f.Kind, f.System = kind, "kafka"
	var entries [][3]string // section, key, value
	for _, s := range sections {
		for _, match := range emptyWord.FindAllStringSubmatch(s.text, -1) {
			f.emptyWords = append(f.emptyWords, match[1])
		}
		p := f.parseProperties(s.text)
		for _, key := range p.Keys() {
			value := strings.TrimSpace(p.GetString(key, "")) // as Kafka does, also for passwords
			entries = append(entries, [3]string{s.name, key, value})
			if key == "security.protocol" || key == "flush.messages" { // other keys depend on them
				f.values[key] = cmp.Or(f.values[key], strings.ToUpper(value))
			}
			if key == "sasl.password" && value != "" || key == "sasl.jaas.config" && jaasModule.MatchString(value) {
				f.hasPassword = true
			}
			if namesCodec(key) && s.name != "consumerConfig" && s.name != "topicConfig" {
				f.values["compression.type"] = value
			}
		}
	}
	security := cmp.Or(f.values["security.protocol"], "PLAINTEXT")
	var idle []rule
	if !strings.Contains(security, "SSL") {
		f.Settings["tls"] = "off"
		idle = append(idle, rule{"ssl.*", means("unused: security.protocol has no SSL")})
	}
	if !strings.Contains(security, "SASL") {
		idle = append(idle, rule{"sasl.*", means("unused: security.protocol has no SASL")})
	}
	f.librdkafka = isOfLibrdkafka(entries)
	given := map[string]bool{}
	for _, e := range entries {
		f.applyProperty(slices.Concat(idle, sectionRules[e[0]]), e[1], e[2])
		given[e[1]] = e[0] == "" && e[2] != ""
	}
	if f.uncompressed {
		f.Settings["compression.type"] = "none"
	}
	source, defaults := "(Java's default)", javaDefaults
	if f.librdkafka {
		f.Kind, source, defaults = "librdkafka's properties", "(librdkafka's default)", f.librdkafkaDefaults()
	}
	for _, d := range defaults {
		if f.Settings[d[0]] == "" && !given[d[0]] {
			meaning, _ := setting("")(f, d[0], d[1]) // cannot fail
			f.Keys = append(f.Keys, Key{source, meaning})
		}
	}
}

// logicalLine matches a comment, or a line with those on which it goes on.
var logicalLine = regexp.MustCompile(`[ \t\f]*[#!][^\r\n]*|(?:\\\r\n|\\(?s:.)|[^\\\r\n])+`)

// parseProperties refuses the lines that are malformed, and returns the keys of the others.
func (f *File) parseProperties(text string) *properties.Properties {
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	if !utf8.ValidString(text) {
		loader.Encoding = properties.ISO_8859_1
	}
	p, err := loader.LoadBytes([]byte(text + "\n"))
	if err == nil {
		return p
	}
	f.Refused.Add(0, `write a backslash as \\`, `a line lacks its key, or a \u its four hex digits`) // err would quote the text
	p = properties.NewProperties()
	p.DisableExpansion = true
	for _, line := range logicalLine.FindAllString(text, -1) {
		if sound, err := loader.LoadBytes([]byte(line + "\n")); err == nil {
			p.Merge(sound)
		}
	}
	return p
}

// readOMB reads a driver file of the OpenMessaging Benchmark.
func (f *File) readOMB(text []byte) error {
	const hint = "want a file like those in driver-kafka/ of the OpenMessaging Benchmark"
	root, err := yamlfile.Root(text, f.name, hint)
	if err != nil || root == nil || root.Kind != yaml.MappingNode {
		return cli.Usagef(hint, "%w", cmp.Or(err, errors.New(f.name+": want keys with values")))
	}
	rules := []rule{
		{"driverClass", driverClass},
		{"replicationFactor", atLeast(1, setting("replicas"))},
		{"name reset", unused},
	}
	sections := []section{{name: "commonConfig"}, {name: "producerConfig"}, {name: "consumerConfig"}, {name: "topicConfig"}}
	for pair := range slices.Chunk(root.Content, 2) {
		key, value := pair[0].Value, pair[1]
		switch at := slices.IndexFunc(sections, func(s section) bool { return s.name == key }); {
		case value.Kind != yaml.ScalarNode || value.Style&(yaml.LiteralStyle|yaml.FoldedStyle) == yaml.FoldedStyle:
			f.Refused.Add(value.Line, hint, "%s: want one value, or lines after |", key)
		case value.Tag == "!!null":
		case at >= 0:
			sections[at].text = value.Value
		default:
			f.apply(rules, key, strings.TrimSpace(value.Value))
		}
	}
	f.readKafka("a driver file of OMB", sections...)
	return f.Refused.Err()
}

func driverClass(_ *File, _, class string) (string, error) {
	if !strings.HasSuffix(class, ".KafkaBenchmarkDriver") && !strings.HasSuffix(class, ".RedpandaBenchmarkDriver") {
		return "", errors.New("the bench can honour only KafkaBenchmarkDriver or RedpandaBenchmarkDriver")
	}
	return "--system kafka", nil
}

// setting takes the value for the named setting. The driver knows Java's names, so "" stands for the key.
func setting(name string) action {
	return func(f *File, key, value string) (string, error) {
		key = cmp.Or(name, key)
		f.Settings[key] = value
		return "--system-set " + key + "=" + value, nil
	}
}

// store keeps the value for PEM. Its flag, if it has one, names f.
func store(flag, meaning string) action {
	return func(f *File, key, value string) (_ string, err error) {
		if cmp.Or(f.values[key], value) != value {
			return "", errContradicts
		}
		if f.values[key] = value; flag != "" {
			_, err = f.set(flag, f.name)
		}
		return meaning, err
	}
}

func protocol(f *File, key, value string) (string, error) {
	if !strings.EqualFold(f.values[key], value) {
		return "", errContradicts
	}
	return strings.NewReplacer("sasl_", "a login, ", "ssl", "TLS", "plaintext", "no TLS").Replace(value), nil
}

// seed matches an address. Kafka's clients ignore what stands before ://.
var seed = regexp.MustCompile(`^(?:[\w.-]*://)?([\w.:%\[\]-]+:\d+)$`)

// addressOfJava returns HOST:PORT, or "" if item is no address.
func addressOfJava(item string) string {
	if match := seed.FindStringSubmatch(item); match != nil {
		return match[1]
	}
	return ""
}

func itemsOf(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }

func seeds(f *File, _, list string) (string, error) {
	addressOf := addressOfJava
	if f.librdkafka {
		addressOf = addressOfLibrdkafka
	}
	addresses := phrase.Each(itemsOf(list), addressOf)
	if slices.Contains(addresses, "") {
		return "", errors.New("want HOST:PORT, and several with commas")
	}
	return f.set("broker", strings.Join(addresses, ","))
}

// The parts of sasl.jaas.config. Kafka reads it with Java's StreamTokenizer, whose strings have the escapes of C.
var (
	jaasModule = regexp.MustCompile(`^(?:[\w.]+\.)?(?:Plain|Scram)LoginModule\s+(?i:required|requisite|sufficient|optional)\b`)
	jaasOption = regexp.MustCompile(`^\s*(\w+)\s*=\s*(?:"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'|([^\s"'\\;=/[:^ascii:]]+))`)
	jaasEscape = regexp.MustCompile(`\\(?:[0-3][0-7]{2}|[0-7]{1,2}|.)`)
)

func jaas(f *File, key, line string) (string, error) {
	module := jaasModule.FindString(line)
	if module == "" {
		return "", errors.New("the bench can honour only PlainLoginModule or ScramLoginModule, then required")
	}
	options, rest := map[string]string{}, line[len(module):]
	for m := jaasOption.FindStringSubmatch(rest); m != nil; m = jaasOption.FindStringSubmatch(rest) {
		options[m[1]], rest = jaasEscape.ReplaceAllStringFunc(m[2]+m[3]+m[4], unescape), rest[len(m[0]):]
	}
	delete(options, "serviceName") // of Kerberos
	if strings.Trim(rest, "; \t\n") != "" || len(options) != 2 || options["username"] == "" || options["password"] == "" {
		return "", errors.New(`want username="…" password="…"; and no other option. A line that goes on ends in \`)
	}
	meaning, errUser := user(f, key, options["username"])
	_, err := password(f, key, options["password"])
	return meaning + ", and the password", cmp.Or(errUser, err)
}

func unescape(escape string) string {
	if n, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
		return string(rune(n))
	}
	if at := strings.Index("abfnrtv", escape[1:]); at >= 0 {
		return "\a\b\f\n\r\t\v"[at : at+1]
	}
	return escape[1:]
}
