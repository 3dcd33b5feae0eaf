package cells

import (
	"strings"
	"unicode"
)

// Clean replaces control characters by spaces. Names and reasons come from files, and could break lines or control a
// terminal.
func Clean(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

// Escape escapes the characters that Markdown would interpret.
func Escape(text string) string {
	return strings.NewReplacer(
		"&", "&amp;", "<", "&lt;",
		"|", `\|`, "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "`", "\\`",
	).Replace(text)
}
