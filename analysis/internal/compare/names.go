package compare

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/cells"
)

// commonName returns the name under which a cell (the runs of one benchmark case) appears in a comparison. Names consist of
// factor=value words, such as "payload=256 fanout=10". The name comes from the Names of either side. If neither side names
// the cell, or the sides disagree, commonName falls back to the cell's key, which has the same form.
func commonName(c *cells.Cell, base, head Side) string {
	baseName, headName := base.Names[c.Key], head.Names[c.Key]
	name := cmp.Or(baseName, headName, c.Key)
	sidesDisagree := baseName != "" && headName != "" && baseName != headName
	if sidesDisagree {
		name = c.Key
	}
	return c.Qualify(name)
}

// nameOf returns the name of one of the side's cells.
func (s Side) nameOf(c *cells.Cell) string { return commonName(c, s, s) }

// withoutFactors removes the given factors from name. For example, "payload=256 fanout=10" without payload is "fanout=10".
func withoutFactors(name string, factors []string) string {
	words := slices.DeleteFunc(strings.Fields(name), func(word string) bool {
		factor, _, _ := strings.Cut(word, "=")
		return slices.Contains(factors, factor)
	})
	return strings.Join(words, " ")
}

// shortenNames removes the words that all cell names share from c.Rows and c.Missing, and stores them in c.Shared.
func (c *Comparison) shortenNames() {
	var names []string
	for _, r := range c.Rows {
		names = append(names, r.Cell)
	}
	for _, m := range c.Missing {
		names = append(names, m.Cell)
	}
	short, shared := cells.ShortNames(names)
	for i := range c.Rows {
		c.Rows[i].Cell = short[i]
	}
	for i := range c.Missing {
		c.Missing[i].Cell = short[len(c.Rows)+i]
	}
	c.Shared = shared
}
