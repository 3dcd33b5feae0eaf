package session

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

func TestBrokerSettings(t *testing.T) {
	const want = "# The settings that latencydemo gives to a broker that it starts.\nconn_recv_window: 1099511627776\ngso: false\nlog_capacity: 9\nsubscriber_queue_policy: block\n"
	var p runrecord.Plan
	err := json.Unmarshal([]byte(`{"config":{"broker":{
		"log_capacity":{"value":9,"from":"flag --broker-set"}, "subscriber_queue_policy":{"value":"block","from":"policy lossless"},
		"streams":{"value":["t/n/s"],"from":"trial"}, "quic_bind":{"value":"127.0.0.1:0","from":"trial"}, "max_conns":{"value":5,"from":"default"}
	},"transport":{"gso":{"value":false,"from":"env FELIX_GSO"}, "conn_recv_window":{"value":1099511627776,"from":"profile x"}}}}`), &p)
	if err != nil {
		t.Fatal(err)
	}
	c := brokerCaseOf(&p, &workload.PlannedCase{})
	if got := string(c.yaml(nil)); got != want || c.window != "1099511627776" {
		t.Errorf("window %s, settings\n%s\nwant\n%s", c.window, got, want)
	}
}

func TestBrokerHasTheStreamsOfRepliesAndCrowds(t *testing.T) {
	c := workload.PlannedCase{Case: workload.Case{Streams: 1, Publishers: 1, Reply: true, IdleConns: 10}}
	want := []string{"t1/default/latency", "t1/default/latency-reply-0", "t1/default/latency-idle", "t1/default/latency-churn"}
	if diff := cmp.Diff(want, brokerCaseOf(&runrecord.Plan{}, &c).streams); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
