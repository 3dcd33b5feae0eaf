package main

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// rounded holds the values that a printed number may have been rounded from.
type rounded struct{ low, high float64 }

func readRounded(text string) rounded {
	digits := strings.TrimRight(text, "kM")
	scale := map[string]float64{"": 1, "k": 1e3, "M": 1e6}[text[len(digits):]]
	value, _ := strconv.ParseFloat(digits, 64) // the patterns match only numbers
	_, decimals, _ := strings.Cut(digits, ".")
	rounding := 0.5 * math.Pow10(-len(decimals))
	return rounded{scale * (value - rounding), scale * (value + rounding)}
}

// readChange reads an amount whose sign is in a word.
func readChange(amount, direction string) rounded {
	p := readRounded(amount)
	if slices.Contains([]string{"lower", "less", "shorter", "fell"}, direction) {
		return rounded{-p.high, -p.low}
	}
	return p
}

func (p rounded) meets(q rounded) bool { return p.low <= q.high && q.low <= p.high }

func span(low, high string) rounded { return rounded{readRounded(low).low, readRounded(high).high} }

func percentBetween(from, to string) rounded {
	a, b := readRounded(from), readRounded(to)
	return rounded{100 * (b.low/a.high - 1), 100 * (b.high/a.low - 1)}
}

func differenceBetween(from, to string) rounded {
	a, b := readRounded(from), readRounded(to)
	return rounded{b.low - a.high, b.high - a.low}
}

// figures compiles a pattern in which # captures a number.
func figures(pattern string) *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(pattern, "#", `([-+]?\d+(?:\.\d+)?[kM]?)`))
}

// arithmeticRules are what a reader can check within one line. Each has an example that breaks it.
var arithmeticRules = []struct {
	pattern *regexp.Regexp
	holds   func(m []string) bool
	wrong   string
}{
	{
		figures(`# % (higher|lower)(?: [\[(][^:]*)?: # -> #`),
		func(m []string) bool { return readChange(m[1], m[2]).meets(percentBetween(m[3], m[4])) },
		"0.9 % lower [-0.5, 5.0]: 2.99 -> 2.99",
	}, {
		figures(`# -> # \S+ # %`),
		func(m []string) bool { return readRounded(m[3]).meets(percentBetween(m[1], m[2])) },
		"16.1 -> 16.3 ms +15.1 %",
	}, {
		figures(`from # to # us a \w+: # us (more|less)`),
		func(m []string) bool { return readChange(m[3], m[4]).meets(differenceBetween(m[1], m[2])) },
		"went from 84.4 to 148.7 us a delivery: 54.9 us more",
	}, {
		figures(`p50 is [^:]*: # -> # us.*? # us by which the median latency (rose|fell)`),
		func(m []string) bool { return readChange(m[3], m[4]).meets(differenceBetween(m[1], m[2])) },
		"p50 is 20.0 % higher: 100.0 -> 120.0 us cause all of the 25 us by which the median latency rose",
	}, {
		figures(`takes # us (longer|shorter) [^:]*: # -> # us`),
		func(m []string) bool { return readChange(m[1], m[2]).meets(differenceBetween(m[3], m[4])) },
		"takes 20 us longer [19, 21]: 1.00 -> 25.0 us",
	}, {
		figures(`# %(?: higher| lower)? \[#, #\]`),
		func(m []string) bool { return readRounded(m[1]).meets(span(m[2], m[3])) },
		"5.0 % higher [6.0, 7.0]",
	}, {
		figures(`\[#, #\] \S+ (unclear|within|better|worse)`),
		func(m []string) bool {
			if m[3] == "unclear" || m[3] == "within" {
				return span(m[1], m[2]).meets(rounded{})
			}
			return readRounded(m[1]).high > 0 || readRounded(m[2]).low < 0
		},
		"[+1.0, +9.0] 8/8 unclear",
	}, {
		figures(`(?:not significant|no significant difference): \S+ # % \w+ \[#( lower)?,`),
		func(m []string) bool { return m[3] != "" || readRounded(m[2]).low <= 0 },
		"not significant: churn-p50 41.8 % higher [10.2, 85.4]",
	}, {
		figures(`too few trials to tell(?: \([^)]*\))?: \S+ # % \w+( \[)?`),
		func(m []string) bool { return m[2] == "" },
		"too few trials to tell (it needs 11 pairs): p99 164 % higher [127, 199]",
	}, {
		figures(`could be \D*# % \w+(?: to # % higher)?`),
		func(m []string) bool { return m[2] != "" },
		"p50 could be up to 27.7 % lower",
	}, {
		figures(`# MB/s`),
		func(m []string) bool { return readRounded(m[1]).low > 0 },
		"0.0 MB/s",
	},
}

// changeOfResult matches the change of a result, in a sentence or in a row.
var changeOfResult = figures(`\b(p50|p99|delivered|median latency) (?:is |\S+ -> \S+ \S+ )?# % ?(higher|lower)?`)

var markupOfPage = regexp.MustCompile(`(?s)<script.*?</script>|<style.*?</style>|<svg.*?</svg>|<[^>]*>`)

