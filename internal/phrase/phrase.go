// Package phrase makes small parts of messages for people: counts, short ids, lists and shell commands.
package phrase

import (
	"fmt"
	"slices"
	"strings"
)

// Count returns "1 trial" or "2 trials".
func Count[T int | int64](n T, noun string) string { return Plural(n, noun, noun+"s") }

// Plural is like Count, for words whose plural does not just add an s.
func Plural[T int | int64](n T, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// ShortHash returns the first 12 characters of a commit id or a digest.
func ShortHash(hash string) string { return hash[:min(len(hash), 12)] }

// FirstFew returns the first n texts. If there are more, it adds one that says how many.
func FirstFew(texts []string, n int) []string {
	if len(texts) <= n {
		return texts
	}
	return append(slices.Clone(texts[:n]), fmt.Sprintf("and %d more", len(texts)-n))
}

// Distinct returns each text once, in their order. The result is never nil, so JSON shows it as a list.
func Distinct(texts []string) []string {
	out := []string{}
	for _, text := range texts {
		if !slices.Contains(out, text) {
			out = append(out, text)
		}
	}
	return out
}

// Shell joins words for a POSIX shell, in quotes where they need some.
func Shell(words ...string) string {
	const harmless = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@%+,="
	var quoted []string
	for _, word := range words {
		if word == "" || strings.Trim(word, harmless) != "" { // it has other characters
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		quoted = append(quoted, word)
	}
	return strings.Join(quoted, " ")
}
