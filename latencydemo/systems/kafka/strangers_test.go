package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestStrangersOnATopic(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	stranger := func(t *testing.T, s *runplan.Spec, payload []byte) error {
		c, err := kgo.NewClient(kgo.SeedBrokers(s.External.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			return err
		}
		defer c.Close()
		return c.ProduceSync(t.Context(), &kgo.Record{Topic: s.External.Stream, Value: payload}).FirstErr()
	}
	theirs := habit("shared", with(), kfake.SeedTopics(2, runplan.OwnStream))
	systemtest.Cross(t, caseWith(t, "").System, systemtest.Shared(theirs, stranger)...)
}
