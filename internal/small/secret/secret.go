// Package secret finds the secrets in what a user gives the bench, and masks them.
//
// A secret is one of these:
//
//   - the credentials in an address, as in alice:s3cret@host:4222;
//   - the query of a WebSocket's URL, and its path unless that is a usual one;
//   - the content of a token file;
//   - the value of a variable or of a server's option, if its name is like token, secret, pass or auth;
//   - any other word of --serve or --build, unless it is known to be harmless;
//   - the value of env.NAME, unless it is harmless or a plain level of a comparison; see Labels;
//   - all but the program's name in the commands of --setup, --launch and --fault; see Seal.
//
// In a command line the position shows what is secret, so Args and Command need no other knowledge. In free text, such as
// an error or the output of a server, only the value does. A process therefore first learns its secrets with Learn, and
// Hide then masks them in any text. Pack and Script keep secrets out of the argv of a child, which every user of the
// machine can read.
package secret

import (
	"regexp"
	"strings"
)

// Mask stands in place of a secret.
const Mask = "***"

var (
	secretName = regexp.MustCompile(`token|secret|pass|auth|credential|(api|access|private)[-_]?key`)
	// lookalike matches the words that contain a part of secretName by chance.
	lookalike = regexp.MustCompile(`author($|[^i])|authority|bypass|compass|passive|passthr`)
	// placeName matches names whose value only tells where a secret is, or whose it is.
	placeName = regexp.MustCompile(`(file|dir|path|sock|jwks|tenant|tenant_id)$`)
)

// IsName reports whether a variable or an option of this name holds a secret.
func IsName(name string) bool {
	name = strings.ToLower(name)
	return secretName.MatchString(name) && !placeName.MatchString(name) &&
		secretName.MatchString(lookalike.ReplaceAllString(name, " "))
}

// harmlessName matches the variables that tune a runtime or a compiler, and those that name a place.
var harmlessName = regexp.MustCompile(`^(GO(GC|MAXPROCS|MEMLIMIT|DEBUG|TRACEBACK|OS|ARCH|AMD64|EXPERIMENT|TOOLCHAIN)|` +
	`RUST_(LOG|BACKTRACE)|TOKIO_WORKER_THREADS|KAFKA_HEAP_OPTS|TZ|LANG|LC_ALL|TMPDIR|(\w+_)?(FILE|DIR|PATH))$`)

// isSwitch reports whether value only turns something on or off, as in --auth=false.
func isSwitch(value string) bool {
	switch strings.ToLower(value) {
	case "", "0", "1", "true", "false", "yes", "no", "on", "off", "none":
		return true
	}
	return false
}

// finder masks secrets by their position, and collects what it has masked.
type finder struct {
	onlyRecognized bool // it leaves what is merely not known to be harmless

	values    []string // the secrets
	variables []string // the variables from which a shell command takes secrets, as PW in --pass "$PW"

	inShell bool     // the text is a command for a shell, whose words may set variables
	unknown []string // the words and values that are neither known secrets nor known to be harmless

	dirs         []string          // where a file that a word names may be, besides the working directory
	ignoresFiles bool              // a word is not harmless for naming a file that exists
	labels       map[string]string // of the variables of the arms; see LabelsOfSides
}

var (
	// reference matches a word for which the shell inserts something else: $PW, ${PW} or $(cat file). The word ends
	// after the $ of an unquoted $(.
	reference = regexp.MustCompile(`^(?:\$(\w+)|\$\{(\w+)\}|\$|\$\(.*\)|` + "`.*`" + `)$`)
	// placeholder matches what latencydemo fills into --serve, as {key} or {dir}/users.
	placeholder = regexp.MustCompile(`^(:?\{(host|port[2-9]?|pprof|cert|key)\})+$|^\{dir\}`)
)

// take collects a value that stands in the position of a secret, and reports whether it must be masked. expands tells
// whether a shell expands the value.
func (f *finder) take(value string, expands bool) bool {
	if IsLabel(value) || isSwitch(value) || placeholder.MatchString(value) {
		return false
	}
	if m := reference.FindStringSubmatch(value); expands && m != nil {
		f.variables = append(f.variables, m[1]+m[2])
		return false
	}
	f.values = append(f.values, value)
	return true
}

// takeUnknown is take for the value of a variable whose name does not tell whether it is a secret.
func (f *finder) takeUnknown(value string, expands bool) bool {
	var found finder
	masks := found.take(value, expands)
	f.unknown = append(f.unknown, found.values...)
	return masks
}

// takeCredentials is take for the part of an address before the @: USER:PASSWORD, or a token.
func (f *finder) takeCredentials(credentials string, expands bool) bool {
	_, password, hasUser := strings.Cut(credentials, ":")
	if !hasUser {
		return f.take(credentials, expands)
	}
	if isSwitch(password) && password != "" { // here it is a poor password, and no switch
		return true
	}
	return f.take(password, expands)
}

// addressForms match an address with credentials. The group is the credentials.
var addressForms = []*regexp.Regexp{
	regexp.MustCompile(`://([^\s/]+)@`),
	regexp.MustCompile(`(?:^|[\s"'=,(])([^\s"'=,(/:@]*:[^\s/]+)@[\w\[{$]`), // USER:PASSWORD@HOST
	regexp.MustCompile(`(?:^|[\s"'=,(])([^\s"'=,(/:@]+)@[\w.\-{}]+:(?:\d+\b|\{port\})`),
}

// addresses masks the credentials of the addresses in text.
func (f *finder) addresses(text string, expands bool) string {
	if !strings.Contains(text, "@") || strings.Contains(text, "@sha256:") && !strings.Contains(text, " ") {
		return text // the second is a container image, as nats:2@sha256:…
	}
	for _, form := range addressForms {
		text = maskGroup(form, text, func(groups []string) bool { return f.takeCredentials(groups[1], expands) })
	}
	return text
}

// A name and a value inside a word: in a list or the query of a URL, and in JSON.
var (
	listPair = regexp.MustCompile(`(?:^|[,;&?])([\w.-]+)=([^\s,;&?]+)`)
	jsonPair = regexp.MustCompile(`"([\w.-]+)"\s*:\s*"((?:[^"\\]|\\.)+)"`)
)

// inside masks the secrets that are a part of word.
func (f *finder) inside(word string, expands bool) string {
	return f.pairs(jsonPair, f.pairs(listPair, f.addresses(word, expands), expands), expands)
}

// pairs masks the values of those matches of form whose name is that of a secret.
func (f *finder) pairs(form *regexp.Regexp, text string, expands bool) string {
	return maskGroup(form, text, func(groups []string) bool { return IsName(groups[1]) && f.take(groups[2], expands) })
}

// maskGroup masks the last group of those matches of form for which isSecret is true.
func maskGroup(form *regexp.Regexp, text string, isSecret func(groups []string) bool) string {
	var masked strings.Builder
	done := 0
	for _, at := range form.FindAllStringSubmatchIndex(text, -1) {
		var groups []string
		for i := 0; i < len(at); i += 2 {
			groups = append(groups, text[at[i]:at[i+1]])
		}
		if isSecret(groups) {
			masked.WriteString(text[done:at[len(at)-2]] + Mask)
			done = at[len(at)-1]
		}
	}
	return masked.String() + text[done:]
}
