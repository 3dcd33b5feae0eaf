package table_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/bycase"
	"felix/internal/judge/effect"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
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
    - acks: {acks: per_batch}
  fixed_in_quic: [pacing]
`

// judged gives each cell the rate in MB/s in so many rounds. With shards, the broker takes a second thread.
func judged(t *testing.T, rounds int, rates ...float64) *effect.Investigation {
	t.Helper()
	g, err := grid.Parse("g.yml", []byte(investigation))
	if err != nil {
		t.Fatal(err)
	}
	var records []*runrecord.Record
	for round := 1; round <= rounds; round++ {
		for i, rate := range rates {
			r := casetest.Record(g.Cells[i].Case, rate, casetest.Threads(1+len(g.Cells[i].Case.BrokerSet)))
			r.Trial = new(round)
			records = append(records, r)
		}
	}
	return effect.Investigate(g, bycase.Group(records))
}

func TestText(t *testing.T) {
	const want = `lever: without transport.gso=off, the rate is 100 % higher [100, 100], n=5

suspect       change                               ratio  interval      n  verdict
your setting  without transport.gso=off             2.00  [2.00, 2.00]  5  lever
queue         client.publish_inflight_bytes=16MiB   1.05  [1.05, 1.05]  6  ruled out
              client.publish_queue_depth=256
shards        broker.core_shards=2                  0.80  [0.80, 0.80]  6  ruled out

together    with 1 lever, the rate is 100 % higher [100, 100], n=5
            latencydemo --payload 4096 --batch 64
case        payload=4096 batch=64 fanout=1 load=flood acks=none transport.gso=off: rate 100.0 MB/s
            [100.0, 100.0], n=6
relay       the case has 40 % of the rate of a relay that only copies bytes, n=6
also        broker.core_shards=2: unequal server threads: 1 for the case; 2 for the change
not tested  this case or its server does not let us vary acks
not tested  quic-go has no setting for pacing
`
	if diff := cmp.Diff(want, table.SuspectsText(judged(t, 6, 100, 200, 80, 105, 250))); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestHeadline(t *testing.T) {
	for want, r := range map[string]*effect.Investigation{
		"no answer: the case was not measured":                                                                       judged(t, 0),
		"no lever: none of 3 suspects gains 10 %":                                                                    judged(t, 5, 100, 100, 100, 109),
		"no lever so far: of 3 suspects, 0 cannot gain 10 %, and 3 are open":                                         judged(t, 4, 100, 100, 100, 100),
		"no lever so far: of 3 suspects, 2 cannot gain 10 %, and 1 is open":                                          judged(t, 5, 100, 200, 100, 100),
		"lever: with broker.core_shards=2, the rate is 50.0 % higher [50.0, 50.0], n=5, with unequal server threads": judged(t, 6, 100, 120, 150, 100),
	} {
		if got := table.SuspectsHeadline(r); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
