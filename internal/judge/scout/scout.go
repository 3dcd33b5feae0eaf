// Package scout holds the rule for the second tier of a gate. A regression is large in the load that suits it, and one pair then
// shows it. So a gate takes one short pair of each of many extreme loads, and more only of those that look worse. That proves
// nothing: a scout can fail the gate only by the tests of package verdict.
package scout

import (
	"time"

	"felix/internal/small/enum"
)

// Load names one scout of a gate.
type Load struct {
	Name string   `json:"name"`           // in its grid, such as "scout=large-messages"
	Case string   `json:"cell"`           // see pairing.CaseName
	Keys []string `json:"keys,omitempty"` // of the case in each arm

	// Proved says that a pass needs its proof, even if the gate only scouts the others.
	Proved bool `json:"proved,omitempty"`
	// Lasts is how long a trial of a long case measures, and 0 for any other scout.
	Lasts time.Duration `json:"lasts_ns,omitempty"`
}

// IsLong reports whether the scout takes minutes, and is judged by LongMetrics.
func (l *Load) IsLong() bool { return l.Lasts > 0 }

// State says how far a scout has got.
type State uint8

const (
	Unreached State = iota // measuring has ended before it had a valid pair
	Clear                  // it does not look worse, which is no proof
	Suspected              // it looks worse, or stalls may hide that, and it has not had its second pair
	Promoted               // that is still so after a second pair, or it has failed, or head had a fault in it
	LeftOut                // base cannot carry it, or it was refused
)

var stateTexts = enum.Names[State]{Unreached: "unreached", Clear: "clear", Suspected: "suspected", Promoted: "promoted", LeftOut: "left_out"}

func (s State) String() string { return stateTexts.Name(s) }

func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *State) UnmarshalText(text []byte) error {
	return stateTexts.SetField("state", s, string(text))
}
