package pairwise_test

import (
	"maps"
	"regexp"
	"strings"
	"testing"
)

// remedies say what a user does about a refusal. The first whose pattern matches its text and hint applies.
var remedies = []struct {
	pattern *regexp.Regexp
	apply   func(f flags, match []string)
}{
	{regexp.MustCompile(`hint: try the run without ([^;]+)`), func(f flags, match []string) {
		for word := range strings.FieldsSeq(match[1]) {
			delete(f, strings.Trim(word, "-,"))
		}
	}},
	{regexp.MustCompile(`hint: .*leave --([a-z-]+)(?: and --([a-z-]+))? out`), leaveOut},
	{regexp.MustCompile(`--([a-z-]+).* hint: leave the flag out`), leaveOut},
	{regexp.MustCompile(`hint: .*?use --([a-z-]+) (\S+)$`), set},
	{regexp.MustCompile(`hint: .* first, and then use --([a-z-]+)`), leaveOut},
	{regexp.MustCompile(`hint: .*?(limit) .* as '(.+?)'`), set},
	{regexp.MustCompile(`hint: add --rate`), func(f flags, _ []string) { f["rate"] = "300" }},
	// Where flags of the case exclude each other, the text must begin with one that the user can give up.
	{regexp.MustCompile(`--([a-z-]+).* hint: .*(?:--help-all|change it)`), leaveOut},
}

func leaveOut(f flags, match []string) {
	for _, name := range match[1:] {
		delete(f, name)
	}
}

func set(f flags, match []string) { f[match[1]] = match[2] }

// accepts reports whether the command plans to run with the flags. If it refuses them, its hints must lead to flags that it accepts.
func (c command) accepts(t *testing.T, given flags) bool {
	t.Helper()
	const exitUsage, mostHints = 2, 4
	dir, f := t.TempDir(), maps.Clone(given)
	for hints := 0; ; hints++ {
		a := call(t, dir, c.words, append(f.args(), "--dry-run")...)
		if a.code == 0 {
			return hints == 0
		}
		if a.code != exitUsage || hints == mostHints || !follow(a.stderr, f) {
			t.Fatalf("want a plan, or a hint that leads to one; after %d hints, %v", hints, a)
		}
	}
}

// follow changes f as the refusal advises, and reports whether that has made a difference.
func follow(refusal string, f flags) bool {
	before, line := maps.Clone(f), strings.Join(strings.Fields(refusal), " ")
	for _, r := range remedies {
		if match := r.pattern.FindStringSubmatch(line); match != nil {
			r.apply(f, match)
			break
		}
	}
	return !maps.Equal(before, f)
}
