package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// TestPlantedBottlenecks runs the plants in testdata/bottlenecks, which need an idle machine. No cause may be named wrongly, most
// must be named, and removing one that is named must improve the result by a third. So must each change of the case that it advises.
func TestPlantedBottlenecks(t *testing.T) {
	racetest.Only(t, racetest.Bottlenecks)
	if os.Geteuid() != 0 {
		t.Skip("the plants need namespaces of their own, and so root")
	}
	const leastNamed = 0.85
	cannotBeRemoved := []string{
		"redis-one-thread.sh", "rabbitmq-socat.sh", "nats-fanout.sh", "mqtt-fanout.sh", "mqtt-single-messages.sh", "probe-raw.sh",
		"nats-bcrypt-flood.sh", // it has no median
	}
	env := plantEnvironment(t)
	plants, _ := filepath.Glob("testdata/bottlenecks/*.sh") // the pattern is well-formed
	var planted, named float64
	for _, plant := range plants {
		t.Run(strings.TrimSuffix(filepath.Base(plant), ".sh"), func(t *testing.T) {
			want := wantedBy(t, plant)
			for _, view := range []string{"root", "user", "hidden"} {
				r := runPlant(t, env, plant, "planted", view)
				t.Logf("%s: %q", view, r.Bottleneck.Lines())
				if r.Bottleneck.Known() && !slices.Contains(want, string(r.Bottleneck.Code)) {
					t.Fatalf("%s: got %v, want %s", view, r.Bottleneck, want)
				}
				if view != "root" || want[0] == "none" {
					continue
				}
				if planted++; r.Bottleneck.Known() {
					named++
				}
				if r.Bottleneck.Known() && !slices.Contains(cannotBeRemoved, filepath.Base(plant)) {
					checkGain(t, env, plant, r, "removed")
				}
				if r.Bottleneck.Known() {
					followAdvice(t, env, plant, r)
				}
			}
		})
	}
	if named < leastNamed*planted {
		t.Errorf("%.0f of %.0f causes were named", named, planted)
	}
}

// checkGain repeats a planted run in another state, or with other flags. Two short runs differ by a tenth by chance, so a gain that
// does not clear the bar by twice that is judged by the median of several pairs, its own included.
func checkGain(t *testing.T, env []string, plant string, planted *runrecord.Record, state string, flags ...string) {
	const leastGain, pairsInDoubt = 4.0 / 3, 9
	const clearGain = 1.2 * leastGain
	gainOver := func(r *runrecord.Record) float64 { return gainOf(r, runPlant(t, env, plant, state, "root", flags...)) }
	gains := []float64{gainOver(planted)}
	for gains[0] < clearGain && len(gains) < pairsInDoubt {
		gains = append(gains, gainOver(runPlant(t, env, plant, "planted", "root")))
	}
	gain := stat.Median(gains)
	t.Logf("%s %q: %.2f times as good, the median of %.2f", state, flags, gain, gains)
	if !(gain >= leastGain) {
		t.Errorf("%s %q: want a gain of a third", state, flags)
	}
}

func gainOf(with, without *runrecord.Record) float64 {
	m := with.Case.RunKind().Metrics[0]
	// With --slow, the median is that of the other subscribers. More messages in flight are meant to raise the rate.
	if with.Case.Slow.HasRate() || with.Case.Inflight != without.Case.Inflight {
		m = runrecord.DeliveredBytesPerSec
	}
	if m.HigherIsBetter() {
		return m.Value(without) / m.Value(with)
	}
	return m.Value(with) / m.Value(without)
}

func wantedBy(t *testing.T, plant string) []string {
	text, err := os.ReadFile(plant)
	first, _, _ := strings.Cut(string(text), "\n")
	codes, ok := strings.CutPrefix(first, "# want: ")
	if !ok {
		t.Fatalf("%s does not say what it wants (%v)", plant, err)
	}
	return strings.Fields(codes)
}

// plantEnvironment puts the programs where any user can run them.
func plantEnvironment(t *testing.T) []string {
	bin := t.TempDir()
	const script = `chmod a+rx "$0/.." && cp "$@" "$0" && cp -rL "$(../scripts/kafka)" "$0/kafka" &&
		go build -o "$0/planted-server" ../matrix/planted/testdata/server &&
		go build -o "$0/planted-proxy" ./testdata/bottlenecks/proxy && chmod -R a+rX "$0"`
	nats := servertest.Path(t, "nats-server", "scripts/tool nats-server")
	if out, err := exec.Command("sh", "-c", script, bin, racetest.Command(t, "latencydemo"), nats).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "KAFKA_HOME="+filepath.Join(bin, "kafka"))
}

func runPlant(t *testing.T, env []string, plant, state, view string, flags ...string) (r *runrecord.Record) {
	file := filepath.Join(t.TempDir(), "record.json")
	cmd := exec.CommandContext(t.Context(), "testdata/bottlenecks/run", append([]string{plant, state, view, file}, flags...)...)
	cmd.Env = env
	out, runErr := cmd.CombinedOutput()
	text, _ := os.ReadFile(file) // an empty text is no record
	if err := json.Unmarshal(text, &r); err != nil || runErr != nil || r.Completed() == 0 {
		t.Fatalf("%s, %s: %v, %v\n%s", state, view, runErr, err, out)
	}
	return r
}
