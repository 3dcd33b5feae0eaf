package main

import (
	"slices"
	"strings"

	"felix/internal/cli"
)

// machineWarning identifies a warning about the benchmark machine rather than the system under test. Without -v, such
// warnings are abbreviated and share one line:
//
//	machine     UDP buffers are smaller than asked (-v shows everything)
type machineWarning struct {
	prefix string // start of the full warning
	short  string // abbreviation; empty to omit the warning
}

var machineWarnings = []machineWarning{
	{"udp send buffer", "UDP buffers are smaller than asked"},
	{"udp receive buffer", "UDP buffers are smaller than asked"},
	{"udp socket", "a socket setting has no effect"},
	{"idle processors may halt", "idle processors may halt"},
	{"it is unknown how much other programs", "other load unknown"},
	{"identity unknown", "build unknown"},
	{"the machine was", ""}, // the summary already shows the background load
}

// printWarnings adds one line per warning. Unless verbose is set, machine warnings are instead appended to machineNotes, and
// all notes are printed on a single line.
func printWarnings(p *cli.Page, warnings, machineNotes []string, verbose bool) {
	for _, text := range warnings {
		i := -1 // index in machineWarnings, or -1 to print the warning in full
		if !verbose {
			i = slices.IndexFunc(machineWarnings, func(w machineWarning) bool { return strings.HasPrefix(text, w.prefix) })
		}
		if i < 0 {
			p.Toned(cli.Doubtful, "warning", "%s", text)
		} else if short := machineWarnings[i].short; short != "" && !slices.Contains(machineNotes, short) {
			machineNotes = append(machineNotes, short)
		}
	}
	if len(machineNotes) > 0 {
		p.Toned(cli.Doubtful, "machine", "%s (%s)", strings.Join(machineNotes, "; "), verboseHint)
	}
}
