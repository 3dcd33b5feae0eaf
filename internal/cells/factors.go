package cells

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"cmp"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// factor is a property in which cells can differ, such as payload=256 or the commit. The value of a factor is its level.
type factor struct {
	name    string
	head    string // column heading; "" means the name
	levelOf func(*Cell) string
	ofCase  bool   // describes the case, as the names of a grid's cells do; the others describe how it was measured
	usual   string // the level that is not worth mentioning when all cells have it
}

// shortHeads are the column headings of factors with long names.
var shortHeads = map[string]string{"publishers": "pubs", "pub_conns": "conns", "pub_streams_per_conn": "q/conn"}

// caseFactors returns the factors of the case, in the order of its key.
func caseFactors(cells []Cell) []factor {
	var factors []factor
	defaults := workload.NewCase()
	for i := range workload.Factors {
		w := &workload.Factors[i]
		f := factor{name: w.Name, head: shortHeads[w.Name], levelOf: func(c *Cell) string { return cmp.Or(w.Level(&c.Case.Case), "-") }}
		if !w.Main { // main factors are always worth mentioning
			f.usual = cmp.Or(w.Default(&defaults), "-")
		}
		if w.Name == "sub_conns" {
			// By default each subscriber has its own connection. The number of subscribers would hide that cells share this.
			f.usual = "each"
			f.levelOf = func(c *Cell) string {
				if level := w.Level(&c.Case.Case); level != w.Default(&c.Case.Case) {
					return level
				}
				return "each"
			}
		}
		factors = append(factors, f)
	}
	factors = append(factors, factor{
		name: "send_window", usual: strconv.Itoa(workload.DefaultSendWindow),
		levelOf: func(c *Cell) string { return strconv.FormatInt(c.Case.SendWindow, 10) },
	})
	for _, size := range workload.SizeFactors {
		factors = append(factors, factor{name: size, usual: "-", levelOf: func(c *Cell) string { return LevelInName(c.Key, size) }})
	}
	for _, section := range workload.Sections { // settings, such as those of the broker
		settings := func(c *Cell) map[string]string { return *section.SettingsOf(&c.Case.Case) }
		for _, k := range unionOfKeys(cells, settings) {
			factors = append(factors, factor{name: section.Name + "." + k, usual: "default", levelOf: func(c *Cell) string {
				return orElse(settings(c), k, "default")
			}})
		}
	}
	for i := range factors {
		factors[i].ofCase = true
	}
	return factors
}

// otherFactors returns the factors that describe how the case was measured, such as build, host and arm.
func otherFactors(cells []Cell) []factor {
	otherSystems := MeasuresOtherSystems(cells)
	factors := []factor{
		{name: "kind", usual: "case", levelOf: func(c *Cell) string {
			if c.Case.Probe != workload.ProbeNone {
				return "case" // the factor probe already tells it
			}
			return c.Kind
		}},
		{name: "arm", usual: "-", levelOf: func(c *Cell) string { return cmp.Or(c.Arm, "-") }},
		{name: "commit", levelOf: func(c *Cell) string {
			if optional.OrZero(c.Build.Dirty) {
				return shortened(c.Build.Commit, 9) + "-DIRTY"
			}
			return shortened(c.Build.Commit, 9)
		}},
		{name: "tree", levelOf: func(c *Cell) string { return shortened(c.Build.TreeDigest, 9) }},
		{name: "binary", levelOf: func(c *Cell) string { return shortened(c.Build.BinarySHA256, 12) }},
		{name: "go", levelOf: func(c *Cell) string { return c.Build.Go }},
		{name: "quic-go", levelOf: func(c *Cell) string { return shortened(c.Build.QuicGo, 24) }},
		{name: "built", usual: "plain", levelOf: func(c *Cell) string { return buildMode(&c.Build) }},
		{name: "host", levelOf: func(c *Cell) string {
			if c.HostName == c.Host {
				return cmp.Or(c.Host, "-")
			}
			return c.HostName + " (" + shortened(&c.Host, 6) + ")"
		}},
		{name: "lossless", usual: "-", levelOf: func(c *Cell) string {
			if otherSystems {
				return "-" // the promise tells more
			}
			return cmp.Or(string(c.Lossless), "-")
		}},
		{name: "promise", usual: "-", levelOf: func(c *Cell) string {
			if !otherSystems {
				return "-" // cells of Felix are told apart by their factors
			}
			return cmp.Or(c.Promise, "-")
		}},
		{name: "perturbed", usual: "-", levelOf: func(c *Cell) string { return cmp.Or(strings.Join(c.Perturbed, "+"), "-") }},
	}
	for _, k := range unionOfKeys(cells, func(c *Cell) map[string]string { return c.Env }) {
		factors = append(factors, factor{name: k, usual: "unset", levelOf: func(c *Cell) string { return orElse(c.Env, k, "unset") }})
	}
	return factors
}

