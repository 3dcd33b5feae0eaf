package runrecord

import (
	"encoding/json"
	"fmt"
	"strings"
)

// hostFacts is the subset of Host.Facts that identifies a machine to a human reader.
type hostFacts struct {
	CPU    string `json:"cpu"`
	Cores  int    `json:"cores"`
	Kernel string `json:"kernel"`
}

// facts decodes h.Facts. Missing facts keep their zero values.
func (h *Host) facts() (f hostFacts) {
	_ = json.Unmarshal(h.Facts, &f) // older records may have no facts
	return f
}

// Cores returns the number of processors, or 0 if it is unknown.
func (h *Host) Cores() int { return h.facts().Cores }

// String describes the machine, for example "AMD EPYC, 2 cores, kernel 6.18.44". If none of these facts is known, it returns
// the fingerprint.
func (h *Host) String() string {
	f := h.facts()
	var parts []string
	if f.CPU != "" {
		parts = append(parts, f.CPU)
	}
	if f.Cores > 0 {
		parts = append(parts, fmt.Sprintf("%d cores", f.Cores))
	}
	if f.Kernel != "" {
		parts = append(parts, "kernel "+f.Kernel)
	}
	if len(parts) == 0 {
		return h.Fingerprint
	}
	return strings.Join(parts, ", ")
}
