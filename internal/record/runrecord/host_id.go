package runrecord

import (
	"cmp"
	"strings"
)

// HostID tells machines apart. The fingerprint has only the processor's name, which several generations may share. Compare two
// with Same, and get the key of a map from a HostSet, because older records lack the model.
type HostID struct {
	Fingerprint string
	CPUModel    string // "" if unknown
}

// ID returns the identity of the machine.
func (h *Host) ID() HostID { return HostID{h.Fingerprint, h.facts().Model} }

// HostID returns the identity of all machines of the trial together.
func (r *Record) HostID() HostID {
	id := r.Host.ID()
	if len(r.Machines) > 1 && id.CPUModel != "" {
		models := make([]string, len(r.Machines))
		for i := range r.Machines {
			models[i] = cmp.Or(r.Machines[i].ID().CPUModel, "unknown")
		}
		id.CPUModel = strings.Join(models, ", ")
	}
	return id
}

// Same reports whether nothing that both know tells the machines apart.
func (id HostID) Same(other HostID) bool {
	return id.Fingerprint == other.Fingerprint && (id.CPUModel == other.CPUModel || id.CPUModel == "" || other.CPUModel == "")
}

// String returns the fingerprint and, if it is known, the model: "8a4b77839907 (family 25 model 1)".
func (id HostID) String() string {
	if id.CPUModel == "" {
		return id.Fingerprint
	}
	return id.Fingerprint + " (" + id.CPUModel + ")"
}

// A HostSet sorts machines into classes that == tells apart. It holds the first model that it has seen with each fingerprint.
type HostSet map[string]string

// Key returns the class of id. The first model of a fingerprint shares the bare fingerprint with the machines whose model is
// unknown, so that a history goes on when its records begin to have one.
func (s HostSet) Key(id HostID) HostID {
	s[id.Fingerprint] = cmp.Or(s[id.Fingerprint], id.CPUModel)
	if id.CPUModel == s[id.Fingerprint] {
		id.CPUModel = ""
	}
	return id
}
