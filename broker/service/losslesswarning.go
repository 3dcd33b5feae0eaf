package service

import "felix/internal/settings"

// NotLossless is the warning to show when AlmostLossless reports true.
const NotLossless = "not lossless: unacked publishes can be dropped at checkpoint 4; set pub_ingress_wait"

// AlmostLossless reports whether the settings look lossless but are not: both subscriber queues block
// when full, yet publishes sent without acks are still dropped when the broker's ingress is full
// (checkpoints 3 and 4 in docs/backpressure.md). Such messages are lost before they reach a subscriber
// queue, so the blocking policy cannot save them.
func AlmostLossless(b *settings.Broker) bool {
	subscriberQueuesBlock := b.SubscriberQueuePolicy == "block" && b.SubscriberLanePolicy == "block"
	return subscriberQueuesBlock && !b.PubIngressWait
}