// plainOutput runs a command, and returns what a reader sees of it as one line.
func plainOutput(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	run(args, &stdout, &stderr)
	text := stdout.String()
	if args[0] == "report" {
		page, err := os.ReadFile(filepath.Join(args[1], "report.html"))
		if err != nil {
			t.Fatalf("%v: %s", err, &stderr)
		}
		text = markupOfPage.ReplaceAllString(string(page), " ")
	}
	if text == "" {
		t.Fatalf("%q has printed nothing: %s", args, &stderr)
	}
	text = strings.NewReplacer("→", "->", "µ", "u", "|", " ", `\`, "").Replace(html.UnescapeString(text))
	return strings.Join(strings.Fields(text), " ")
}

const noisySessions = 13

// noisySession writes a comparison of one case on a drifting machine. The seed chooses the case, the pairs, the change and the noise.
func noisySession(t *testing.T, seed int) (dir string) {
	t.Helper()
	rng := rand.New(rand.NewPCG(uint64(seed), 94))
	c := []workload.Case{{Payload: 256}, {Payload: 256, System: workload.SystemNATS}, {Payload: 256, Batch: 64}}[seed%3]
	c.Topology = workload.TopologySplit
	pairs, further := 5+rng.IntN(12), 7*rng.IntN(2)
	if seed == noisySessions-1 { // too few for any interval
		pairs, further = 2, 0
	}
	change, noise := []float64{0.7, 0, 0.1, -0.4}[seed%4], 0.02+0.15*rng.Float64()

	s := &store.Session{SessionID: sampleID(1, 0), Kind: store.SessionKindAB, StartedAt: time.Unix(1, 0)}
	var records []*runrecord.Record
	for pair := range 1 + pairs + further {
		drift := 0.1 * rng.NormFloat64()
		for side, arm := range []string{"base", "head"} {
			cost := func(usual float64) *int64 {
				return ptr(int64(usual * math.Exp(drift+float64(side)*change+noise*rng.NormFloat64())))
			}
			r := sample{
				workload: c, session: s.SessionID, id: sampleID(1, len(records)+1), trial: pair + 1,
				build: sampleBuild(sampleTree, false), speed: 1e3 / float64(*cost(1e6)), messages: 1000,
			}.record(rng)
			r.Arm, r.Pair = &arm, &pair
			r.Latency.EndToEnd.P50Ns, r.Latency.EndToEnd.P99Ns, r.Latency.EndToEnd.HDR = cost(100e3), cost(900e3), nil
			r.Stages = []runrecord.Stage{{Name: "broker ingress", N: 100, P50Ns: cost(40e3), P99Ns: cost(200e3)}}
			for i := range r.Processes {
				p := &r.Processes[i]
				p.UserNs, p.SystemNs, p.VoluntarySwitches, p.InvoluntarySwitches = cost(40e6), cost(20e6), cost(2000), cost(500)
			}
			records = append(records, r)
		}
	}
	judged := 2 * (1 + pairs)
	dir = writeSession(t, filepath.Join(t.TempDir(), "results"), s, records[:judged])
	for _, r := range records[judged:] {
		if err := store.Append(filepath.Join(dir, gate.FurtherFile), r); err != nil {
			t.Fatal(err)
		}
	}
	x := gate.Experiment{Kind: gate.KindAB, Arms: []gate.Arm{{Name: "base"}, {Name: "head"}}}
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Lines once put a paired estimate beside two medians, and a 95 % interval beside the finding of a stricter test. One page gave
// the same change as 92.2 % and as 107 %.
func TestEveryLineAgreesWithItsFigures(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	checked := make([]int, len(arithmeticRules))
	check := func(where, text string) {
		for i, rule := range arithmeticRules {
			for _, m := range rule.pattern.FindAllStringSubmatch(text, -1) {
				if checked[i]++; !rule.holds(m) {
					t.Errorf("%s: %q contradicts itself", where, m[0])
				}
			}
		}
	}
	for seed := range noisySessions {
		dir, estimates := noisySession(t, seed), map[string]rounded{}
		for _, command := range []string{
			"gate -v", "gate --format md", "gate --format junit", "gate --format github",
			"explain", "explain --format md", "compare -v --by arm", "report",
		} {
			where := fmt.Sprintf("seed %d, %s", seed, command)
			text := plainOutput(t, slices.Insert(strings.Fields(command), 1, dir)...)
			check(where, text)
			for _, m := range changeOfResult.FindAllStringSubmatch(text, -1) {
				if isMargin := m[3] == "" && !strings.Contains(m[0], "->"); isMargin {
					continue
				}
				metric, change := strings.Replace(m[1], "median latency", "p50", 1), readChange(m[2], m[3])
				if first, known := estimates[metric]; known && !first.meets(change) {
					t.Errorf("%s: %q, but an earlier line has %v", where, m[0], first)
				}
				estimates[metric] = change
			}
		}
		check(fmt.Sprintf("seed %d, without pairs", seed), plainOutput(t, "compare", "-v", dir+"@base", dir+"@head"))
	}
	for i, rule := range arithmeticRules {
		if m := rule.pattern.FindStringSubmatch(rule.wrong); m == nil || rule.holds(m) || checked[i] == 0 {
			t.Errorf("%s must find fault with %q, and has checked %d lines", rule.pattern, rule.wrong, checked[i])
		}
	}
}
