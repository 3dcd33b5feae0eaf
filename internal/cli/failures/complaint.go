package failures

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"

	"felix/internal/cli"
	"felix/internal/small/secret"
)

// Complaint is the error with which a latencydemo has ended. The zero value is none.
type Complaint struct {
	Message string `json:"message,omitempty"`
	Hint    string `json:"hint,omitempty"`
}

// ComplaintEnv asks a latencydemo to add each error that it prints as a line of JSON. It is apart from FailureEnv, because a
// parent that knows only that one would leave the line in the output.
const ComplaintEnv = "LATENCYDEMO_COMPLAINT_LINE"

const complaintPrefix = "complaint="

var complaintLine = regexp.MustCompile(`(?m)^` + complaintPrefix + `(\{.*\})\r?\n`)

// WriteComplaint writes that line if ComplaintEnv is set. A latencydemo begins with that of a nil error. So its parent knows
// that nothing else on stderr is an error, even if the process then crashes.
func WriteComplaint(stderr io.Writer, err error) {
	if os.Getenv(ComplaintEnv) == "" {
		return
	}
	var c Complaint
	if err != nil {
		c = Complaint{Message: secret.Hide(err.Error()), Hint: secret.Hide(cli.HintFor(err))}
	}
	line, _ := json.Marshal(c) // cannot fail: plain data
	fmt.Fprintf(stderr, "%s%s\n", complaintPrefix, line)
}

// CutComplaint takes the lines of WriteComplaint out of the output of a latencydemo, and returns the last complaint. told is
// false if there is no such line, because ComplaintEnv has not reached it.
func CutComplaint(output []byte) (rest []byte, last Complaint, told bool) {
	for _, line := range complaintLine.FindAllSubmatch(output, -1) {
		var c Complaint
		if json.Unmarshal(line[1], &c) != nil {
			continue
		}
		if told = true; c != (Complaint{}) { // on several machines, one process may begin after another has failed
			last = c
		}
	}
	return complaintLine.ReplaceAll(output, nil), last, told
}
