package contrast

import (
	"slices"
	"strings"

	"felix/internal/display"
)

// Sides holds what people call base and head if these are two servers, such as "nats" and "redis", rather than an old and a
// new version of one. The zero value stands for versions, and renames nothing.
type Sides struct{ Base, Head string }

// Named reports whether the sides have names of their own.
func (s Sides) Named() bool { return s != Sides{} }

// Rename replaces the words "base" and "head" in a sentence, except within quotes and as the value of a flag.
func (s Sides) Rename(sentence string) string {
	if !s.Named() {
		return sentence
	}
	names := map[string]string{"base": s.Base, "head": s.Head, "base/head": s.Base + "/" + s.Head}
	words := strings.Split(sentence, " ")
	quoted, afterFlag := false, false
	for i, word := range words {
		bare := strings.Trim(word, "(),;:.")
		if name, ok := names[bare]; ok && !quoted && !afterFlag {
			words[i] = strings.Replace(word, bare, name, 1)
		}
		quoted = quoted != (strings.Count(word, `"`)%2 == 1)
		afterFlag = strings.HasPrefix(word, "--")
	}
	return strings.Join(words, " ")
}

// RenameAll applies Rename to a copy of the sentences.
func (s Sides) RenameAll(sentences []string) []string {
	renamed := slices.Clone(sentences)
	for i := range renamed {
		renamed[i] = s.Rename(renamed[i])
	}
	return renamed
}

// RenameScreen applies Rename to the reasons, the headings of the tables, and the remarks.
func (s Sides) RenameScreen(screen display.Screen) display.Screen {
	screen.Reasons, screen.Table.Header = s.RenameAll(screen.Reasons), s.RenameAll(screen.Table.Header)
	screen.Details, screen.Remarks = slices.Clone(screen.Details), slices.Clone(screen.Remarks)
	for i := range screen.Details {
		screen.Details[i].Header = s.RenameAll(screen.Details[i].Header)
	}
	for i := range screen.Remarks {
		if r := &screen.Remarks[i]; !r.Command {
			r.Label, r.Text = s.Rename(r.Label), s.Rename(r.Text)
		}
	}
	return screen
}
