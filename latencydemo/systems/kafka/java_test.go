package kafka

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
)

// Only the defaults that the manual names differ from Java's.
func TestDefaultsAreJavas(t *testing.T) {
	listed, err := os.ReadFile("../../../internal/plan/deployment/testdata/kafka-defaults.txt")
	must(t, err)
	type inEffect struct {
		producer              producerConfig
		consumer              consumerConfig
		timeouts              timeouts
		ofPartition, ofBroker int64
	}
	with := func(settings string) (e inEffect) {
		trial := trialOf(t, caseWith(t, settings))
		_, err := system{}.Promise(trial)
		must(t, err)
		e.producer, _ = parseProducer(trial) // Promise has checked all three
		e.consumer, _ = parseConsumer(trial)
		e.timeouts, _ = parseTimeouts(trial)
		e.timeouts.request.Setting, e.timeouts.produce.Setting, e.timeouts.delivery.Setting = "", "", ""
		e.producer.buffer = bufferOf(trial, e.producer)
		e.ofPartition, e.ofBroker = fetchSizes(trial)
		return e
	}
	var differing []string
	for _, line := range strings.Fields(string(listed)) {
		if key, value, _ := strings.Cut(line, "="); javaNames[key] != "" && value != "" && with(line) != with("") {
			differing = append(differing, line)
		}
	}
	const ofAdminClient = "connections.max.idle.ms=300000"
	want := []string{
		"batch.size=16384", ofAdminClient, "fetch.max.bytes=52428800", "heartbeat.interval.ms=3000", "linger.ms=5", "max.partition.fetch.bytes=1048576",
	}
	if diff := cmp.Diff(want, differing); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestJavasConsumerWouldLeave(t *testing.T) {
	const short = "max.poll.interval.ms=1000"
	for _, tt := range []struct {
		settings, slow string
		rate           float64
		warns          bool
	}{
		{short, "*:1500ms", 0.5, true},
		{short, "*:10ms", 50, false},
		{short, "*:10ms", 200, true},
		{short, "*:1ms", 2000, false},
		{short, "*:10KB", 200, true},
		{"", "*:1500ms", 0.5, false},
		{"", "*:1500ms", 5, true},
	} {
		c := caseWith(t, tt.settings)
		c.Rate = tt.rate
		must(t, c.Slow.Set(tt.slow))
		got := warnings(trialOf(t, c), &driver.Server{}, nil)
		if slices.ContainsFunc(got, func(text string) bool { return strings.Contains(text, "would leave its group") }) != tt.warns {
			t.Errorf("%+v: warnings %q", tt, got)
		}
	}
}
