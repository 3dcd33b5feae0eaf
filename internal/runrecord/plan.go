package runrecord

// PlanSchema is the format version of the plans that this code writes.
const PlanSchema = "felix.plan/1"

// Plan is what latencydemo would run: the part of a record that is known before the run.
type Plan struct {
	Schema   string   `json:"schema"`
	Case     Case     `json:"case"`
	Lossless Lossless `json:"lossless"`
	Promise  *Promise `json:"promise"`
	Config   Config   `json:"config"` // without sockets, which only the run opens
	// Warnings are about the case, such as a receive window that is too small for the link. Only --dry-run sets them.
	Warnings []string `json:"warnings,omitempty"`
}
