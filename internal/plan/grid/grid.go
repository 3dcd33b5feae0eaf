package grid

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/secret"
)

// Grid is a set of benchmark cases that are measured together.
//
// A grid file lists parameters, called factors, and the values to measure, called levels. Each
// combination of levels becomes one Case, which is run several times. Parse reads such a file,
// and Choose adapts the result to a command line.
type Grid struct {
	Name   string                 `json:"name"`
	Why    string                 `json:"why"`    // the question that the grid can answer
	Trials int                    `json:"trials"` // number of runs per case
	Cells  []workload.PlannedCase `json:"cells"`  // the cases, in file order
	// Digest identifies what is measured: the SHA-256, in hex, of the keys and sizes of all cases. It does not
	// depend on the order of the cases or the number of trials.
	Digest string `json:"digest"`
	// Questions are what the file's blocks ask, with the conclusion to draw from each possible result.
	Questions []Question `json:"questions,omitempty"`
	// Investigation is nil unless the file has suspects.
	Investigation *Investigation `json:"investigation,omitempty"`
	// Sweeps ask how the result depends on each factor that the user has varied. They stand in if there are no Questions.
	Sweeps []Question `json:"sweeps,omitempty"`
	// LeftOut holds a reason for each case that has no meaning against the user's server. See Against.
	LeftOut []string `json:"left_out,omitempty"`
	// IfInstalled asks to leave out the systems whose servers are not installed. See Without.
	IfInstalled bool `json:"-"`
	// KeepServer asks that some servers stay up between trials.
	KeepServer KeepServer `json:"-"`

	spec     *gridSpec      // nil if the grid was not parsed from a file
	expanded []expandedCase // parallel to Cases; adds the levels that each case was created from
}

// DefaultTrials is the number of trials per case if the grid file does not specify it.
const DefaultTrials = 5

// build derives the cases, the digest and the questions from g.spec.
func (g *Grid) build() error {
	cases, leftOut, err := g.spec.expand()
	if err != nil {
		return err
	}
	for _, f := range g.spec.only { // the filters of --only
		if cases, err = g.spec.filtered(cases, f); err != nil {
			return err
		}
	}
	g.expanded, g.LeftOut = cases, leftOut
	g.Cells = make([]workload.PlannedCase, len(cases))
	for i := range cases {
		g.Cells[i] = cases[i].PlannedCase
	}
	if g.spec.investigation != nil {
		if err := g.addSuspects(); err != nil {
			return err
		}
	}
	g.Digest = Digest(g.Cells)
	g.Questions, g.Sweeps = g.questions(), g.sweeps()
	return nil
}

// Digest returns the Grid.Digest for these cases.
func Digest(cases []workload.PlannedCase) string { return digest(cases, secret.Key) }

// HasDigest reports whether a stored digest is that of the cases. It may be of keys that spell out their commands.
func HasDigest(cases []workload.PlannedCase, stored string) bool {
	return Digest(cases) == stored || digest(cases, secret.RevealKey) == stored
}

func digest(cases []workload.PlannedCase, spell func(key string) string) string {
	lines := make([]string, len(cases))
	for i := range cases {
		lines[i] = fmt.Sprintf("%q %q\n", spell(cases[i].Case.Key()), cases[i].Sizes.Args())
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "")))
	return hex.EncodeToString(sum[:])
}

// UnmarshalJSON seals the commands that a stored grid spells out.
func (g *Grid) UnmarshalJSON(data []byte) error {
	type plain Grid
	err := json.Unmarshal(data, (*plain)(g))
	for _, q := range slices.Concat(g.Questions, g.Sweeps) {
		secret.SealKeys(q.Keys)
		for i, level := range q.Levels {
			q.Levels[i] = secret.Level(q.Factor, level)
		}
	}
	if inv := g.Investigation; inv != nil {
		secret.SealKeys(inv.Refused)
		for _, s := range inv.Suspects {
			secret.SealKeys(s.Change)
		}
	}
	return err
}
