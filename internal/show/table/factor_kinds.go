package table

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/plan/casekey"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// allFactors returns every factor in which the cases can differ: what was measured, in the order of the case's key,
// and then how it was measured.
func allFactors(list []bycase.MeasuredCase) []factor {
	factors := factorsOf(list, caseLevels, usualLevel)
	if loopFollowsLoad(list) {
		factors = slices.DeleteFunc(factors, func(f factor) bool { return f.name == workload.LoneFactor })
	}
	for i := range factors {
		factors[i].describesCase = true
		if parameter := workload.FindFactor(factors[i].name); parameter != nil {
			factors[i].head = parameter.Column.Heading
		}
	}
	otherSystems := bycase.MeasuresOtherSystems(list)
	how := func(c *bycase.MeasuredCase) casekey.Key { return circumstances(c, otherSystems) }
	factors = append(factors, factorsOf(list, how, usualLevel)...)
	return append(factors, configFactors(list, factors)...)
}

// loopFollowsLoad reports whether lone messages stand beside open loops, and beside no loop that waits for acks only. What they
// wait for then tells nothing that the load does not.
func loopFollowsLoad(list []bycase.MeasuredCase) bool {
	isOpen := func(c bycase.MeasuredCase) bool { return c.Case.Load == workload.LoadOpen }
	waitsForAcksOnly := func(c bycase.MeasuredCase) bool { return c.Case.WaitsForAcksOnly() }
	return slices.ContainsFunc(list, isOpen) && !slices.ContainsFunc(list, waitsForAcksOnly)
}

// usualLevel returns the level of a factor that is not worth mentioning, or "" if all are.
func usualLevel(name string) string {
	switch name {
	case "sub_conns":
		return "each"
	case "send_window":
		return strconv.Itoa(runsize.DefaultSendWindow)
	case "kind":
		return "case"
	case "built":
		return "plain"
	}
	if parameter := workload.FindFactor(name); parameter != nil && !parameter.Main {
		defaults := workload.NewCase()
		return parameter.Default(&defaults)
	}
	return bycase.LevelIfUnset(name)
}

// caseLevels describes the workload. It leaves out one connection per subscriber, which as a number would seem to
// vary with the fanout.
func caseLevels(c *bycase.MeasuredCase) casekey.Key {
	levels := c.Levels()
	for i, t := range levels {
		if t.Factor == "sub_conns" && t.Level == workload.FindFactor(t.Factor).Default(&c.Case.Case) {
			levels[i].Level = ""
		}
	}
	window := casekey.Term{Factor: "send_window", Level: strconv.FormatInt(c.Case.SendWindow, 10)}
	return slices.Insert(levels.Without(window.Factor), len(workload.Factors), window)
}

// gridFactors returns the factors that appear in the names of the cases. For example, the name
// "payload=256 preset=P1_hash" yields payload and preset. The names come from a grid, which is a
// planned list of cases, and are keyed by Case.Key. The result is nil unless every case has a name
// of this form.
func gridFactors(list []bycase.MeasuredCase, names map[string]string) []factor {
	nameOf := func(c *bycase.MeasuredCase) casekey.Key { return casekey.ParseKey(names[c.Key]) }
	for _, name := range keysOf(list, nameOf) {
		if name == nil || slices.ContainsFunc(name, func(t casekey.Term) bool { return t.Bare }) {
			return nil
		}
	}
	return factorsOf(list, nameOf, noUsualLevel)
}

// configFactors returns a factor for each setting or version that distinguishes cases whose known factors are
// all equal. Such cases arise, for example, when a settings file changes between sessions.
func configFactors(list []bycase.MeasuredCase, known []factor) []factor {
	var differing []string
	for _, group := range alike(list, known...) {
		differing = append(differing, casekey.Differing(keysOf(group, settingsAndVersions)...)...)
	}
	return factorsOf(list, func(c *bycase.MeasuredCase) casekey.Key { return settingsAndVersions(c).Only(differing...) }, noUsualLevel)
}

// settingsAndVersions returns the effective settings that have a value, and the known versions of another system.
func settingsAndVersions(c *bycase.MeasuredCase) casekey.Key {
	all := map[string]string{"server": optional.OrZero(c.Versions.Server), "client": optional.OrZero(c.Versions.Client)}
	maps.Copy(all, c.Config)
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return casekey.KeyOf(all)
}

// Maximum number of characters with which identifiers are printed.
const (
	sourceIDLen    = 9 // commit or source tree digest
	binaryIDLen    = 12
	versionLen     = 24
	fingerprintLen = 6
)

// circumstances describes how a case was measured. Among other systems, the guarantee says best whether messages may be
// lost. To distinguish cases of Felix, "lossless" and the other factors are enough.
func circumstances(c *bycase.MeasuredCase, otherSystems bool) casekey.Key {
	kind, commit, host, built := c.Kind, abbreviate(c.Build.Commit, sourceIDLen), c.Host.Fingerprint, c.Build.DistortingFlags()
	if c.Case.Probe != workload.ProbeNone {
		kind = "" // the "probe" factor already shows it
	}
	if optional.OrZero(c.Build.Dirty) {
		commit += "-DIRTY"
	}
	if c.HostName != host { // more than the fingerprint is known
		host = c.HostName + " (" + abbreviate(&c.Host.Fingerprint, fingerprintLen) + ")"
	}
	if c.Build.PGO {
		built = append(built, "pgo")
	}
	delivery := casekey.Term{Factor: "lossless", Level: string(c.Lossless)}
	if otherSystems {
		delivery = casekey.Term{Factor: promiseFactor, Level: c.Promise.String()}
	}
	return append(casekey.Key{
		{Factor: "kind", Level: kind},
		{Factor: "arm", Level: c.Arm},
		{Factor: "server", Level: c.ServerName},
		{Factor: "commit", Level: commit},
		{Factor: "tree", Level: abbreviate(c.Build.TreeDigest, sourceIDLen)},
		{Factor: "binary", Level: abbreviate(c.Build.BinarySHA256, binaryIDLen)},
		{Factor: "go", Level: c.Build.Go},
		{Factor: quicFactor, Level: abbreviate(c.Build.QuicGo, versionLen)},
		{Factor: "built", Level: strings.Join(built, "+")},
		{Factor: "host", Level: host},
		delivery,
		{Factor: "perturbed", Level: strings.Join(c.Perturbed, "+")},
	}, casekey.KeyOf(c.OtherEnv())...)
}

const quicFactor, unknownLevel = "quic-go", "?"

// abbreviate returns the first n characters of text, or "?" if text is nil or empty.
func abbreviate(text *string, n int) string {
	switch {
	case text == nil || *text == "":
		return unknownLevel
	case len(*text) > n:
		return (*text)[:n]
	}
	return *text
}
