package table_test

import (
	stdcmp "cmp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/suspect"
	"felix/internal/plan/grid"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/show/table"
	"felix/internal/testkit/casetest"
	_ "felix/internal/testkit/hermetic"
)

const investigation = `why: w
sizes: {duration: 500ms}
blocks: [{base: {payload: 4096, batch: 64, transport.gso: "off"}}]
investigation:
  suspects:
    - shards: {broker.core_shards: 2}
    - queue: {client.publish_inflight_bytes: 16MiB, client.publish_queue_depth: 256}
    - packets: {transport.packet_size: 1452}
    - window: {transport.stream_recv_window: 64MiB}
    - acks: {acks: per_batch}
  groups: {more room: [queue, packets, window]}
  fixed_in_quic: [pacing]
`

// judged runs so many pairs of the investigation. rates has the MB/s of the cases with a word in their keys; the others have 100.
// With shards, the broker takes a second thread.
func judged(t *testing.T, pairs int, rates map[string]float64) *suspect.Investigation {
	t.Helper()
	g, err := grid.Parse("g.yml", []byte(investigation))
	if err != nil {
		t.Fatal(err)
	}
	g.Investigation.Suspects[0].Source, g.Investigation.Suspects[4].Counter = "FELIX_GSO", "blocked none of 900 packets"
	var records []*runrecord.Record
	for pair := 1; pair <= pairs; pair++ {
		head, more := suspect.Next(g, records, pairs)
		if !more {
			break
		}
		for arm, c := range map[string]workload.Case{"base": g.BaseOf(&head).Case, "head": head.Case} {
			rate := 100.0
			for word := range strings.FieldsSeq(c.Key()) {
				rate *= stdcmp.Or(rates[word], 100) / 100
			}
			r := casetest.Record(c, rate, casetest.Threads(1+len(c.BrokerSet)))
			r.Trial, r.Arm = new(pair), new(arm)
			records = append(records, r)
		}
	}
	return suspect.Investigate(g, records)
}

func TestText(t *testing.T) {
	const want = `lever: without transport.gso=off (FELIX_GSO), the rate is 100 % higher [100, 100], n=8
try        latencydemo --payload 4096 --batch 64

What each change does to the rate, in n pairs with the case: higher is better.
suspect       verdict       rate  interval        n  change
your setting  lever       +100 %  [+100, +100]    8  without transport.gso=off (FELIX_GSO)
shards        harms      -40.0 %  [-51.2, -26.2]  4  broker.core_shards=2
more room     ruled out   +1.0 %  [0.0, +1.0]     6  queue, packets

case       batches of 64 x 4 KiB, transport.gso=off: rate 50.0 MB/s [50.0, 50.0], n=13
also       broker.core_shards=2: unequal server threads: 1 for the case; 2 for the change
relay      the case has 40 % [40, 40] of the rate of a relay that only copies bytes, n=6
ruled out  by their counters: window
not tested this case or its server does not let us vary acks
`
	const details = `
How the suspects were judged:
case       payload=4096 batch=64 fanout=1 load=flood acks=none transport.gso=off
ruled out  window: it blocked none of 900 packets
load       pairs in slices had --rate max in place of the flood, and rule out no queue or window
not tested quic-go has no setting for pacing
`
	r := judged(t, 99, map[string]float64{"transport.gso=off": 50, "broker.core_shards=2": 60, "transport.packet_size=1452": 101, "probe=relay": 250})
	for verbose, want := range map[bool]string{false: want, true: want + details} {
		if diff := cmp.Diff(want, table.Suspects(r).Text(verbose)); diff != "" {
			t.Errorf("verbose %t (-want +got):\n%s", verbose, diff)
		}
	}
}

func TestManySuspectsFitAScreen(t *testing.T) {
	r := judged(t, 99, map[string]float64{"transport.gso=off": 50})
	r.Rows[0].Suspects[0].Source = strings.Repeat("long ", 12)
	r.Rows = append(r.Rows, slices.Repeat(r.Rows[1:], 20)...)
	got := table.Suspects(r).Text(false)
	if strings.Count(got, "\n") != doc.MaxLines || !strings.Contains(got, "\nyour setting  lever ") || !strings.Contains(got, "\ntry ") {
		t.Errorf("want %d lines with the lever and its command:\n%s", doc.MaxLines, got)
	}
}

func TestHeadline(t *testing.T) {
	for want, r := range map[string]*suspect.Investigation{
		"no answer: the case was not measured":                                                                              judged(t, 0, nil),
		"no lever: none of 5 suspects gains 10 %":                                                                           judged(t, 99, nil),
		"no lever so far: of 5 suspects, 2 cannot gain 10 %, and 3 are open":                                                judged(t, 9, nil),
		"likely lever, with too few pairs to be sure: without transport.gso=off (FELIX_GSO), the rate is 300 % higher, n=1": judged(t, 2, map[string]float64{"transport.gso=off": 25}),
		"lever: with broker.core_shards=2, the rate is 50.0 % higher [50.0, 50.0], n=8, with unequal server threads":        judged(t, 99, map[string]float64{"broker.core_shards=2": 150}),
	} {
		if got := table.SuspectsHeadline(r); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestHeadlineHasTheGainAtBothLengths(t *testing.T) {
	r := judged(t, 99, map[string]float64{"transport.gso=off": 50})
	r.Rows[0].AtLength = judged(t, 2, map[string]float64{"transport.gso=off": 25}).Rows[0].Against
	const want = "lever: without transport.gso=off (FELIX_GSO), the rate is 300 % higher, n=1; in short trials it is 100 % higher [100, 100], n=8"
	if diff := cmp.Diff(want, table.SuspectsHeadline(r)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// An earlier release ran rounds of one trial of the case and one of each change, and let them be undersized.
func TestRoundsWithoutArms(t *testing.T) {
	g, err := grid.Parse("g.yml", []byte(investigation))
	if err != nil {
		t.Fatal(err)
	}
	g.Investigation.InPairs = false
	var records []*runrecord.Record
	for round := 1; round <= 12; round++ {
		for i, rate := range []float64{100, 200, 80} {
			r := casetest.Record(g.Cells[i].Case, rate)
			if r.Trial = new(round); i == 2 {
				r.SizeGrade = string(runsize.GradeUndersized)
			}
			records = append(records, r)
		}
	}
	text := table.Suspects(suspect.Investigate(g, records)).Text(false)
	for _, want := range []string{"lever: without transport.gso=off, the rate is 100 % higher", "open     -20.0 %  -             12", "  - no verdict rests on 12 trials"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}
