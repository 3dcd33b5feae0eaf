package summary

import (
	"slices"
	"strings"

	"felix/internal/display"
)

// PrintWarnings adds the warnings of a run to p, one per line.
//
// Some warnings concern the benchmark machine rather than the system under test. Unless verbose is
// set, these are abbreviated and share one last line, which begins with the caller's machineNotes:
//
//	machine     UDP buffers are smaller than asked; build unknown (-v shows everything)
func PrintWarnings(p *display.Page, warnings, machineNotes []string, verbose bool) {
	for _, warning := range warnings {
		i := slices.IndexFunc(machineWarnings, func(known machineWarning) bool { return strings.HasPrefix(warning, known.prefix) })
		if verbose || i < 0 {
			p.Toned(display.Doubtful, "warning", "%s", warning)
			continue
		}
		if note := machineWarnings[i].note; note != "" && !slices.Contains(machineNotes, note) {
			machineNotes = append(machineNotes, note)
		}
	}
	if len(machineNotes) > 0 {
		p.Toned(display.Doubtful, "machine", "%s (%s)", strings.Join(machineNotes, "; "), verboseHint)
	}
}

// machineWarnings lists the warnings about the machine. A record stores a warning only as text, so
// each is recognised by its first words. One that matches no prefix is printed in full.
var machineWarnings = []machineWarning{
	{prefix: "udp send buffer", note: "UDP buffers are smaller than asked"},
	{prefix: "udp receive buffer", note: "UDP buffers are smaller than asked"},
	{prefix: "udp socket", note: "a socket setting has no effect"},
	{prefix: "idle processors may halt", note: "CPUs may enter an idle state"},
	{prefix: "it is unknown how much other programs", note: "other load unknown"},
	{prefix: "identity unknown", note: "build unknown"},
	{prefix: "the machine was", note: ""}, // the summary already shows the background load
}

type machineWarning struct{ prefix, note string }
