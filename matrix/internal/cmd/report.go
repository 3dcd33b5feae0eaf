package cmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/spf13/pflag"

	"felix/internal/session/builds"
	"felix/internal/small/phrase"
)

// NoReportEnv, if it is not empty, makes --no-report the default.
const NoReportEnv = "MATRIX_NO_REPORT"

// DefineNoReport defines the flag --no-report.
func (o *Options) DefineNoReport(f *pflag.FlagSet) {
	f.BoolVar(&o.NoReport, "no-report", os.Getenv(NoReportEnv) != "", "end without charts and report; or set "+NoReportEnv)
	f.Lookup("no-report").DefValue = "false" // the help is the same in every environment
}

// Report writes the charts and the report of the session in dir, and prints their paths on stderr. The records are
// complete without them, so a failure is only a message.
func (c *Console) Report(o *Options, dir string) {
	if o.NoReport || c.Stops.Hard.Err() != nil {
		return
	}
	if _, err := builds.Analysis(); err != nil {
		c.Logf("no charts and no report: %v", err)
		c.Log("hint: install it, then run: analysis report " + phrase.Shell(dir))
		return
	}
	steps := [...]struct{ command, file string }{{"charts", "charts/index.md"}, {"report", "report.html"}}
	var errs [len(steps)]error
	var drawing sync.WaitGroup
	for i, step := range steps {
		drawing.Go(func() { errs[i] = builds.RunAnalysis(c.Stops.Hard, io.Discard, step.command, dir) })
	}
	drawing.Wait()
	for i, step := range steps {
		if errs[i] != nil {
			c.Logf("no %s: %v", step.command, errs[i])
		} else {
			fmt.Fprintf(c.Stderr, "%-10s %s\n", step.command, filepath.Join(dir, step.file))
		}
	}
}

// Explain prints what analysis explain says about the session in dir. A failure is only a message.
func (c *Console) Explain(dir string) {
	fmt.Fprintln(c.Stdout)
	if err := builds.RunAnalysis(c.Stops.Hard, c.Stdout, "explain", dir); err != nil {
		c.Logf("no explanation: %v", err)
	}
}
