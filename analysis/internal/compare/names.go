package compare

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/cells"
)

// commonName returns the name that the grids of both sides give the cell, such as "payload=256 fanout=10". Each word tells the
// level of a factor. Without a name, or if the grids use different ones, it returns the key of the case, which has such words
// too.
func commonName(c *cells.Cell, base, head Side) string {
	inBase, inHead := base.Names[c.Key], head.Names[c.Key]
	name := cmp.Or(inBase, inHead, c.Key)
	if inBase != "" && inHead != "" && inBase != inHead {
		name = c.Key
	}
	return c.Qualify(name)
}

// nameOf returns the name of one of the side's cells.
func (s Side) nameOf(c *cells.Cell) string { return commonName(c, s, s) }

// withoutFactors removes the words of the given factors from a name.
func withoutFactors(name string, factors []string) string {
	words := slices.DeleteFunc(strings.Fields(name), func(word string) bool {
		factor, _, _ := strings.Cut(word, "=")
		return slices.Contains(factors, factor)
	})
	return strings.Join(words, " ")
}

// shortenNames moves the words that all cells' names share from the rows to c.Shared.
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
