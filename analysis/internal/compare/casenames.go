package compare

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/cells"
)

// This file names the cells of a comparison. A cell holds the trials of one benchmark case, and its
// name lists the parameters of the case as factor=value words, such as "payload=256 fanout=10".

// nameOf returns the name that the side gives to c. The cell's key, which has the same form, is the
// fallback.
func (s Side) nameOf(c *cells.Cell) string {
	return c.Qualify(cmp.Or(s.Names[c.Key], c.Key))
}

// commonName returns the name of c in a comparison of two sides. If they name it differently, neither
// name is used, but the cell's key.
func commonName(c *cells.Cell, base, head Side) string {
	baseName, headName := base.Names[c.Key], head.Names[c.Key]
	switch {
	case baseName == "":
		return head.nameOf(c)
	case headName == "" || headName == baseName:
		return base.nameOf(c)
	}
	return c.Qualify(c.Key)
}

// withoutFactors removes the given factors from name. For example, "payload=256 fanout=10" without
// payload is "fanout=10".
func withoutFactors(name string, factors []string) string {
	words := slices.DeleteFunc(strings.Fields(name), func(word string) bool {
		factor, _, _ := strings.Cut(word, "=")
		return slices.Contains(factors, factor)
	})
	return strings.Join(words, " ")
}

// shortenNames removes the words that all cell names share from c.Rows and c.Missing, and stores them
// in c.Shared.
func (c *Comparison) shortenNames() {
	var names []string
	for _, r := range c.Rows {
		names = append(names, r.Cell)
	}
	for _, m := range c.Missing {
		names = append(names, m.Cell)
	}
	short, shared := cells.ShortNames(names)
	rowNames := short[:len(c.Rows)]
	missingNames := short[len(c.Rows):]
	for i := range c.Rows {
		c.Rows[i].Cell = rowNames[i]
	}
	for i := range c.Missing {
		c.Missing[i].Cell = missingNames[i]
	}
	c.Shared = shared
}
