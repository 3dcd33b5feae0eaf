package rabbitmq

import (
	"fmt"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// AMQP cannot choose among the messages of a queue. So if that counts deliveries, the first message of others ends all consumers.
// The message is new, and survives one return. checkFarQueue refuses every later run that would get it again.

// strangers holds a *driver.Failure for the TrialID of each run that reads such a queue. It outlasts the connections, because the
// subscribers of a run with a fault would come back.
var strangers sync.Map

// strangerAt returns what tells of a message of others, or nil if the queue of the stream does not count.
func strangerAt(s *driver.Server, stream string) *driver.Failure {
	if far, _ := routeOf(stream); far.reading != counts || s.Ours == nil {
		return nil
	}
	stranger, _ := strangers.LoadOrStore(s.TrialID, driver.NewFailure())
	return stranger.(*driver.Failure)
}

func (s *subscription) strangerError() error {
	if s.stranger == nil || s.stranger.Err() == nil {
		return nil
	}
	return driver.Permanent(s.stranger.Err())
}

// cancelAtStranger returns when the consumer has ended.
func (s *subscription) cancelAtStranger(tag string, ended <-chan struct{}) {
	select {
	case <-s.stranger.Failed():
		_ = s.ch.Cancel(tag, false) // fails if the channel has ended
	case <-ended:
	}
}

// screen sees each delivery as it arrives.
func (s *subscription) screen(d *amqp.Delivery) {
	switch {
	case s.stranger == nil:
	case !s.takes(d.Body):
		s.stranger.Fail(fmt.Errorf("a message of others has arrived in quorum queue %s, and goes back with one delivery counted against it; %s",
			s.queue, exchangeHint))
	case s.acksOnArrival():
		_ = s.ch.Ack(d.DeliveryTag, false) // fails if the channel has ended
	}
}

// acksOnArrival is for a queue in which a message that a stopping subscriber had left would keep the next run out.
func (s *subscription) acksOnArrival() bool { return s.stranger != nil && s.prefetch == noPrefetch }
