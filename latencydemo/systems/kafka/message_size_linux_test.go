package kafka

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// An ordinary topic is the oracle, on both sides of its limit.
func (u *usersServer) testRaisedMessageSize(t *testing.T) {
	const topic, largest = "ordinary", 1<<20 + 12 - 72
	_, err := u.admin.CreateTopic(t.Context(), 1, 1, nil, topic)
	must(t, err)
	client, err := kgo.NewClient(kgo.SeedBrokers(u.open), kgo.ProducerBatchMaxBytes(2<<20), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer client.Close()
	for _, payload := range []int{largest, largest + 1} {
		err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, payload)}).FirstErr()
		refused := errors.Is(err, kerr.MessageTooLarge)
		c := caseWith(t, "")
		c.Payload = payload
		r, err := u.try(t, u.open, c, func(s *runplan.Spec) { s.Sizes.Total = 2 })
		must(t, err)
		trialtest.MustBeComplete(t, r)
		if warned := strings.Contains(strings.Join(r.Warnings, "\n"), "an ordinary topic would refuse"); warned != refused || refused != (payload > largest) {
			t.Errorf("%d bytes: an ordinary topic refuses them: %t; warnings %q", payload, refused, r.Warnings)
		}
	}
	_, err = u.admin.DeleteTopic(t.Context(), topic)
	must(t, err)
}
