package summary

import (
	"felix/internal/judge/causes"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// PrintFileWrites adds how much the server wrote to files in some trials of one case, if that stands out.
func PrintFileWrites(p *display.Page, trials ...*runrecord.Record) {
	if text := causes.FileWrites(trials...); text != "" {
		p.Line("files", "%s", text)
	}
}
