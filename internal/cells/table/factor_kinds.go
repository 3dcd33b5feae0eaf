package table

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// caseFactors returns the factors that describe the case (the workload), in the order of the case's
// key.
func caseFactors(list []cells.Cell) []factor {
	factors := slices.Concat(
		parameterFactors(),
		[]factor{sendWindowFactor()},
		runSizeFactors(),
		overrideFactors(list),
	)
	for i := range factors {
		factors[i].describesCase = true
	}
	return factors
}

// parameterFactors returns a factor for each parameter of a workload, such as payload and fanout.
func parameterFactors() []factor {
	var factors []factor
	defaults := workload.NewCase()
	for i := range workload.Factors {
		param := &workload.Factors[i]
		if param.Name == "sub_conns" {
			factors = append(factors, subConnsFactor(param))
			continue
		}
		f := factor{
			name:    param.Name,
			head:    param.Column.Heading,
			levelOf: func(c *cells.Cell) string { return orNoLevel(param.Level(&c.Case.Case)) },
		}
		if !param.Main { // main factors are printed even at their default
			f.usual = orNoLevel(param.Default(&defaults))
		}
		factors = append(factors, f)
	}
	return factors
}

// subConnsFactor returns the factor for the number of subscriber connections. The default is one
// connection per subscriber. Printed as a number, it would seem to vary with the fanout, so it is
// printed as "each".
func subConnsFactor(param *workload.Factor) factor {
	const onePerSubscriber = "each"
	levelOf := func(c *cells.Cell) string {
		level := param.Level(&c.Case.Case)
		if level == param.Default(&c.Case.Case) {
			return onePerSubscriber
		}
		return level
	}
	return factor{name: param.Name, usual: onePerSubscriber, levelOf: levelOf}
}

func sendWindowFactor() factor {
	return factor{
		name:    "send_window",
		usual:   strconv.Itoa(workload.DefaultSendWindow),
		levelOf: func(c *cells.Cell) string { return strconv.FormatInt(c.Case.SendWindow, 10) },
	}
}

// runSizeFactors returns a factor for each run size that a session can vary.
func runSizeFactors() []factor {
	var factors []factor
	for _, size := range workload.SizeFactors {
		factors = append(factors, factor{
			name:    size,
			usual:   cells.NoLevel,
			levelOf: func(c *cells.Cell) string { return cells.LevelInName(c.Key, size) },
		})
	}
	return factors
}

// overrideFactors returns a factor, named like "broker.KEY", for each setting that the case of any
// cell overrides.
func overrideFactors(list []cells.Cell) []factor {
	const notOverridden = "default"
	var factors []factor
	for _, section := range workload.Sections {
		overridesOf := func(c *cells.Cell) map[string]string { return *section.SettingsOf(&c.Case.Case) }
		for _, setting := range unionOfKeys(list, overridesOf) {
			factors = append(factors, factor{
				name:    section.Name + "." + setting,
				usual:   notOverridden,
				levelOf: func(c *cells.Cell) string { return valueOr(overridesOf(c), setting, notOverridden) },
			})
		}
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

// otherFactors returns the factors that describe how a case was measured, such as the build and the
// host.
func otherFactors(list []cells.Cell) []factor {
	factors := []factor{
		{name: "kind", usual: "case", levelOf: kindLevel},
		{name: "arm", usual: cells.NoLevel, levelOf: func(c *cells.Cell) string { return orNoLevel(c.Arm) }},
		{name: "commit", levelOf: commitLevel},
		{name: "tree", levelOf: func(c *cells.Cell) string { return abbreviate(c.Build.TreeDigest, sourceIDLen) }},
		{name: "binary", levelOf: func(c *cells.Cell) string { return abbreviate(c.Build.BinarySHA256, binaryIDLen) }},
		{name: "go", levelOf: func(c *cells.Cell) string { return c.Build.Go }},
		{name: "quic-go", levelOf: func(c *cells.Cell) string { return abbreviate(c.Build.QuicGo, versionLen) }},
		{name: "built", usual: "plain", levelOf: func(c *cells.Cell) string { return buildMode(&c.Build) }},
		{name: "host", levelOf: hostLevel},
	}
	perturbed := factor{name: "perturbed", usual: cells.NoLevel, levelOf: perturbedLevel}
	return slices.Concat(factors, deliveryFactors(list), []factor{perturbed}, envFactors(list))
}

func kindLevel(c *cells.Cell) string {
	if c.Case.Probe != workload.ProbeNone {
		return "case" // the "probe" factor already shows the kind
	}
	return c.Kind
}

func commitLevel(c *cells.Cell) string {
	commit := abbreviate(c.Build.Commit, sourceIDLen)
	if optional.OrZero(c.Build.Dirty) {
		return commit + "-DIRTY"
	}
	return commit
}

func hostLevel(c *cells.Cell) string {
	if c.HostName == c.Host { // only the fingerprint is known
		return orNoLevel(c.Host)
	}
	return c.HostName + " (" + abbreviate(&c.Host, fingerprintLen) + ")"
}

func perturbedLevel(c *cells.Cell) string { return orNoLevel(strings.Join(c.Perturbed, "+")) }

// deliveryFactors returns the two factors that say whether messages may be lost. Only one of them
// has levels. If other systems were measured, it is "promise" (the delivery guarantee), which is more
// informative. To distinguish Felix cells, "lossless" and the other factors are enough.
func deliveryFactors(list []cells.Cell) []factor {
	hidden := func(*cells.Cell) string { return cells.NoLevel }
	lossless := factor{name: "lossless", usual: cells.NoLevel, levelOf: hidden}
	promise := factor{name: promiseFactor, usual: cells.NoLevel, levelOf: hidden}
	if cells.MeasuresOtherSystems(list) {
		promise.levelOf = func(c *cells.Cell) string { return orNoLevel(c.Promise) }
	} else {
		lossless.levelOf = func(c *cells.Cell) string { return orNoLevel(string(c.Lossless)) }
	}
	return []factor{lossless, promise}
}

// envFactors returns a factor for each environment variable that any cell has recorded.
func envFactors(list []cells.Cell) []factor {
	const unset = "unset"
	envOf := func(c *cells.Cell) map[string]string { return c.Env }
	var factors []factor
	for _, variable := range unionOfKeys(list, envOf) {
		factors = append(factors, factor{
			name:    variable,
			usual:   unset,
			levelOf: func(c *cells.Cell) string { return valueOr(c.Env, variable, unset) },
		})
	}
	return factors
}

// buildMode names the unusual compiler options of a build, as "race+coverage", or returns "plain".
func buildMode(b *runrecord.Build) string {
	options := cells.DistortingFlags(b)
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
