package secret

import (
	"encoding/json"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// known holds the secrets that this process has learnt. It belongs to the process, because any package may put a secret
// into an error without knowing.
var known struct {
	sync.RWMutex
	values  []string
	unknown []string // see finder
}

// Learn makes Hide mask the secrets of args, the arguments of latencydemo or matrix, and those of the environment.
func Learn(args ...string) {
	var f finder
	f.args(args)
	f.learn()
}

// LearnCommand is Learn for the recognized secrets of a shell command, and for its variables.
func LearnCommand(command string) {
	var f finder
	f.shell(command)
	f.learn()
}

func (f *finder) learn() {
	for _, variable := range os.Environ() {
		f.variable(variable)
	}
	for name := range strings.FieldsSeq(os.Getenv(HiddenEnv)) {
		f.takeLevel(name, os.Getenv(name))
	}
	for _, name := range f.variables {
		f.take(os.Getenv(name), false)
	}
	remember(*f)
}

// Remember makes Hide mask a token, a password, or USER:PASSWORD.
func Remember(token string) {
	var f finder
	f.take(token, false)
	f.takeCredentials(token, false)
	remember(f)
}

func remember(f finder) {
	known.Lock()
	defer known.Unlock()
	known.values = withSpellings(known.values, f.values)
	known.unknown = withSpellings(known.unknown, f.unknown)
}

// withSpellings returns list and the ways in which a text may spell each of values, longest first.
func withSpellings(list, values []string) []string {
	list = slices.Clone(list)
	for _, value := range values {
		if _, err := strconv.Atoi(value); err == nil && len(value) < 4 {
			continue // a text is full of small numbers
		}
		inGo := strconv.Quote(value)
		inJSON, _ := json.Marshal(value) // cannot fail: a string
		decoded, _ := url.PathUnescape(value)
		spellings := []string{
			value, decoded, url.QueryEscape(value), inGo[1 : len(inGo)-1], string(inJSON[1 : len(inJSON)-1]),
			strings.ReplaceAll(value, "'", `'\''`),
		}
		for _, s := range spellings {
			if strings.Trim(s, "* ") != "" && !slices.Contains(list, s) {
				list = append(list, s)
			}
		}
	}
	slices.SortStableFunc(list, longestFirst)
	return list
}

func longestFirst(a, b string) int { return len(b) - len(a) }

// Hide returns text with the credentials of addresses masked, and every secret that this process has learnt. The secrets
// of args, a command line as for Args, are masked too.
func Hide(text string, args ...string) string {
	known.RLock()
	values := known.values
	known.RUnlock()
	var f finder
	if f.args(args); len(f.values) > 0 {
		values = withSpellings(values, f.values)
	}
	text = sealKnown(text)
	for _, value := range values {
		text = maskValue(text, value)
	}
	return f.addresses(text, false)
}

// HideOutput is Hide for what a command of the user has printed. It also masks the longer of the words and values that are
// masked in such a command. Our own texts never hold these, and a value such as "stream" would garble them.
func HideOutput(text string, args ...string) string {
	var f finder
	f.args(args)
	known.RLock()
	values := withSpellings(known.unknown, f.unknown)
	known.RUnlock()
	text = Hide(text, args...)
	for _, value := range values {
		if len(value) >= longEnough {
			text = maskValue(text, value)
		}
	}
	return text
}

// HideEach returns a copy of texts in which Hide has masked each.
func HideEach(texts []string, args ...string) []string {
	hidden := slices.Clone(texts)
	for i, text := range texts {
		hidden[i] = Hide(text, args...)
	}
	return hidden
}

// longEnough is the length from which a value seldom occurs in a text by chance.
const longEnough = 6

// maskValue masks value in text. A short value is masked only as a whole word, or the password "at" would garble "rate".
func maskValue(text, value string) string {
	if len(value) >= longEnough || !strings.Contains(text, value) {
		return strings.ReplaceAll(text, value, Mask)
	}
	var masked strings.Builder
	for i := 0; i < len(text); {
		if strings.HasPrefix(text[i:], value) && !isAlphanumeric(text, i-1) && !isAlphanumeric(text, i+len(value)) {
			masked.WriteString(Mask)
			i += len(value)
		} else {
			masked.WriteByte(text[i])
			i++
		}
	}
	return masked.String()
}

func isAlphanumeric(text string, i int) bool {
	if i < 0 || i >= len(text) {
		return false
	}
	c := text[i]
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}
