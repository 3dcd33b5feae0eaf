package session

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/machine/subprocess"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/presets"
)

// The result of a kept server's warm-up was once discarded, so its trials measured a cold JVM without a word.
func TestFailedWarmupOfAKeptServer(t *testing.T) {
	system, err := workload.RegisterSystem("jvm", workload.Traits{ColdTime: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	prints := func(reasons ...string) string {
		r := newRecord(time.Now(), time.Second)
		r.Valid, r.Reasons = len(reasons) == 0, reasons
		line, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		return "printf '%s\\n' '" + string(line) + "'"
	}
	for warmup, want := range map[string]string{prints(): "", prints("stalled: x"): "failed: stalled: x", "exit 3": "failed: exit code 3"} {
		dir := t.TempDir()
		c := workload.Case{System: system, Load: workload.LoadOpen, Rate: 10, Payload: 256, Fanout: 1}
		a := &Arm{Binary: filepath.Join(dir, "bench"), Grid: &grid.Grid{Cells: []workload.PlannedCase{{Case: c}}}}
		script := "#!/bin/sh\ncase \"$*\" in\n*5000*) " + warmup + ";;\n*) " + prints() + ";;\nesac\n"
		if err := os.WriteFile(a.Binary, []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		said := ""
		s := &Session{Model: presets.Model(), Config: &Config{
			Stored: &store.Session{Dir: dir}, Arms: []*Arm{a},
			Stop: cli.Stops{Soft: t.Context(), Hard: t.Context()}, Say: func(text string) { said += text },
		}}
		k := &keptServer{line: "{}", process: &subprocess.Process{}}
		if err := s.warmUp(k, Trial{Arm: a}); err != nil {
			t.Fatal(err)
		}
		e, err := k.runTrial(s.Stop, &Process{Binary: a.Binary, Timeout: time.Minute})
		if err != nil || e.Record == nil {
			t.Fatalf("%+v, %v", e, err)
		}
		for _, text := range []string{said, strings.Join(e.Record.Warnings, "")} {
			if !strings.Contains(text, want) || strings.Contains(text, "may still be cold") != (want != "") {
				t.Errorf("%q, want %q", text, want)
			}
		}
	}
}
