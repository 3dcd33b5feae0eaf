package survey

import (
	"context"
	"errors"
	"fmt"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// CheckDeliveries refuses subjects of the trial to which a push consumer delivers. A subscriber there, or a new stream, would consume its
// messages. hidden has a doubt if the server does not tell of all consumers.
func CheckDeliveries(ctx context.Context, t *driver.Trial, s *driver.Server) (hidden driver.Look, _ error) {
	if !t.InUse {
		return hidden, nil
	}
	ctx, cancel := context.WithTimeout(ctx, clients.ConnectTimeout) // a cluster without a leader never answers
	defer cancel()
	v := newSurvey(t, s)
	defer v.Close()
	err := v.asking(ctx, func(ctx context.Context) error {
		if err := v.checkAnswers(ctx); err != nil {
			return err
		}
		return v.checkDeliveries(ctx, s.Streams)
	})
	if _, found := errors.AsType[*driver.HintError](err); found {
		return hidden, err
	} else if err != nil && !lacksJetStream(err) {
		v.doubtDeliveries(err)
	}
	return v.always, nil
}

func (v *survey) doubtDeliveries(err error) {
	v.always.DoubtUnless("the run takes the messages of a consumer that delivers to "+v.server.Streams[0], whyUnlisted("the consumers", err), remedyFor(err))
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
		v.doubtDeliveries(err)
	}
	return nil
}
