package export

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// uniqueNames returns one name per cell, unique among the cells with valid trials. The build id or cell
// id is appended only to resolve a conflict, so a cell normally keeps its name from build to build.
func (s *Set) uniqueNames() []string {
	names := make([]string, len(s.Cells))
	for i := range s.Cells {
		names[i] = s.caseName(&s.Cells[i])
	}
	s.disambiguate(names, func(c *cells.Cell) string { return " build=" + buildID(&c.Build) })
	s.disambiguate(names, func(c *cells.Cell) string { return " cell=" + c.ID })
	return names
}

// caseName names what a cell measures. Cells of different builds or settings can have the same name.
func (s *Set) caseName(c *cells.Cell) string {
	name := cmp.Or(s.Names[c.Key], c.Key)
	if c.Arm != "" { // the side of an A/B comparison, such as "base" or "head"
		name += " arm=" + c.Arm
	}
	return c.Qualify(name)
}

// disambiguate appends suffixOf(cell) to each name that several cells share, provided that their
// suffixes are not all equal.
func (s *Set) disambiguate(names []string, suffixOf func(*cells.Cell) string) {
	suffixes := map[string][]string{} // distinct suffixes per name
	for i, name := range names {
		if s.Cells[i].N == 0 {
			continue // cells without valid trials are not exported
		}
		if suffix := suffixOf(&s.Cells[i]); !slices.Contains(suffixes[name], suffix) {
			suffixes[name] = append(suffixes[name], suffix)
		}
	}
	for i, name := range names {
		if len(suffixes[name]) > 1 {
			names[i] += suffixOf(&s.Cells[i])
		}
	}
}

// buildID returns a short prefix of the most specific id known for a build.
func buildID(b *runrecord.Build) string {
	const shortIDLen = 9
	for _, id := range []*string{b.TreeDigest, b.BinarySHA256, b.Commit} {
		if id != nil && *id != "" {
			return (*id)[:min(len(*id), shortIDLen)]
		}
	}
	return "unknown"
}

// oneWord replaces the spaces in a name with separator, and control characters and commas with "_".
// With the separator "/", "payload=256 batch=1" becomes "payload=256/batch=1".
func oneWord(name, separator string) string {
	const asciiDelete = 0x7f
	joined := strings.Join(strings.Fields(name), separator)
	return strings.Map(func(r rune) rune {
		isControl := r <= ' ' || r == asciiDelete
		if isControl || r == ',' {
			return '_'
		}
		return r
	}, joined)
}

// sourceText names the measured source code by its commit and the digest of its files.
func sourceText(c *cells.Cell) string {
	commit := optional.Text(c.Build.Commit)
	if optional.OrZero(c.Build.Dirty) { // the working tree had uncommitted changes
		commit += "-DIRTY"
	}
	return fmt.Sprintf("commit %s tree %s", commit, optional.Text(c.Build.TreeDigest))
}
