package options

import (
	"fmt"
	"io"

	"felix/internal/build"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// WarnOfUnbuiltChanges tells a user who has changed Felix in the checkout that this program measures its own, older copy.
func WarnOfUnbuiltChanges(stderr io.Writer, c *workload.Case) {
	if c.System != workload.SystemFelix || IsChildProcess() {
		return
	}
	if files := build.UnbuiltChanges(); len(files) > 0 {
		fmt.Fprintf(stderr, "latencydemo: warning: this measures the installed Felix, without the changes to %s here,\n"+
			"latencydemo: such as %s\nlatencydemo: hint: to measure the checkout, use go run felix/latencydemo\n",
			phrase.Count(len(files), "file"), files[0])
	}
}
