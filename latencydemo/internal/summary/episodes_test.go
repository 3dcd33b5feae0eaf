package summary

import (
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
)

func printed(r *runrecord.Record, verbose bool) string {
	var b strings.Builder
	Print(&b, r, verbose)
	return b.String()
}

func TestSummaryShowsTheWorstEpisodes(t *testing.T) {
	const ms = int64(time.Millisecond)
	r := referenceRecords(t)[0]
	if text := printed(r, false) + printed(r, true); strings.Contains(text, "episode") || strings.Contains(text, "drift") {
		t.Errorf("an even run:\n%s", text)
	}
	zero := time.Date(2026, 1, 2, 8, 34, 23, 8e8, time.Local)
	add := func(at, length int64, cause runrecord.EpisodeCause, evidence runrecord.Evidence) {
		r.Episodes = append(r.Episodes, runrecord.Episode{
			AtNs: at * ms, Time: zero.Add(time.Duration(at * ms)).UTC(), DurationNs: length * ms, MaxNs: length * ms, Messages: length / 2,
			Cause: cause, Evidence: evidence, Slowest: &runrecord.EpisodeMessage{Seq: uint64(at / 2)},
		})
	}
	add(1000, 25, runrecord.EpisodeUnknown, runrecord.Evidence{Sign: runrecord.SignShort})
	add(6300, 405, runrecord.EpisodeServerStopped, runrecord.Evidence{Sign: runrecord.SignAsleep})
	add(11000, 62, runrecord.EpisodeServerBusy, runrecord.Evidence{Sign: runrecord.SignCPU, ServerCPU: new(1.0), UsualServerCPU: new(0.1)})
	add(12000, 90, runrecord.EpisodeUnknown, runrecord.Evidence{
		RuledOut: []runrecord.EpisodeCause{runrecord.EpisodeBench, runrecord.EpisodeMachine, runrecord.EpisodeNetwork}, Unseen: []string{"server"},
	})
	r.EpisodeTotals = &runrecord.EpisodeTotals{Count: 5, TailShare: new(0.9999)}
	r.Drift = []runrecord.Drift{{Of: runrecord.DriftServerMemory, From: 40e6, To: 148e6, PerMinute: 12e6}}

	brief := printed(r, false)
	const want = `
episodes    5 slow periods hold 99 % of the messages above p99
            at 6.3 s (08:34:30.1)   405 ms  server stopped: asleep, while the bench ran on time
            at 11.0 s (08:34:34.8)   62 ms  server busy: 1.0 CPU, usually 0.1
            at 12.0 s (08:34:35.8)   90 ms  unknown: ruled out bench, machine, network; could not
                                            see the server
drift       the server's memory rises by 12 MB a minute, from 40 MB to 148 MB
`
	if !strings.Contains(brief, want) {
		t.Errorf("got\n%s\nwant%s", brief, want)
	}
	for line := range strings.Lines(brief) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > 100 {
			t.Errorf("too long: %s", line)
		}
	}
	for _, want := range []string{"too short to tell", "202 messages, max 405.0 ms", "seq 3150", "1 milder"} {
		if text := printed(r, true); !strings.Contains(text, want) {
			t.Errorf("-v lacks %q:\n%s", want, text)
		}
	}
	var trial strings.Builder
	PrintTrial(&trial, "trial 1", r, true)
	if want := "episode of 405 ms at 6.3 s: server stopped"; !strings.Contains(trial.String(), want) {
		t.Errorf("%q lacks %q", trial.String(), want)
	}
}

// The time in which a stalled subscriber did not read was shown as that of the network.
func TestStagesDoNotBlameTheNetworkForAStall(t *testing.T) {
	r := referenceRecords(t)[0]
	if err := r.Case.Stall.Set("0.0:1s:1s"); err != nil {
		t.Fatal(err)
	}
	if text := printed(r, false); strings.Contains(text, "network out") {
		t.Errorf("with only stalled subscribers:\n%s", text)
	}
	r.Traces.HeldBack = 1
	if text := strings.Join(strings.Fields(printed(r, false)), " "); !strings.Contains(text, "of the other subscribers") {
		t.Errorf("with others:\n%s", text)
	}
}

func TestDeliveriesAreNotCalledMessages(t *testing.T) {
	for _, tt := range []struct {
		fanout    int
		tailShare *float64
		want      []string
	}{
		{1, new(0.5), []string{"latency of 10000 messages", "50 % of the messages", "70 messages, max"}},
		{10, new(0.5), []string{"latency of 10000 deliveries", "50 % of the deliveries", "70 deliveries, max"}},
		{10, nil, []string{"latency of 10000 deliveries", "delayed 70 of 10000 deliveries", "70 deliveries, max"}},
	} {
		r := referenceRecords(t)[0]
		r.Case.Fanout, r.Episodes = tt.fanout, []runrecord.Episode{{Messages: 70}}
		r.EpisodeTotals = &runrecord.EpisodeTotals{Count: 1, Messages: 70, TailShare: tt.tailShare}
		counts := regexp.MustCompile(`latency of \d+ \w+|50 % of the \w+|delayed 70 of \d+ \w+|70 \w+, max`)
		if diff := cmp.Diff(tt.want, counts.FindAllString(printed(r, true), -1)); diff != "" {
			t.Errorf("fanout %d (-want +got):\n%s", tt.fanout, diff)
		}
	}
}
