//go:build unix && !race

package planted_test

import (
	"cmp"
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"felix/internal/judge/contrast"
	"felix/internal/testkit/racetest"
)

var chosenGains = flag.String("gains", "", "regular expression: try the gate on these gains, or on equal builds (default: none)")

// A gain is a mistake in reverse: base has it, and head does not.
type gain struct {
	mistake string
	cause   string // matches the function or the stage that the line "cause" must name
}

var gains = []gain{
	{"checksum", `mistakeInPublish`},
	{"debug-line", `mistakeInPublish|broker ingress`},
	{"id-leak", `mistakeInPublish|broker ingress`},
	{"goroutine-each", `offerInParallel|broker ingress`},
	{"max-buffer", `mistakeInLargeFrame`},
	// The client copies each frame before it queues it.
	{"client-copies", `copyFrame`},
	// The client computes a digest of each frame.
	{"client-signs", `signFrame`},
	// The broker decodes the beginning of each payload as text.
	{"validate", `validateText`},
}

var (
	claimsGain = regexp.MustCompile(`\APASS(, with [^:]+)?: the (median latency is [\d.]+ % lower|[a-z ]*rate is [\d.]+ % higher)`)
	causeLine  = regexp.MustCompile(`(?m)^cause .*(\n {11}.*)*`)
)

// The first lines of the default gate must give a gain, and its cause must name the place. Equal builds must get none.
func TestGains(t *testing.T) {
	if *chosenGains == "" {
		racetest.Elsewhere(t, "measures for an hour: run scripts/task gate:gains")
	}
	only, err := regexp.Compile(*chosenGains)
	if err != nil {
		t.Fatalf("-gains: %v", err)
	}
	p := keptPlantation(t)
	program := p.head(&sized)
	run := func(name, mistake string) (g *gateRun, verdict string) {
		g = p.gate(name, "--bin", program, "--base-set", "env."+mistakeVariable+"="+mistake)
		verdict = regexp.MustCompile(`(?m)^(PASS|FAIL|INCONCLUSIVE|CANNOT JUDGE).*(\n.+)*`).FindString(string(g.said))
		fmt.Printf("%-15s %3.0f s  %s\n", name, g.took.Seconds(), verdict)
		return g, strings.Join(strings.Fields(verdict), " ")
	}

	var missed []string
	for _, tt := range gains {
		if !only.MatchString(tt.mistake) {
			continue
		}
		g, verdict := run("gain-"+tt.mistake, tt.mistake)
		cause := causeLine.Find(g.said)
		fmt.Printf("%s\n", cause)
		if !claimsGain.MatchString(verdict) || !regexp.MustCompile(tt.cause).Match(cause) {
			missed = append(missed, tt.mistake)
		}
	}
	if len(missed) > 1 {
		t.Errorf("the gate may miss the size or the cause of one gain, and has missed %q", missed)
	}

	const equalGates = 10
	claimed := 0
	for try := 1; only.MatchString("equal") && try <= cmp.Or(*tries, equalGates); try++ {
		g, _ := run(fmt.Sprint("equal-", try), "none")
		for _, m := range g.Figures() {
			if m.IsJudged() && m.Finding() == contrast.Better {
				claimed++
				break
			}
		}
	}
	if claimed > 1 {
		t.Errorf("%d gates of equal builds claim a gain, want at most one", claimed)
	}
}
