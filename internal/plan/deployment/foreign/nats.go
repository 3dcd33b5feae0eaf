package foreign

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/small/secret"
	"felix/internal/small/yamlfile"
)

var natsRules = []rule{
	{"url", natsURL},
	{"user", user},
	{"password token", password},
	{"creds", fileOf("creds")},
	{"nkey", fileOf("nkey")},
	{"cert", fileOf("tls-cert")},
	{"key", fileOf("tls-key")},
	{"ca", fileOf("tls-ca")},
	{"tls_first", oneOf(tlsFirst, "true")},
	{"name description color_scheme jetstream_event_prefix windows_cert_match_by", unused},
}

// natsContext returns the keys of a context that have a value, or nil if text is no context.
//
// A target file of the bench may be JSON too, and has some of the same keys. But it has no empty value, and its token is a file.
func (f *File) natsContext(text []byte, ours func(string) bool) map[string]string {
	if object := (map[string]any{}); json.Unmarshal(text, &object) == nil { // YAML forgives more, but lacks some escapes
		text, _ = json.Marshal(object) // cannot fail
	}
	root, err := yamlfile.Root(text, f.name, "")
	if err != nil || root == nil || root.Kind != yaml.MappingNode || root.Style != yaml.FlowStyle {
		return nil
	}
	context, isOurs, isTheirs := map[string]string{}, true, false
	for pair := range slices.Chunk(root.Content, 2) {
		key, value := strings.ToLower(pair[0].Value), pair[1]
		known := find(natsRules, key) != nil
		if !known && ours(key) {
			return nil
		}
		if value.Value != "" && value.Tag != "!!null" && (value.Value != "false" || key != "tls_first") {
			context[key] = value.Value
		}
		isOurs, isTheirs = isOurs && ours(key) && context[key] != "", isTheirs || known && key != "name"
	}
	if _, err := os.Stat(f.path(cmp.Or(context["token"], "."))); !isTheirs || isOurs && err == nil {
		return nil
	}
	return context
}

// indirect matches a reference to a store of secrets, and a secret where the name of a file belongs.
var indirect = regexp.MustCompile(`^(op|nsc|env|file)://|^data:|-----BEGIN|^S[A-Z2-7]{57}$`)

func (f *File) readNATS(context map[string]string) {
	f.Kind, f.values = "a context of the nats command", context
	context["url"] = cmp.Or(context["url"], "nats://127.0.0.1:4222")
	for _, key := range []string{"creds", "nkey", "cert", "key", "ca"} {
		if path, given := context[key]; given {
			context[key] = expandPath(path)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(context)) {
		if indirect.MatchString(context[key]) {
			f.Refused.Add(0, "give a password or a token itself, and the others as files", "%s: the bench cannot read this form", key)
		} else {
			f.apply(natsRules, key, context[key])
		}
	}
}

func tlsFirst(f *File, key, _ string) (string, error) { return setting("")(f, key, "on") }

// expandPath replaces variables, and then a leading ~, as the nats command does.
func expandPath(path string) string {
	path = os.ExpandEnv(path)
	home, err := os.UserHomeDir()
	if rest, inHome := strings.CutPrefix(path, "~"); inHome && err == nil {
		return home + rest
	}
	return path
}

// ResolveScheme says what a scheme means to the system's own clients. For those of NATS, nats:// does not rule TLS out: they use
// it if they are given a certificate, and they upgrade to it if the server demands it.
func ResolveScheme(scheme string, hasCertificates bool) (resolved string, mayUpgrade bool) {
	if scheme == "nats" && hasCertificates {
		return "tls", false
	}
	return scheme, scheme == "nats"
}

// natsURL chooses TLS where the nats command does, which is also for nats:// with a certificate.
func natsURL(f *File, _, list string) (string, error) {
	scheme := "nats://"
	if f.values["ca"]+f.values["cert"]+f.values["tls_first"] != "" || strings.Contains(list, "tls://") {
		scheme = "tls://"
	}
	urls := secret.SplitAddresses(list)
	for i, url := range urls {
		if urls[i] = strings.TrimPrefix(strings.TrimSpace(url), "nats://"); !strings.Contains(urls[i], "://") {
			urls[i] = scheme + urls[i]
		}
	}
	return f.set("broker", strings.Join(urls, ","))
}
