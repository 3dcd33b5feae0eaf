package nats_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// The server must count a request and a reply for each round trip, and nothing else that grows with the load.
func TestTwoMessagesForEachRequest(t *testing.T) {
	racetest.Heavy(t)
	admin := fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t))
	s := servertest.Start(t, "nats", servertest.Options{Config: fmt.Sprintf("http: %q", admin)})
	servertest.WaitFor(t, admin)

	const requests, payload = 500, 1000
	c := workload.Case{System: workload.SystemNATS, Reply: true, GroupSize: 2, Payload: payload, Awake: workload.AwakeOff}
	systemtest.MustReach(t, s, c, func(spec *runplan.Spec) { spec.Sizes.Total = requests })

	resp, err := http.Get("http://" + admin + "/varz")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var counted struct {
		InMsgs   int64 `json:"in_msgs"`
		OutMsgs  int64 `json:"out_msgs"`
		InBytes  int64 `json:"in_bytes"`
		OutBytes int64 `json:"out_bytes"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&counted); err != nil {
		t.Fatal(err)
	}
	// The few markers and questions before the load are together smaller than one of its messages.
	const mostMarkers = 20
	for _, way := range [][2]int64{{counted.InMsgs, counted.InBytes}, {counted.OutMsgs, counted.OutBytes}} {
		if others := way[0] - 2*requests; others < 0 || others > mostMarkers || way[1]/payload != 2*requests {
			t.Errorf("the server counts %+v for %d requests of %d bytes", counted, requests, payload)
		}
	}
}

// A mapping of the server sends half of the replies for one publisher to the inbox of the other.
func TestRepliesToTheWrongInbox(t *testing.T) {
	racetest.Heavy(t)
	const mapping = `mappings { "latency.reply.0": [{destination: "latency.reply.1", weight: 50%}] }`
	s := servertest.Start(t, "nats", servertest.Options{Config: mapping})
	c := workload.Case{System: workload.SystemNATS, Reply: true, Publishers: 2, Rate: 500, Awake: workload.AwakeOff}
	r, err := systemtest.Reach(t, s, c, func(spec *runplan.Spec) {
		spec.Sizes.Total, spec.Sizes.IdleTimeout, spec.External.StreamNamed = 100, 2*time.Second, true
	})
	if err != nil {
		t.Fatal(err)
	}
	wrong, ways := r.Reply.WrongPublisher, r.Reply.Measurement
	if !r.Has(finding.CodeForeign) || wrong == 0 || r.Counts.Foreign != wrong || ways.MissingReplies != wrong || ways.MissingRequests != 0 {
		t.Errorf("%+v, %d misaddressed, reasons %q", r.Reply, r.Counts.Foreign, r.Reasons)
	}
}