// DistortingFlags names the compiler options of a build that distort its figures: race, coverage and unoptimized.
func DistortingFlags(b *runrecord.Build) []string {
	var options []string
	if b.Race {
		options = append(options, "race")
	}
	if b.Coverage {
		options = append(options, "coverage")
	}
	if !b.Optimized {
		options = append(options, "unoptimized")
	}
	return options
}

// buildMode names the unusual compiler options of a build, as "race+coverage", or returns "plain".
func buildMode(b *runrecord.Build) string {
	options := DistortingFlags(b)
	if b.PGO {
		options = append(options, "pgo")
	}
	return cmp.Or(strings.Join(options, "+"), "plain")
}

// gridFactors returns the factors in the names that a grid gives its cells, such as "payload=256 preset=P1_hash". The names
// are by the key of the case. It returns nil unless every cell has such a name.
func gridFactors(cells []Cell, names map[string]string) []factor {
	var factors []factor
	for i := range cells {
		name, ok := names[cells[i].Key]
		if !ok {
			return nil
		}
		for _, word := range strings.Fields(name) {
			k, _, ok := strings.Cut(word, "=")
			if !ok {
				return nil // the name does not consist of factors
			}
			if !slices.ContainsFunc(factors, func(f factor) bool { return f.name == k }) {
				factors = append(factors, factor{name: k, levelOf: func(c *Cell) string { return LevelInName(names[c.Key], k) }})
			}
		}
	}
	return factors
}

// LevelInName returns the level of a factor in a cell's key or grid name, or "-".
func LevelInName(name, factorName string) string {
	for _, word := range strings.Fields(name) {
		if level, ok := strings.CutPrefix(word, factorName+"="); ok {
			return level
		}
	}
	return "-"
}

// configFactors returns the settings that tell apart cells that look alike in all known factors. Such cells exist, for
// example, if a settings file changed between sessions.
func configFactors(cells []Cell, known []factor) []factor {
	firstWith := map[string]*Cell{} // the first cell with these levels of the known factors
	differ := map[string]bool{}     // names of settings
	for i := range cells {
		c := &cells[i]
		key := levelsOf(c, known)
		first := firstWith[key]
		if first == nil {
			firstWith[key] = c
			continue
		}
		for _, config := range []map[string]string{first.Config, c.Config} {
			for k := range config {
				if cmp.Or(c.Config[k], "-") != cmp.Or(first.Config[k], "-") {
					differ[k] = true
				}
			}
		}
	}
	var factors []factor
	for _, k := range slices.Sorted(maps.Keys(differ)) {
		factors = append(factors, factor{name: k, levelOf: func(c *Cell) string { return orElse(c.Config, k, "-") }})
	}
	return factors
}

// sharedAndVarying divides the factors into those that all cells share and those in which cells differ.
func sharedAndVarying(cells []Cell, factors []factor) (shared, varying []factor) {
	for _, f := range factors {
		if differs(cells, f) {
			varying = append(varying, f)
		} else {
			shared = append(shared, f)
		}
	}
	return shared, varying
}

func differs(cells []Cell, f factor) bool {
	return slices.ContainsFunc(cells, func(c Cell) bool { return f.levelOf(&c) != f.levelOf(&cells[0]) })
}

// determines reports whether all cells with the same level of the factor by also have the same level of f. If so, it returns
// the pairs of levels, that of by first, in order of appearance.
func determines(cells []Cell, by, f factor) (pairs [][2]string, ok bool) {
	levels := map[string]string{} // level of by -> level of f
	for i := range cells {
		levelOfBy, level := by.levelOf(&cells[i]), f.levelOf(&cells[i])
		if known, seen := levels[levelOfBy]; !seen {
			levels[levelOfBy] = level
			pairs = append(pairs, [2]string{levelOfBy, level})
		} else if known != level {
			return nil, false
		}
	}
	return pairs, true
}

// unionOfKeys returns the sorted keys of a map that each cell has.
func unionOfKeys(cells []Cell, mapOf func(*Cell) map[string]string) []string {
	all := map[string]bool{}
	for i := range cells {
		for k := range mapOf(&cells[i]) {
			all[k] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func orElse(m map[string]string, key, absent string) string {
	value, ok := m[key]
	switch {
	case !ok:
		return absent
	case value == "":
		return `""`
	}
	return value
}

// shortened returns the first n characters of a digest, or "?" if the digest is unknown.
func shortened(text *string, n int) string {
	switch {
	case text == nil || *text == "":
		return "?"
	case len(*text) > n:
		return (*text)[:n]
	}
	return *text
}
