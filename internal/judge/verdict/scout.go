package verdict

import (
	"time"

	"felix/internal/small/enum"
)

// Scouts are the second tier of a gate. A regression is large in the load that suits it, and one pair then shows it. So a gate takes
// one short pair of each of many extreme loads, and more only of those that look worse. That proves nothing: a scout can fail the
// gate only by the usual tests.

// ScoutLoad names one scout of a gate.
type ScoutLoad struct {
	Name string   `json:"name"`           // in its grid, such as "scout=large-messages"
	Case string   `json:"cell"`           // see pairing.CaseName
	Keys []string `json:"keys,omitempty"` // of the case in each arm

	// Proved says that a pass needs its proof, even if the gate only scouts the others.
	Proved bool `json:"proved,omitempty"`
	// Lasts is how long a trial of a long case measures, and 0 for any other scout.
	Lasts time.Duration `json:"lasts_ns,omitempty"`
}

// IsLong reports whether the scout takes minutes, and is judged by LongMetrics.
func (l *ScoutLoad) IsLong() bool { return l.Lasts > 0 }

// ScoutState says how far a scout has got.
type ScoutState uint8

const (
	ScoutUnreached ScoutState = iota // measuring has ended before it had a valid pair
	ScoutClear                       // it does not look worse, which is no proof
	ScoutSuspected                   // it looks worse, or stalls may hide that, and it has not had its second pair
	ScoutPromoted                    // that is still so after a second pair, or it has failed, or head had a fault in it
	ScoutLeftOut                     // base cannot carry it, or it was refused
)

var scoutStateTexts = enum.Names[ScoutState]{
	ScoutUnreached: "unreached", ScoutClear: "clear", ScoutSuspected: "suspected", ScoutPromoted: "promoted", ScoutLeftOut: "left_out",
}

func (s ScoutState) String() string { return scoutStateTexts.Name(s) }

func (s ScoutState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *ScoutState) UnmarshalText(text []byte) error {
	return scoutStateTexts.SetField("state", s, string(text))
}
