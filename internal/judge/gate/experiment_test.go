package gate_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
)

var now = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

func TestExperimentIsReadBack(t *testing.T) {
	dir := t.TempDir()
	if _, err := gate.ReadExperiment(dir); err == nil || !strings.Contains(err.Error(), "is not a session of matrix ab") {
		t.Errorf("of an empty directory: %v", err)
	}
	x := &gate.Experiment{Kind: gate.KindAB, ArmFactors: []string{"batch"}, Arms: []gate.Arm{{Name: "base"}}, Spec: verdict.Spec{Looks: []int{8}, Now: now}}
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
	back, err := gate.ReadExperiment(dir)
	if err != nil {
		t.Fatal(err)
	}
	x.ResumeCommand = "matrix ab --resume " + dir
	if d := cmp.Diff(x, back); d != "" {
		t.Error(d)
	}
	for text, want := range map[string]string{"{": "ab.json", `{"schema":"felix.ab/9"}`: "felix.ab/9"} {
		if err := os.WriteFile(filepath.Join(dir, "ab.json"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := gate.ReadExperiment(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestExperimentIsWrittenWithoutSecrets(t *testing.T) {
	for _, arm := range []gate.Arm{
		{Name: "head", Serve: "./server --pass s3cret"}, {Name: "head", Set: []string{"env.DB_PASS=s3cret", "setup=./load -a s3cret"}},
		{Name: "head", Target: &deployment.Target{Serve: "KEY=s3cret ./server", Setup: "./load -a s3cret"}},
	} {
		dir := t.TempDir()
		x := &gate.Experiment{Arms: []gate.Arm{{Name: "base"}, arm}}
		if err := x.Write(dir); err != nil {
			t.Fatal(err)
		}
		stored, err := os.ReadFile(filepath.Join(dir, "ab.json"))
		if err != nil || strings.Contains(string(stored), "s3cret") || !cmp.Equal(x.Arms[1], arm) {
			t.Errorf("%+v is stored as %s, %v", x.Arms, stored, err)
		}
	}
}

// A gate file that spells out the command of a case still names that case, and its session does not get the command.
func TestGateFileWithCommands(t *testing.T) {
	const text = `guards: [p50 at KEY]
limits: [p99 < 5ms at KEY]
allow_missing: [KEY]
noise_floor: {"KEY: p50_ns": 0.02}
waivers: [{metric: p50_ns, cell: KEY, ceiling: 0.5, reason: a test, expiry: 2027-01-31}]
`
	parse := func(key string) verdict.Spec {
		f, err := gate.ParseFile("gate.yml", []byte(strings.ReplaceAll(text, "KEY", key)), time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC))
		if err != nil {
			t.Fatal(err)
		}
		return f.Spec
	}
	if diff := cmp.Diff(parse("setup=./load·***04dd57c2c5e1"), parse("setup=./load·-a·s3cret")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
