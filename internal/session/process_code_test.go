package session

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/machine/noise"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
)

func TestCodeOfATrialWithoutARecord(t *testing.T) {
	late := func(share float64) *Ending {
		return neverStarted(time.Now(), &startError{crowding: noise.Crowding(share)})
	}
	refusal := failures.Complaint{Message: "no", Hint: "look"}
	for name, tt := range map[string]struct {
		ending *Ending
		system workload.System
		want   finding.Code
	}{
		"late on an idle machine":    {late(0.9), workload.SystemFelix, finding.CodeNoStart},
		"late on a busy machine":     {late(0.1), workload.SystemFelix, finding.CodeSlowStart},
		"a panic beside Felix":       {&Ending{ExitCode: 2}, workload.SystemFelix, finding.CodeNoResult},
		"a panic beside another one": {&Ending{ExitCode: 2}, workload.SystemRedis, finding.CodeBenchFailed},
		"killed at the timeout":      {&Ending{ExitCode: -1, TimedOut: true}, workload.SystemRedis, finding.CodeHang},
		"refused":                    {&Ending{ExitCode: 2, Printed: Printed{Complaint: refusal}}, workload.SystemRedis, finding.CodeNoStart},
		"refused with a code": {
			&Ending{ExitCode: 2, Printed: Printed{Complaint: refusal, Failure: finding.CodeSlowStart.Reason("late")}}, workload.SystemRedis, finding.CodeSlowStart,
		},
	} {
		if got := tt.ending.Code(tt.system); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

// A remark that looks like an error is none, unless a launcher has dropped the variable that tells them apart.
func TestComplaintIsAValue(t *testing.T) {
	const remark = "latencydemo: building the server\nlatencydemo: hint: wait\n"
	refusal := cli.Usagef(`say "please"`, "no <way>\nat all")
	for name, tt := range map[string]struct {
		dropped bool
		err     error
		want    failures.Complaint
	}{
		"a refusal":           {err: refusal, want: failures.Complaint{Message: "no <way>", Hint: `say "please"`}},
		"a launched refusal":  {dropped: true, err: refusal, want: failures.Complaint{Message: "no <way>", Hint: `say "please"`}},
		"without a hint":      {err: errors.New("broken"), want: failures.Complaint{Message: "broken"}},
		"a panic":             {},
		"a launched one ends": {dropped: true, want: failures.Complaint{Message: "building the server", Hint: "wait"}},
	} {
		if t.Setenv(failures.ComplaintEnv, "1"); tt.dropped {
			t.Setenv(failures.ComplaintEnv, "")
		}
		var all, words bytes.Buffer
		failures.WriteComplaint(&all, nil)
		both := io.MultiWriter(&all, &words)
		if fmt.Fprint(both, remark); tt.err != nil {
			failures.WriteComplaint(&all, tt.err)
			cli.PrintError(both, "latencydemo", tt.err)
		}
		e := Ending{ExitCode: 2, Printed: readPrinted(all.Bytes(), nil)}
		if e.Complaint != tt.want || string(e.Output) != words.String() || e.refused() != (tt.want.Hint != "") {
			t.Errorf("%s: %+v, refused: %v, from %q; want %+v", name, e.Complaint, e.refused(), e.Output, tt.want)
		}
	}
}
