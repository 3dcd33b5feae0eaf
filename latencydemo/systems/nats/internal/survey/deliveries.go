package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// CheckDeliveries refuses subjects to which a push consumer delivers. A subscriber there, or a new stream, would consume its messages.
// It passes over what the server does not tell, of which the survey speaks.
func CheckDeliveries(ctx context.Context, t *driver.Trial, s *driver.Server, subjects []string) error {
	_, err := askDeliveries(ctx, t, s, subjects)
	return err
}

// MayBeDelivered reports whether the server hides a consumer that may deliver to a subject of the trial.
func MayBeDelivered(ctx context.Context, t *driver.Trial, s *driver.Server) bool {
	hidden, err := askDeliveries(ctx, t, s, s.Streams)
	return hidden || err != nil
}

func askDeliveries(ctx context.Context, t *driver.Trial, s *driver.Server, subjects []string) (hidden bool, _ error) {
	if !t.InUse {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, clients.ConnectTimeout) // a cluster without a leader never answers
	defer cancel()
	v := newSurvey(t, s)
	defer v.Close()
	err := v.asking(ctx, func(ctx context.Context) error {
		if err := v.checkAnswers(ctx); err != nil {
			return err
		}
		return v.checkDeliveries(ctx, subjects)
	})
	if _, found := errors.AsType[*driver.HintError](err); found {
		return false, err
	}
	return err != nil && !lacksJetStream(err) || len(v.doubts) > 0, nil
}

// checkDeliveries returns a *driver.HintError if a consumer delivers to one of the subjects. It notes a doubt if some are not listed.
func (v *survey) checkDeliveries(ctx context.Context, subjects []string) error {
	type consumer struct {
		Name   string
		Config struct {
			DeliverSubject string `json:"deliver_subject"`
		}
	}
	streams, err := askList[string](ctx, v.inquiry, natsserver.ListStreamNames, question{})
	consumers, errs := make([][]consumer, len(streams)), make([]error, len(streams))
	_ = clients.ForEach(ctx, len(streams), clients.ChecksAtOnce, func(ctx context.Context, i int) error { // one failure must not hide the rest
		consumers[i], errs[i] = askList[consumer](ctx, v.inquiry, "CONSUMER.LIST."+streams[i], question{})
		return nil
	})
	for i, stream := range streams {
		for _, c := range consumers[i] {
			for _, subject := range subjects {
				if natsserver.Overlap(c.Config.DeliverSubject, natsserver.FilterOf(v.trial, subject)) != "" {
					return &driver.HintError{
						Err:  fmt.Errorf("the run would consume the messages of stream %s: its consumer %s delivers to %s", stream, c.Name, c.Config.DeliverSubject),
						Hint: "leave out --stream, or name a subject to which no consumer delivers",
					}
				}
			}
		}
	}
	if err = errors.Join(err, errors.Join(errs...)); err != nil {
		why, _ := whyUnlisted("the consumers", err)
		v.doubt("the run takes the messages of a consumer that delivers to %s, because %s", subjects[0], cmp.Or(why, "JetStream does not answer"))
	}
	return nil
}
