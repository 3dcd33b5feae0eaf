package runrecord

import "fmt"

// SessionKind tells what kind of experiment a session (a series of benchmark runs) is.
type SessionKind string

const (
	SessionKindGrid     SessionKind = "grid"     // repeated runs of every combination of parameters
	SessionKindAB       SessionKind = "ab"       // paired runs that compare builds or configurations
	SessionKindCapacity SessionKind = "capacity" // one workload at many rates, to find the highest sustainable rate
	SessionKindSingle   SessionKind = "single"   // individual runs of latencydemo
)

// ParseSessionKind returns the kind named s, or an error that lists the valid names.
func ParseSessionKind(s string) (SessionKind, error) {
	switch k := SessionKind(s); k {
	case SessionKindGrid, SessionKindAB, SessionKindCapacity, SessionKindSingle:
		return k, nil
	}
	return "", fmt.Errorf("session kind %q: want grid, ab, capacity or single", s)
}

func (k SessionKind) String() string { return string(k) }

// UnmarshalText implements encoding.TextUnmarshaler. It rejects unknown kinds.
func (k *SessionKind) UnmarshalText(text []byte) (err error) {
	*k, err = ParseSessionKind(string(text))
	return err
}
