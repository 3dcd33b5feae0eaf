package run

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	_ "felix/latencydemo/systems/kafka"
	"felix/matrix/internal/cmd"
)

func planRun(t *testing.T, args ...string) *runner {
	t.Helper()
	var out strings.Builder
	o, err := parseRun(append(args, "--dry-run"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := prepareRun(&cmd.Console{Stdout: &out, Stderr: &out, Live: cli.NewLive(&out)}, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func durationOf(r *runner) time.Duration { return r.policy().Rest(r.x) }

func TestGridLeavesOutAndKeepsServers(t *testing.T) {
	home := t.TempDir()
	t.Setenv("KAFKA_HOME", home)
	t.Setenv("JAVA_HOME", home)
	file := filepath.Join(home, "kept.yml")
	const text = `why: a test
if_installed: true
keep_server: {trials: 2, systems: [kafka, rabbitmq]}
sizes: {warmup: 4s}
blocks:
  - factors: {system: [felix, kafka], payload: [64, 128, 256, 512, 1024]}
`
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	brokers := []string{"--grid", file}
	r := planRun(t, brokers...)
	var line strings.Builder
	cmd.WriteLeftOut(&line, r.grid)
	if got := line.String(); len(r.grid.Cells) != 5 || r.x.Stored.KeepServer != 0 || strings.Count(got, "\n") != 1 || !strings.Contains(got, "kafka is not installed") {
		t.Errorf("without Kafka: %d cells, keep %d, %q; want the 5 of Felix and one line", len(r.grid.Cells), r.x.Stored.KeepServer, got)
	}

	for _, file := range []string{"bin/java", "libs/kafka_2.13-4.4.0.jar"} {
		file = filepath.Join(home, file)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	r = planRun(t, brokers...)
	if len(r.grid.Cells) != 10 || r.x.Stored.KeepServer != 2 || len(r.x.Stored.KeptSystems) == 0 || slices.Contains(r.x.Stored.KeptSystems, workload.SystemNATS) {
		t.Errorf("with Kafka: %d cells, keep %d of %v; want 10, and the servers that the grid names", len(r.grid.Cells), r.x.Stored.KeepServer, r.x.Stored.KeptSystems)
	}
	const cells, blocks, coldTime = 5, 3, 30 * time.Second
	const savedStarts, start = 2, 10 * time.Second // of five trials in three blocks
	const want = cells * (blocks*coldTime - savedStarts*start)
	if got := durationOf(r) - durationOf(planRun(t, append(brokers, "--keep-server", "1")...)); got != want {
		t.Errorf("the plan has %v for warming Kafka up, want %v", got, want)
	}
	alone := append(brokers, "--keep-server", "1", "--trials", "1")
	auto := planRun(t, alone...)
	given := durationOf(auto)
	for i := range auto.grid.Cells {
		auto.grid.Cells[i].Sizes.WarmupTime = 0
	}
	if got := durationOf(auto) - given; got < cells*(coldTime-8*time.Second) || got > cells*coldTime {
		t.Errorf("with --warmup auto in place of 4 s, the plan has %v more for %d cold servers", got, cells)
	}
	if r = planRun(t, append(brokers, "--keep-server", "3")...); r.x.Stored.KeepServer != 3 || r.x.Stored.KeptSystems != nil {
		t.Errorf("--keep-server 3: keep %d of %v, want 3 of all", r.x.Stored.KeepServer, r.x.Stored.KeptSystems)
	}
}
