package cells

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Maximum number of characters with which identifiers are printed.
const (
	sourceIDLen    = 9 // commit or source tree digest
	binaryIDLen    = 12
	versionLen     = 24
	fingerprintLen = 6
)

// otherFactors returns the factors that describe how a case was measured, such as the build and the
// host.
func otherFactors(cells []Cell) []factor {
	factors := []factor{
		{name: "kind", usual: "case", levelOf: kindLevel},
		{name: "arm", usual: noLevel, levelOf: func(c *Cell) string { return orNoLevel(c.Arm) }},
		{name: "commit", levelOf: commitLevel},
		{name: "tree", levelOf: func(c *Cell) string { return abbreviate(c.Build.TreeDigest, sourceIDLen) }},
		{name: "binary", levelOf: func(c *Cell) string { return abbreviate(c.Build.BinarySHA256, binaryIDLen) }},
		{name: "go", levelOf: func(c *Cell) string { return c.Build.Go }},
		{name: "quic-go", levelOf: func(c *Cell) string { return abbreviate(c.Build.QuicGo, versionLen) }},
		{name: "built", usual: "plain", levelOf: func(c *Cell) string { return buildMode(&c.Build) }},
		{name: "host", levelOf: hostLevel},
	}
	perturbed := factor{name: "perturbed", usual: noLevel, levelOf: perturbedLevel}
	return slices.Concat(factors, deliveryFactors(cells), []factor{perturbed}, envFactors(cells))
}

func kindLevel(c *Cell) string {
	if c.Case.Probe != workload.ProbeNone {
		return "case" // the "probe" factor already shows the kind
	}
	return c.Kind
}

func commitLevel(c *Cell) string {
	commit := abbreviate(c.Build.Commit, sourceIDLen)
	if optional.OrZero(c.Build.Dirty) {
		return commit + "-DIRTY"
	}
	return commit
}

func hostLevel(c *Cell) string {
	if c.HostName == c.Host { // only the fingerprint is known
		return orNoLevel(c.Host)
	}
	return c.HostName + " (" + abbreviate(&c.Host, fingerprintLen) + ")"
}

func perturbedLevel(c *Cell) string { return orNoLevel(strings.Join(c.Perturbed, "+")) }

// deliveryFactors returns the two factors that say whether messages may be lost. Only one of them
// has levels. If other systems were measured, it is "promise" (the delivery guarantee), which is more
// informative. To distinguish Felix cells, "lossless" and the other factors are enough.
func deliveryFactors(cells []Cell) []factor {
	hidden := func(*Cell) string { return noLevel }
	lossless := factor{name: "lossless", usual: noLevel, levelOf: hidden}
	promise := factor{name: promiseFactor, usual: noLevel, levelOf: hidden}
	if MeasuresOtherSystems(cells) {
		promise.levelOf = func(c *Cell) string { return orNoLevel(c.Promise) }
	} else {
		lossless.levelOf = func(c *Cell) string { return orNoLevel(string(c.Lossless)) }
	}
	return []factor{lossless, promise}
}

// envFactors returns a factor for each environment variable that any cell has recorded.
func envFactors(cells []Cell) []factor {
	const unset = "unset"
	envOf := func(c *Cell) map[string]string { return c.Env }
	var factors []factor
	for _, variable := range unionOfKeys(cells, envOf) {
		factors = append(factors, factor{
			name:    variable,
			usual:   unset,
			levelOf: func(c *Cell) string { return valueOr(c.Env, variable, unset) },
		})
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
