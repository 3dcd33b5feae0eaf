package settings

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Markdown generates docs/configuration.md: a table of the settings in each section, and a table of the unsupported names.
// TestMarkdownIsTheTable checks that the file is up to date, and regenerates it when run with -rewrite.
func Markdown() string {
	var b strings.Builder
	b.WriteString(`# Configuration

<!-- Made of the settings table by: go test ./internal/settings -run TestMarkdown -rewrite -->

Every setting has a default, a key in YAML and an environment variable. Values come from the default, the YAML file
(` + "`--config FILE`" + ` or ` + "`" + ConfigEnv + "`" + `), the environment and flags. A later one of these overrides an earlier
one. The file has lines of ` + "`key: value`" + `, without the sections below. An unknown name or an invalid value is an error.
` + "`/stats`" + ` of a broker and the record of every trial show the value of each setting, and where it came from.

Sizes are bytes: ` + "`65536`, `64KiB`, `16MiB`, `10MB`" + `. In a grid, a setting is the factor SECTION.KEY. On the command
line of latencydemo, write ` + "`--SECTION-set KEY=VALUE`" + `. [backpressure.md](backpressure.md) explains the checkpoints.
`)
	for _, s := range []struct{ section, heading string }{
		{"broker", "## Broker\n\nThese apply to brokerd and to the broker of a trial."},
		{"client", "## Client\n\nThese apply to publishers and subscribers."},
		{"transport", "## Transport\n\nThese apply to the broker and to clients."},
	} {
		fmt.Fprintf(&b, "\n%s\n\n| key | variable | default | takes | meaning |\n|---|---|---|---|---|\n", s.heading)
		for _, k := range Keys() {
			if k.Section != s.section {
				continue
			}
			fmt.Fprintf(&b, "| `%s` | `%s` | %s | %s | %s |\n",
				k.Name, k.Env, escapeCell(codeOrDash(k.Default)), escapeCell(k.validValues()), escapeCell(k.Help))
		}
	}
	b.WriteString("\n## Names that are refused\n\n" +
		"These settings of the original Felix are not supported with quic-go. Using one is an error in every layer, because a\n" +
		"setting that is silently ignored would mislead whoever tunes it.\n\n| variable | instead |\n|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(refused)) {
		fmt.Fprintf(&b, "| `%s` | %s |\n", name, escapeCell(refused[name]))
	}
	return b.String()
}

// validValues describes the values that the setting accepts, for example "ms, 1 to 3600000".
func (k *Key) validValues() string {
	switch {
	case len(k.Choices) > 0:
		return "`" + strings.Join(k.Choices, "`, `") + "`"
	case k.isBool():
		return "`true`, `false`"
	case k.form != "":
		return formText[k.form]
	case k.min == math.MinInt64 && k.max == math.MaxInt64: // no bounds
		return k.Unit
	case k.Unit == "":
		return k.bounds()
	}
	return k.Unit + ", " + k.bounds()
}

// formText describes each value of Key.form to the user.
var formText = map[string]string{
	"address":  "host:port",
	"loopback": "host:port of loopback",
	"scopes":   "list of tenant/namespace/name",
	"tenants":  "tenant: file, or tenant:file in a variable",
}

// bounds describes the range of an integer setting, for example "4KiB to 1GiB" or "at least 1".
func (k *Key) bounds() string {
	format := func(n int64) string {
		if k.Unit == "bytes" {
			return FormatSize(n)
		}
		return strconv.FormatInt(n, 10)
	}
	prefix := ""
	if k.zeroAllowed {
		prefix = "0, or "
	}
	if k.max == math.MaxInt64 {
		return prefix + "at least " + format(k.min)
	}
	return prefix + format(k.min) + " to " + format(k.max)
}

// codeOrDash formats s as inline code, or returns a dash if s is empty.
func codeOrDash(s string) string {
	if s == "" {
		return "–"
	}
	return "`" + s + "`"
}

// escapeCell escapes s for use in a Markdown table.
func escapeCell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }
