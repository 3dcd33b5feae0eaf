package bycase_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
)

func TestDescribe(t *testing.T) {
	for want, c := range map[string]workload.Case{
		"lone messages of 256 B":                       {Payload: 256},
		"messages of 256 B, load=closed":               {Payload: 256, Load: workload.LoadClosed},
		"messages of 1 KiB, 3 subscribers, 2000 msg/s": {Payload: 1024, Fanout: 3, Rate: 2000},
		"lone messages of 64 B to a running felix":     {Payload: 64, Topology: workload.TopologyExternal},
		"batches of 64 x 4 KiB":                        {Payload: 4096, Batch: 64},
		"batches of 8 x 100 B, load=saturate":          {Payload: 100, Batch: 8, Load: workload.LoadSaturate},
	} {
		c, err := c.Resolve()
		if diff := cmp.Diff(want, bycase.Describe(c)); diff != "" || err != nil {
			t.Errorf("%v (-want +got):\n%s", err, diff)
		}
	}
}

func TestPlainNames(t *testing.T) {
	const lone = " load=closed acks=per_message awake=on waits=delivery"
	for why, want := range map[string]map[string]string{
		"one case": {"payload=256 batch=1 fanout=1" + lone: "lone messages"},
		"a gate": {
			"payload=256 batch=1 fanout=1" + lone:                                                  "lone messages",
			"payload=256 batch=1 fanout=10" + lone:                                                 "lone messages, 10 subscribers",
			"payload=4096 batch=16 fanout=1 load=saturate acks=none":                               "batches of 4 KiB",
			"payload=64 batch=256 fanout=1 load=saturate acks=none":                                "batches of 64 B",
			"payload=262144 batch=1 fanout=1 load=saturate acks=none":                              "256 KiB messages",
			"payload=256 batch=1 fanout=1 load=saturate acks=none streams=200":                     "200 streams",
			"payload=256 batch=1 fanout=1 load=saturate acks=none publishers=100 pub_conns=100":    "100 publishers",
			"payload=256 batch=1 fanout=1 idle_conns=1000 churn=25 load=open rate=1000 awake=on":   "1000 idle clients",
			"payload=256 batch=1 fanout=1 load=open rate=2000 arrival=poisson awake=on":            "2000 msg/s",
			"payload=32768 batch=1 fanout=0 load=open rate=1000 arrival=poisson awake=on":          "1000 msg/s, no subscribers",
			"payload=16384 batch=1 fanout=3 load=open rate=700 stall=0.0:0s:2.5s overload=true":    "stalled subscriber",
			"payload=100 batch=1 fanout=1 load=burst acks=none policy=production burst=50000":      "burst of 50000",
			"payload=256 batch=1 fanout=1 reply=true load=closed acks=none inflight=16 awake=on":   "request and reply",
			"payload=256 batch=1 fanout=1 churn=100 load=open rate=200 arrival=poisson awake=on":   "100 new clients/s",
			"payload=256 batch=1 fanout=1 group_size=20 load=saturate acks=none cpus=broker=0,p=1": "groups of 20",
		},
		"a grid, whose shared levels name nothing": {
			"payload=256 batch=1 publishers=8" + lone:             "lone messages, 256 B",
			"payload=1024 batch=1 publishers=8" + lone:            "lone messages, 1 KiB",
			"payload=256 batch=16 load=flood publishers=8":        "batches of 256 B, 16 per batch",
			"payload=256 batch=64 load=flood publishers=8":        "batches of 256 B, 64 per batch",
			"payload=256 batch=64 load=flood publishers=8 b.x=on": "batches of 256 B, 64 per batch, b.x=on",
		},
		"stand-ins and other systems": {
			"probe=raw payload=256 batch=1" + lone:      "lone messages, probe=raw",
			"system=nats payload=256 batch=8 acks=none": "batches of 256 B, system=nats",
		},
		"names without a size":       {"batch=64": "batches of 64", "fanout=5": "5 subscribers"},
		"two spellings of a default": {"payload=64": "payload=64", "payload=64 streams=1": "payload=64 streams=1"},
		"no key":                     {"latency 256 B": "latency 256 B", "second": "second"},
	} {
		if diff := cmp.Diff(want, bycase.PlainNames(slices.Collect(maps.Keys(want)))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", why, diff)
		}
	}
}
