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
		note, aboutMachine := abbreviateMachineWarning(warning)
		if verbose || !aboutMachine {
			p.Toned(display.Doubtful, "warning", "%s", warning)
			continue
		}
		if note != "" && !slices.Contains(machineNotes, note) {
			machineNotes = append(machineNotes, note)
		}
	}
	if len(machineNotes) > 0 {
		p.Toned(display.Doubtful, "machine", "%s (%s)", strings.Join(machineNotes, "; "), verboseHint)
	}
}

// abbreviateMachineWarning returns the short form of a warning about the machine, which is "" if
// the warning can be omitted. For any other warning, aboutMachine is false.
func abbreviateMachineWarning(warning string) (note string, aboutMachine bool) {
	for _, known := range machineWarnings {
		if strings.HasPrefix(warning, known.prefix) {
			return known.note, true
		}
	}
	return "", false
}

// machineWarnings lists the warnings about the machine. A record stores a warning only as text, so
// each is recognised by its first words. One that matches no prefix is printed in full.
var machineWarnings = []struct{ prefix, note string }{
	{prefix: "udp send buffer", note: "UDP buffers are smaller than asked"},
	{prefix: "udp receive buffer", note: "UDP buffers are smaller than asked"},
	{prefix: "udp socket", note: "a socket setting has no effect"},
	{prefix: "idle processors may halt", note: "CPUs may enter an idle state"},
	{prefix: "it is unknown how much other programs", note: "other load unknown"},
	{prefix: "identity unknown", note: "build unknown"},
	{prefix: "the machine was", note: ""}, // the summary already shows the background load
}
