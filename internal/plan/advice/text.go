package advice

import (
	"strings"

	"felix/internal/small/phrase"
)

// Spelling is how the user has described the case.
type Spelling int

const (
	AsFlags Spelling = iota // --total 300000 --system-set qos=1
	AsGrid                  // total: 300000 and system.qos: 1 in the grid
)

const between = "; or "

// Text returns what can follow the word "try", such as "--load saturate without --rate; or a faster disk".
func (a Advice) Text(s Spelling) string {
	return strings.Join(phrase.Each(a, func(w Way) string { return w.text(s) }), between)
}

// Hint is Text for advice whose sentences have a verb of their own: "try --lead 8MiB; or raise the server's limit".
func (a Advice) Hint(s Spelling) string {
	texts := phrase.Each(a, func(w Way) string { return w.text(s) })
	for i, w := range a {
		if len(w.Change) > 0 && (i == 0 || len(a[i-1].Change) == 0) {
			texts[i] = "try " + texts[i]
		}
	}
	return strings.Join(texts, between)
}

func (w Way) text(s Spelling) string {
	if len(w.Change) == 0 {
		return w.Text
	}
	var set, removed []string
	for _, e := range w.Change {
		switch {
		case s == AsGrid && e.Level == "":
			removed = append(removed, e.Factor)
		case s == AsGrid:
			set = append(set, e.Factor+": "+e.Level)
		case e.Level == "":
			removed = append(removed, strings.Join(e.Args(), " "))
		default:
			set = append(set, phrase.Shell(e.Args()...))
		}
	}
	var text string
	switch {
	case len(set) == 0:
		text = phrase.Either(s == AsGrid, "the grid", "the run")
	case s == AsGrid:
		text = phrase.List(set) + " in the grid"
	default:
		text = strings.Join(set, " ")
	}
	if len(removed) > 0 {
		text += " without " + phrase.List(removed)
	}
	if w.Text != "" {
		text += ", " + w.Text
	}
	return text
}

// Args returns the edit as arguments of a command. Of a removal, that is the flag alone, and the key of a setting.
func (e Edit) Args() []string {
	if section, key, isSetting := strings.Cut(e.Factor, "."); isSetting {
		return []string{"--" + section + "-set", key + phrase.Either(e.Level == "", "", "="+e.Level)}
	}
	flag := "--" + strings.ReplaceAll(e.Factor, "_", "-")
	if e.Level == "" || e.Level == "true" {
		return []string{flag}
	}
	return []string{flag, e.Level}
}
