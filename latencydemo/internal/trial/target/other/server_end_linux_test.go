package other

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	_ "felix/latencydemo/systems/nats" // for its traits
)

// A server that printed a sanitizer's report and exited with 1 was valid.
func TestHowAServerEnds(t *testing.T) {
	racetest.Heavy(t)
	const leak = "echo ==7==ERROR: LeakSanitizer: detected memory leaks; "
	for _, tt := range []struct {
		name, atSIGTERM string
		system          workload.System
		crash           string // a part of it; "" for none
		unclean         bool
	}{
		{name: "sound", atSIGTERM: "exit 0"},
		{name: "a JVM", atSIGTERM: "exit 143"},
		{name: "no handler", atSIGTERM: "trap - TERM; kill $$"},
		{name: "an older NATS", atSIGTERM: "exit 1", system: workload.SystemNATS},
		{name: "an error", atSIGTERM: "echo disk full; exit 1", unclean: true},
		{name: "a signal", atSIGTERM: "kill -KILL $$", crash: "SIGKILL"},
		{name: "a worker panics", atSIGTERM: "echo panic: x; exit 143", crash: "panic: x"},
		{name: "a leak", atSIGTERM: leak + "exit 1", system: workload.SystemNATS, crash: "LeakSanitizer"},
		{name: "a leak, and success", atSIGTERM: leak + "exit 0", crash: "LeakSanitizer"},
		{name: "deaf"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := &serverProcess{runningServer: runningServer{otherSystem: &otherSystem{}}, access: &role.Access{}}
			s.trial.Case.System = tt.system
			s.serve = runplan.Serve{Command: "trap '" + tt.atSIGTERM + "' TERM; echo ready; while :; do sleep 0.05; done"}
			if err := s.start(&role.BrokerDoc{Host: "127.0.0.1"}); err != nil {
				t.Fatal(err)
			}
			for poll := time.Tick(time.Millisecond); len(s.output.Bytes()) == 0 && !s.kept.HasExited(); {
				<-poll
			}
			r, err := s.Stop(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if (r.Crash == "") != (tt.crash == "") || !strings.Contains(r.Crash, tt.crash) {
				t.Errorf("crash %q, want %q", r.Crash, tt.crash)
			}
			if r.Warn.Has(finding.CodeNeededKill) != (tt.atSIGTERM == "") || r.Warn.Has(finding.CodeUncleanExit) != tt.unclean {
				t.Errorf("warnings %q", r.Warn)
			}
		})
	}
}

// A report counts wherever a write ends, and however much follows it.
func TestSanitizerReports(t *testing.T) {
	much := bytes.Repeat([]byte("x"), 200<<10)
	for line, want := range map[string]bool{
		"==12==ERROR: AddressSanitizer: heap-use-after-free on address 0x6020": true,
		"WARNING: ThreadSanitizer: data race (pid=9)":                          true,
		"WARNING: DATA RACE": true,
		"src/net.c:3:5: runtime error: signed integer overflow": true,
		"==12== ERROR SUMMARY: 2 errors from 1 contexts":        true,
		"==12== ERROR SUMMARY: 0 errors from 0 contexts":        false,
		"built with AddressSanitizer: yes":                      false,
		"recovered from runtime error: index out of range":      false,
	} {
		for cut := range len(line) {
			var o serverOutput
			for _, part := range [][]byte{much, []byte("\n" + line[:cut]), []byte(line[cut:] + "\n"), much} {
				_, _ = o.Write(part) // never fails
			}
			if got := o.report.Load(); (got != nil) != want || want && *got != line {
				t.Fatalf("%q, cut at %d: reported %t, want %t", line, cut, got != nil, want)
			}
		}
	}
}
