package workload

import (
	"strings"
	"testing"
)

func TestRepliesMakeAClosedLoopOfRoundTrips(t *testing.T) {
	for want, c := range map[string]Case{
		"payload=0 batch=1 fanout=1 reply=true load=closed acks=per_message":      {},
		"payload=0 batch=1 fanout=1 reply=true load=closed acks=none":             {Acks: AcksNone},
		"system=nats payload=0 batch=1 fanout=1 reply=true load=closed acks=none": {System: SystemNATS},
	} {
		c.Reply, c.Awake = true, AwakeOff
		got, err := c.Resolve()
		if err != nil || got.Key() != want || got.LatencyKind() != KindLatency {
			t.Errorf("%s, %s, %v; want the latency of %s", got.Key(), got.LatencyKind(), err, want)
		}
	}
}

func TestRepliesRefuseWhatHasNoRoundTrip(t *testing.T) {
	for flag, c := range map[string]Case{
		"--fanout 0": {NoSubscribers: true}, "--batch 2": {Batch: 2}, "--load flood": {Load: LoadFlood}, "probe echo": {Probe: ProbeEcho},
		"--backlog": {System: SystemJetStream, Rate: 9, Backlog: 1e4}, "--subjects": {System: SystemNATS, Subjects: 2},
		"raise --inflight": {Load: LoadSaturate},
	} {
		c.Reply = true
		if _, err := c.Resolve(); err == nil || !strings.Contains(err.Error(), "--reply") || !strings.Contains(err.Error(), flag) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
