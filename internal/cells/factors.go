package cells

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// factor is a property that can distinguish the rows of a results table, such as the payload size or the commit. Each row
// shows one cell (the trials that measured the same thing). A cell's value of a factor is called its level: in
// "payload=256", the factor is payload and the level is 256.
type factor struct {
	name          string
	head          string // column heading; defaults to name
	levelOf       func(*Cell) string
	describesCase bool   // true for workload parameters, false for circumstances such as build and host
	usual         string // default level, which is not printed if all cells have it
}

// shortHeads are the column headings of factors with long names.
var shortHeads = map[string]string{"publishers": "pubs", "pub_conns": "conns", "pub_streams_per_conn": "q/conn"}

// caseFactors returns the factors that describe the case (the workload), in the order of the case's key.
func caseFactors(cells []Cell) []factor {
	var factors []factor
	defaults := workload.NewCase()
	for i := range workload.Factors {
		param := &workload.Factors[i]
		f := factor{name: param.Name, head: shortHeads[param.Name]}
		f.levelOf = func(c *Cell) string { return cmp.Or(param.Level(&c.Case.Case), "-") }
		if !param.Main { // main factors are printed even at their default
			f.usual = cmp.Or(param.Default(&defaults), "-")
		}
		if param.Name == "sub_conns" {
			// The default is one connection per subscriber. Printed as a number, it would seem to vary with the fanout.
			f.usual = "each"
			f.levelOf = func(c *Cell) string {
				if level := param.Level(&c.Case.Case); level != param.Default(&c.Case.Case) {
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
		levelOf := func(c *Cell) string { return LevelInName(c.Key, size) }
		factors = append(factors, factor{name: size, usual: "-", levelOf: levelOf})
	}
	for _, section := range workload.Sections { // groups of settings, such as "broker"
		settings := func(c *Cell) map[string]string { return *section.SettingsOf(&c.Case.Case) }
		for _, k := range unionOfKeys(cells, settings) {
			factors = append(factors, factor{name: section.Name + "." + k, usual: "default", levelOf: func(c *Cell) string {
				return valueOr(settings(c), k, "default")
			}})
		}
	}
	for i := range factors {
		factors[i].describesCase = true
	}
	return factors
}

// Maximum number of characters with which identifiers are printed.
const (
	sourceIDLen    = 9 // commit or source tree digest
	binaryIDLen    = 12
	versionLen     = 24
	fingerprintLen = 6
)

// otherFactors returns the factors that describe how the case was measured, such as the build, the host and the arm (the
// side of an A/B comparison).
func otherFactors(cells []Cell) []factor {
	otherSystems := MeasuresOtherSystems(cells)
	factors := []factor{
		{name: "kind", usual: "case", levelOf: func(c *Cell) string {
			if c.Case.Probe != workload.ProbeNone {
				return "case" // the "probe" factor already shows the kind
			}
			return c.Kind
		}},
		{name: "arm", usual: "-", levelOf: func(c *Cell) string { return cmp.Or(c.Arm, "-") }},
		{name: "commit", levelOf: func(c *Cell) string {
			if optional.OrZero(c.Build.Dirty) {
				return abbreviate(c.Build.Commit, sourceIDLen) + "-DIRTY"
			}
			return abbreviate(c.Build.Commit, sourceIDLen)
		}},
		{name: "tree", levelOf: func(c *Cell) string { return abbreviate(c.Build.TreeDigest, sourceIDLen) }},
		{name: "binary", levelOf: func(c *Cell) string { return abbreviate(c.Build.BinarySHA256, binaryIDLen) }},
		{name: "go", levelOf: func(c *Cell) string { return c.Build.Go }},
		{name: "quic-go", levelOf: func(c *Cell) string { return abbreviate(c.Build.QuicGo, versionLen) }},
		{name: "built", usual: "plain", levelOf: func(c *Cell) string { return buildMode(&c.Build) }},
		{name: "host", levelOf: func(c *Cell) string {
			if c.HostName == c.Host {
				return cmp.Or(c.Host, "-")
			}
			return c.HostName + " (" + abbreviate(&c.Host, fingerprintLen) + ")"
		}},
		{name: "lossless", usual: "-", levelOf: func(c *Cell) string {
			if otherSystems {
				return "-" // the "promise" factor (the delivery guarantee) is more informative
			}
			return cmp.Or(string(c.Lossless), "-")
		}},
		{name: "promise", usual: "-", levelOf: func(c *Cell) string {
			if !otherSystems {
				return "-" // the other factors are enough to distinguish Felix cells
			}
			return cmp.Or(c.Promise, "-")
		}},
		{name: "perturbed", usual: "-", levelOf: func(c *Cell) string { return cmp.Or(strings.Join(c.Perturbed, "+"), "-") }},
	}
	for _, k := range unionOfKeys(cells, func(c *Cell) map[string]string { return c.Env }) {
		levelOf := func(c *Cell) string { return valueOr(c.Env, k, "unset") }
		factors = append(factors, factor{name: k, usual: "unset", levelOf: levelOf})
	}
	return factors
}

// DistortingFlags returns the compiler options of b that distort measurements: "race", "coverage" and "unoptimized".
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

// gridFactors returns the factors that appear in the cell names of a grid (a planned list of cases). For example, the name
// "payload=256 preset=P1_hash" yields payload and preset. The names map is keyed by Cell.Key. The result is nil unless every
// cell has a name of this form.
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

// LevelInName returns the level of a factor in a name such as "payload=256 fanout=10", or "-" if the factor is absent.
func LevelInName(name, factorName string) string {
	for _, word := range strings.Fields(name) {
		if level, ok := strings.CutPrefix(word, factorName+"="); ok {
			return level
		}
	}
	return "-"
}

// configFactors returns a factor for each setting that distinguishes cells whose known factors are all equal. Such cells
// arise, for example, when a settings file changes between sessions.
func configFactors(cells []Cell, known []factor) []factor {
	firstWith := map[string]*Cell{} // first cell seen for each combination of known levels
	differ := map[string]bool{}     // set of setting names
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
		factors = append(factors, factor{name: k, levelOf: func(c *Cell) string { return valueOr(c.Config, k, "-") }})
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

// determines reports whether a cell's level of source determines its level of f. If so, it returns the mapping as {source
// level, f level} pairs, in order of appearance.
func determines(cells []Cell, source, f factor) (pairs [][2]string, ok bool) {
	levels := map[string]string{} // source level -> f level
	for i := range cells {
		sourceLevel, level := source.levelOf(&cells[i]), f.levelOf(&cells[i])
		if known, seen := levels[sourceLevel]; !seen {
			levels[sourceLevel] = level
			pairs = append(pairs, [2]string{sourceLevel, level})
		} else if known != level {
			return nil, false
		}
	}
	return pairs, true
}

// unionOfKeys returns the sorted union of the keys of mapOf(c) over all cells.
func unionOfKeys(cells []Cell, mapOf func(*Cell) map[string]string) []string {
	all := map[string]bool{}
	for i := range cells {
		for k := range mapOf(&cells[i]) {
			all[k] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// valueOr returns m[key] for display, or fallback if the key is missing. An empty value is shown as two quotes.
func valueOr(m map[string]string, key, fallback string) string {
	value, ok := m[key]
	switch {
	case !ok:
		return fallback
	case value == "":
		return `""`
	}
	return value
}

// abbreviate returns the first n characters of text, or "?" if text is nil or empty.
func abbreviate(text *string, n int) string {
	switch {
	case text == nil || *text == "":
		return "?"
	case len(*text) > n:
		return (*text)[:n]
	}
	return *text
}
