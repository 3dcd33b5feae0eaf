package unvaried

import (
	"maps"
	"slices"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Aspect is something that is fixed before a trial starts.
type Aspect uint8

const (
	Host        Aspect = iota // its fingerprint
	CPUModel                  // see runrecord.HostID
	BuildFlags                // those that distort figures
	Instruments               // that slow the trial down
	Profile                   // "with" or "without" a profile that guides the compiler
	Bench                     // the digest of the benchmark harness
	Go
	QuicGo
	Program // the digest of the binary, or else of the source tree
	aspectCount
)

// Setup has the value of each Aspect, which is "" if there is none or if it is unknown.
type Setup [aspectCount]string

// SetupOf returns the setup of trials with the given host, build and instruments.
func SetupOf(host runrecord.HostID, b *runrecord.Build, instruments []string) Setup {
	s := Setup{
		Host: host.Fingerprint, CPUModel: host.CPUModel,
		BuildFlags: strings.Join(b.DistortingFlags(), "+"), Instruments: strings.Join(instruments, "+"),
		Profile: phrase.Either(b.PGO, "with", "without"), Bench: optional.OrZero(b.BenchDigest), Go: b.Go, QuicGo: optional.OrZero(b.QuicGo),
	}
	if b.BinarySHA256 != nil {
		s[Program] = "binary " + *b.BinarySHA256
	} else if b.TreeDigest != nil {
		s[Program] = "tree " + *b.TreeDigest
	}
	return s
}

// Count returns how many trials of the sides have each value of a, apart from "".
func (a Aspect) Count(sides ...Side) map[string]int {
	trials := map[string]int{}
	for _, s := range sides {
		for setup, n := range s.Setups {
			trials[setup[a]] += n
		}
	}
	delete(trials, "")
	return trials
}

// Values returns the values of a that the sides have, in order.
func (a Aspect) Values(sides ...Side) []string { return slices.Sorted(maps.Keys(a.Count(sides...))) }

// Differs reports whether both sides are known to have a, and not with the same values.
func (a Aspect) Differs(base, head Side) bool {
	x, y := a.Values(base), a.Values(head)
	return len(x) > 0 && len(y) > 0 && !slices.Equal(x, y)
}
