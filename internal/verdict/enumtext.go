package verdict

import (
	"fmt"
	"slices"
	"strings"
)

// The enumerations of this package, such as Outcome, appear as text in JSON and in messages. Each
// has a slice of texts, indexed by value.

// textOf returns texts[i], or a text such as "7?" for an invalid value.
func textOf(texts []string, i int) string {
	if i < len(texts) {
		return texts[i]
	}
	return fmt.Sprintf("%d?", i)
}

// parse sets *value to the index of text in texts. If text is unknown, the error names the field
// and lists the valid texts.
func parse[T ~uint8](value *T, field string, texts []string, text []byte) error {
	i := slices.Index(texts, string(text))
	if i < 0 {
		return fmt.Errorf("%s %q: want %s", field, text, oneOf(texts))
	}
	*value = T(i)
	return nil
}

// oneOf joins choices for a message: "a, b or c".
func oneOf(texts []string) string {
	if len(texts) < 2 {
		return strings.Join(texts, "")
	}
	last := len(texts) - 1
	return strings.Join(texts[:last], ", ") + " or " + texts[last]
}
