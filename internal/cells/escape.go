package cells

import (
	"strings"
	"unicode"
)

// Clean makes text safe to print by replacing control characters with spaces. Reports include text read from files, which
// could otherwise break a table's lines or send escape sequences to the terminal.
func Clean(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

// Escape escapes the characters that Markdown would interpret, so that text is rendered literally.
func Escape(text string) string {
	return strings.NewReplacer(
		"&", "&amp;", "<", "&lt;",
		"|", `\|`, "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "`", "\\`",
	).Replace(text)
}
