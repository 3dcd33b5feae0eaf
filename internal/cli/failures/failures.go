// Package failures turns findings into the ways in which a command fails: the line on stderr by which a latencydemo tells the
// program that runs it why it leaves no record, and the error that ends a series of trials.
package failures

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/internal/small/secret"
)

// LeftRunning returns an error if a server has outlived its trial. Further trials would pile servers up.
func LeftRunning(all finding.Findings) error { return errorOf(all.First(finding.CodeLeftRunning)) }

// Harmed returns an error if the other users of a server have lost something during a trial. Further trials might take more.
func Harmed(all finding.Findings) error { return errorOf(all.First(finding.CodeHarmed)) }

func errorOf(f finding.Finding) error {
	if !f.Found() {
		return nil
	}
	return &cli.UsageError{Err: f.Code.Errorf("%s", f.Text), Hint: f.Hint}
}

// FailureEnv is set for a latencydemo whose stderr is read by a program. If it ends with an error in place of a record, it
// then adds the finding as a line of JSON.
const FailureEnv = "LATENCYDEMO_FAILURE_LINE"

const failurePrefix = "finding="

var failureLine = regexp.MustCompile(`(?m)^` + failurePrefix + `(\{.*\})\r?\n`)

// WriteFailure writes that line if FailureEnv is set and err has a code.
func WriteFailure(stderr io.Writer, err error) {
	if f := finding.CodeOf(err).Reason("%s", secret.Hide(err.Error())); f.Found() && os.Getenv(FailureEnv) != "" {
		line, _ := json.Marshal(f) // cannot fail: plain data
		fmt.Fprintf(stderr, "%s%s\n", failurePrefix, line)
	}
}

// CutFailure takes the line of WriteFailure out of the output of a latencydemo. failure is zero if there is none.
func CutFailure(output []byte) (rest []byte, failure finding.Finding) {
	lines := failureLine.FindAllSubmatch(output, -1)
	if len(lines) == 0 || json.Unmarshal(lines[len(lines)-1][1], &failure) != nil {
		return output, finding.Finding{}
	}
	return failureLine.ReplaceAll(output, nil), failure
}
