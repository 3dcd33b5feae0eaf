package failures

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"time"

	"felix/internal/small/phrase"
)

// Overrun is a phase of a trial that takes much longer than usual.
type Overrun struct {
	Phase   string        `json:"phase"`
	Awaited string        `json:"awaited"`
	Left    time.Duration `json:"left_ns"` // until the trial gives up

	// Done is the share of the phase that is over, and Likely the time for the rest at the same pace. Both are 0 if unknown.
	Done   float64       `json:"done,omitempty"`
	Likely time.Duration `json:"likely_ns,omitempty"`
}

func (o Overrun) String() string {
	if o.Likely > 0 {
		return fmt.Sprintf("%s: %d %% done, about %s more for %s", o.Phase, int(100*o.Done), phrase.About(o.Likely), o.Awaited)
	}
	return fmt.Sprintf("%s: waiting up to %s for %s", o.Phase, phrase.About(o.Left), o.Awaited)
}

// OverrunEnv asks a latencydemo to tell each Overrun as a line of JSON.
const OverrunEnv = "LATENCYDEMO_OVERRUN_LINE"

const overrunPrefix = "overrun="

var overrunLine = regexp.MustCompile(`(?m)^` + overrunPrefix + `(\{.*\})\r?(\n|\z)`)

// WriteOverrun writes that line if OverrunEnv is set, and reports whether it has.
func WriteOverrun(stderr io.Writer, o Overrun) bool {
	if os.Getenv(OverrunEnv) == "" {
		return false
	}
	line, _ := json.Marshal(o) // cannot fail: plain data
	fmt.Fprintf(stderr, "%s%s\n", overrunPrefix, line)
	return true
}

// ParseOverrun reads a line of WriteOverrun.
func ParseOverrun(line []byte) (o Overrun, ok bool) {
	match := overrunLine.FindSubmatch(line)
	ok = match != nil && json.Unmarshal(match[1], &o) == nil
	return o, ok
}

// WithoutOverruns takes the lines of WriteOverrun out of the output of a latencydemo.
func WithoutOverruns(output []byte) []byte { return overrunLine.ReplaceAll(output, nil) }
