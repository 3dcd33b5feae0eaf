package nats_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// Publishing alone into a stream with a limit was invalid as not-checked.
func TestJetStreamRetention(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const total = 400
	s := startNATS(t, "")
	for name, config := range map[string]jetstream.StreamConfig{
		"messages": {MaxMsgs: 100},
		"bytes":    {MaxBytes: 30_000},
		"memory":   {MaxBytes: 30_000, Storage: jetstream.MemoryStorage},
		"subject":  {MaxMsgsPerSubject: 100, AllowDirect: true},
		"age":      {MaxAge: 100 * time.Millisecond},
		"all":      {MaxMsgs: 100, MaxMsgsPerSubject: 200, MaxBytes: 1 << 20, MaxAge: time.Hour},
	} {
		config.Name, config.Subjects = name, []string{name + ".*"}
		s.addStream(config)
		earlier := "the user's"
		if config.MaxMsgs > 0 || config.MaxBytes > 0 { // which may push out only what a run has left
			earlier = string(measure.Marker(0))
		}
		publishAll(t, s.jetStream(), name+".other", earlier)
		c := jetStreamCase
		c.NoSubscribers, c.Publishers = true, 2
		if name == "age" {
			c.Rate = total / 2
		}
		r := s.run(c, func(spec *runplan.Spec) {
			systemtest.WithStream(name)(spec)
			spec.Sizes.Total = total
		})
		if f := r.Counts.FinalRead; f.Removed == 0 || f.Removed+f.Stored != total || r.Counts.Lost != 0 {
			t.Errorf("%s: %+v, %d lost; want every message removed or stored", name, *f, r.Counts.Lost)
		}
	}
}

func TestJetStreamLimitsExcuseNoLoss(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	for name, tt := range map[string]struct {
		harm func(context.Context, jetstream.Stream) error
		want finding.Code
	}{
		"deleted": {func(ctx context.Context, s jetstream.Stream) error { return s.DeleteMsg(ctx, 20) }, finding.CodeNotStored},
		"purged":  {func(ctx context.Context, s jetstream.Stream) error { return s.Purge(ctx) }, finding.CodeNotChecked},
	} {
		stream, err := s.jetStream().CreateStream(t.Context(), jetstream.StreamConfig{Name: name, MaxMsgs: 1e6, MaxAge: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		c := jetStreamCase
		c.NoSubscribers, c.Rate = true, 500
		harmed := false
		r := trialtest.Run(t, c, func(spec *runplan.Spec) {
			s.aim(spec, systemtest.WithStream(name))
			spec.Sizes.Total, spec.Sizes.Warmup = 1000, 0
			spec.Progress = func(p runplan.Progress) {
				for !harmed && p.Phase == runplan.PhaseMeasure { // the final read waits for this call, and the publishers do not
					info, err := stream.Info(t.Context())
					if harmed = err != nil || info.State.LastSeq > 30; harmed {
						if err := errors.Join(err, tt.harm(t.Context(), stream)); err != nil {
							t.Error(err)
						}
					}
				}
			}
		})
		if f := optional.OrZero(r.Counts.FinalRead); r.Valid || !r.Has(tt.want) || f.Removed > 0 {
			t.Errorf("%s: %+v, reasons %q; want %v", name, f, r.Reasons, tt.want)
		}
	}
}
