//go:build unix && !race

package planted_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// workInStages has an edit for three stages, by their names.
var workInStages = map[string]edit{
	"broker ingress": before("broker/stream.go", "s.published += uint64(b.count)", workIn("broker ingress")),
	"broker write":   before("broker/subscription_writer.go", "if s.send.TryWriteAll(out) != nil {", workIn("broker write")),
	"client queue":   before("client/publisher.go", "a, err := w.enqueue(ctx, &b)", workIn("client queue")),
}

func workIn(stage string) string {
	return fmt.Sprintf("if plantedStage == %q {\nplantedLoop()\n}\n", stage)
}

const stageVariable = "PLANTED_STAGE"

const stageHelpers = `
import (
	"os"
	"strconv"
	"time"
)

var plantedStage = os.Getenv("` + stageVariable + `")
` + goLoop

// buildWorkInStages builds the latencydemo of plainSession.
func (p *plantation) buildWorkInStages() {
	p.Helper()
	c := cause{name: "stages", helpers: "package broker" + stageHelpers}
	for _, e := range workInStages {
		c.edits = append(c.edits, e)
	}
	ofClient, err := filepath.Abs("../../client/planted.go")
	if err != nil {
		p.Fatal(err)
	}
	files := p.replaced(&c)
	files[ofClient] = p.file("client.go")
	p.write(files[ofClient], "package client"+stageHelpers, 0o644)
	p.build(p.file("latencydemo"), "felix/latencydemo", files)
}

// plainSession measures a latency and a rate of the matrix, with its default trials.
func (p *plantation) plainSession(name string) string {
	p.Helper()
	const cases = "--grid latency-matrix --only payload=256 --only fanout=1 --only preset=P1_hash --only encoding=binary"
	args := append(strings.Fields("run --cooldown 0 "+cases), "--bin", p.file("latencydemo"), "--session", p.session(name))
	if said, err := p.run("matrix", args...); err != nil {
		p.Fatalf("matrix run: %v\n%s", err, said)
	}
	return p.session(name)
}

type comparedRow struct {
	Metric     runrecord.Metric
	Finding    contrast.Finding
	BaseMedian float64 `json:"base_median"`
}

type comparison struct {
	Rows  []comparedRow
	Where []string
	text  string
}

func (p *plantation) compareSessions(base, head string) comparison {
	p.Helper()
	var report struct{ Comparisons []comparison }
	out, err := p.run("analysis", "compare", base, head, "--format", "json")
	if err != nil || json.Unmarshal(out, &report) != nil {
		p.Fatalf("no comparison: %v\n%s", err, out)
	}
	text, _ := p.run("analysis", "compare", base, head) // as above
	report.Comparisons[0].text = string(text)
	return report.Comparisons[0]
}

// Seven sessions of one build make 21 pairs, of which at most one may differ. Then a quarter of the p50 is planted in each stage.
func TestPlainSessions(t *testing.T) {
	if !chosen(t, "plain sessions") {
		racetest.Elsewhere(t, "measures for four minutes: run scripts/task explain:planted")
	}
	p := newPlantation(t)
	p.buildWorkInStages()
	differs := func(r comparedRow) bool { return r.Finding == contrast.Worse || r.Finding == contrast.Better }
	var equal, different []string
	for i := range 7 {
		head := p.plainSession(fmt.Sprint("equal ", i))
		for _, base := range equal {
			if c := p.compareSessions(base, head); len(c.Where) > 0 || slices.ContainsFunc(c.Rows, differs) {
				different = append(different, c.text)
			}
		}
		equal = append(equal, head)
	}
	t.Logf("%d of 21 pairs of equal sessions differ\n%s", len(different), strings.Join(different, "\n"))
	if len(different) > 1 {
		t.Error("want at most 1")
	}

	base := equal[len(equal)-1]
	rows := p.compareSessions(base, equal[0]).Rows
	p50Micros := rows[slices.IndexFunc(rows, func(r comparedRow) bool { return r.Metric == runrecord.P50 })].BaseMedian / 1e3
	for stage := range workInStages {
		p.env = []string{stageVariable + "=" + stage, fmt.Sprint(loopVariable, "=", p50Micros/4)}
		c := p.compareSessions(base, p.plainSession(stage))
		t.Logf("%s:\n%s", stage, c.text)
		if len(c.Where) != 1 || !strings.HasPrefix(c.Where[0], stage) || strings.Count(c.text, "\n") > 24 {
			t.Errorf("want only %s, in at most 24 lines", stage)
		}
	}
}
