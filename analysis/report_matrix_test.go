package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/presets"
)

// matrixSession writes a session of the whole latency matrix, in which some cases have much to remark on.
func matrixSession(t *testing.T) (dir string) {
	t.Helper()
	matrix, err := presets.Grid("latency-matrix")
	if err != nil {
		t.Fatal(err)
	}
	s := comparedSession{day: 1, trials: 5, build: buildOf("a", false)}
	for _, c := range matrix.Cells {
		s.cases, s.names = append(s.cases, c.Case), append(s.names, c.Name)
	}
	isTroubled := func(cell, trial int) bool { return cell%30 == 0 && trial == 1 }
	s.speed = func(cell, trial int) float64 {
		if isTroubled(cell, trial) {
			return 0.01
		}
		return 2 / float64(s.cases[cell].Fanout+s.cases[cell].Publishers)
	}
	s.edit = func(r *runrecord.Record, cell, trial int) {
		r.Config.Broker["pub_ingress_wait"] = runrecord.Setting{Value: true, From: "policy lossless"}
		r.Bottleneck = &runrecord.Bottleneck{Code: runrecord.BottleneckServerCPU}
		if cell == 1 {
			r.TimeZero, r.Episodes = timeZero, []runrecord.Episode{episodeAt(time.Second, 300*time.Millisecond, runrecord.EpisodeUnknown)}
		}
		if isTroubled(cell, trial) {
			r.Warn(finding.CodeShortWarmup.Warning("a test"))
			r.Warn(finding.CodeUnsteadyFlow.Warning("a test"))
		}
	}
	return s.write(t, t.TempDir())
}

func TestHeadlineSaysThatARateIsASum(t *testing.T) {
	s := comparedSession{
		day: 1, trials: 5, build: buildOf("a", false), speed: usual,
		cases: []workload.Case{{Payload: 256}, {Payload: 4096, Batch: 64, Fanout: 10}}, names: []string{"batch=1", "batch=64"},
	}
	_, page := reportOn(t, s.write(t, t.TempDir()))
	if headline, _, _ := openPart(page); !strings.HasSuffix(headline, "with 4 KiB, summed over 10 subscribers") {
		t.Errorf("the headline is %q", headline)
	}
}

func TestHeadlineNamesABetterCaseThatIsUncertain(t *testing.T) {
	const note = `is uncertain: other programs used the machine`
	for name, tt := range map[string]struct {
		noisy    int
		headline string
		notes    int // in the headline and below the figure
	}{
		"the lowest latency": {0, `with 256 B \(\S+ µs ` + note + `\), and the delivered rate is \S+ MB/s with 4 KiB$`, 2},
		"the highest rate":   {2, `µs with 64 B, and the delivered rate is \S+ MB/s with 1 KiB \(\S+ MB/s ` + note + `\)$`, 2},
		"a worse case":       {3, `µs with 64 B, and the delivered rate is \S+ MB/s with 4 KiB$`, 0},
	} {
		s := comparedSession{
			day: 1, trials: 5, build: buildOf("a", false), names: []string{"a", "b", "c", "d"},
			cases: []workload.Case{{Payload: 64}, {Payload: 256}, {Payload: 4096, Batch: 64}, {Payload: 1024, Batch: 64}},
			speed: func(cell, _ int) float64 { return []float64{2, 1}[cell%2] },
			edit: func(r *runrecord.Record, cell, trial int) {
				if cell == tt.noisy && trial == 1 {
					r.Host.Noise = &runrecord.Noise{Grade: "noisy"}
				}
			},
		}
		_, page := reportOn(t, s.write(t, t.TempDir()))
		_, body, _ := strings.Cut(page, "<h1")
		headline, _, _ := openPart(page)
		notes := strings.Count(body, "µs "+note) + strings.Count(body, "MB/s "+note)
		if !regexp.MustCompile(tt.headline).MatchString(headline) || notes != tt.notes {
			t.Errorf("%s: the headline is %q, and the page has the note %d times", name, headline, notes)
		}
	}
}

// The page of the matrix had its charts by payload last, and said of a lossless broker that all settings were at their defaults.
func TestReportOfTheMatrix(t *testing.T) {
	racetest.Heavy(t)
	_, page := reportOn(t, matrixSession(t))
	top, _, _ := strings.Cut(page, "<section")
	var kinds []string
	for _, match := range regexp.MustCompile(`<figure class="chart" data-kind="(\w+)"`).FindAllStringSubmatch(top, -1) {
		kinds = append(kinds, match[1])
	}
	if diff := cmp.Diff([]string{"rate", "latency", "rate", "latency"}, kinds); diff != "" {
		t.Errorf("the charts at the top (-want +got):\n%s", diff)
	}
	for _, want := range []string{
		`<dt>Settings of policy lossless</dt><dd>[^<]*broker.pub_ingress_wait=true`,
		`<dt>preset=P8_rr</dt><dd>publishers=8 [^<]*sharding=rr</dd>`,
		`>batch=1 payload=256 fanout=1 preset=P1_hash encoding=binary</button>`,
		`<h1 class="">At best, the median latency is 9\d\.\d µs with \d+ (B|KiB), and the delivered rate is 41\d\.\d MB/s with 4 KiB</h1>`,
		`<td>payload 256 → 4096</td><td>x1[56]\.\d [^<]*</td><td class="right">15</td><td class="right">75</td><td>higher</td>`,
		`payload=0 is left out`,
		`>Delivered to all subscribers with 0 B<`,
		`“cold” means that the warm-up ended`,
	} {
		if !regexp.MustCompile(want).MatchString(page) {
			t.Errorf("the page lacks %s", want)
		}
	}
}
