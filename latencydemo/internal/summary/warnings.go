package summary

import (
	"slices"
	"strings"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// PrintWarnings adds the warnings of a run to p, one per line.
//
// Some warnings concern the benchmark machine rather than the system under test. Unless verbose is
// set, these are abbreviated and share one last line, which begins with the caller's machineNotes:
//
//	machine     UDP buffers are smaller than asked; other load unknown
func PrintWarnings(p *display.Page, warnings finding.Findings, machineNotes []string, verbose bool) {
	for i, warning := range warnings {
		note, ofMachine := machineWarnings[warning.Code]
		if verbose || !ofMachine {
			weight := display.Vital
			if warnings[:i].Has(warning.Code) {
				weight = display.Ordinary
			}
			p.Weigh(weight, func() { p.Toned(display.Doubtful, "warning", "%s", warning) })
			continue
		}
		if note != "" && !slices.Contains(machineNotes, note) {
			machineNotes = append(machineNotes, note)
		}
	}
	if len(machineNotes) > 0 {
		p.Toned(display.Doubtful, "machine", "%s", strings.Join(machineNotes, "; "))
	}
}

// NotableWarnings returns the warnings of r for a short summary. Small UDP buffers say nothing about a run in which the kernel
// is known to have dropped no datagram.
func NotableWarnings(r *runrecord.Record) finding.Findings {
	noneDropped := r.UDP != nil && r.UDP.RcvbufErrors == 0 && r.UDP.SndbufErrors == 0 && len(r.Machines) == 0
	return slices.DeleteFunc(r.AllFindings().Warnings(), func(f finding.Finding) bool {
		return f.Code == finding.CodeSocketBuffer && noneDropped
	})
}

// machineWarnings has the short form of the warnings that share a line.
var machineWarnings = map[finding.Code]string{
	finding.CodeSocketBuffer:  "UDP buffers are smaller than asked",
	finding.CodeSocketSetting: "a socket setting has no effect",
	finding.CodeMayHalt:       "CPUs may enter an idle state",
	finding.CodeNoiseUnknown:  "other load unknown",
	finding.CodeBuildUnknown:  "", // it changes no figure
	finding.CodeNoise:         "", // the summary already shows the background load
}
