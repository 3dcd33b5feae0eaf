package measure

// Point is a place on a message's path from publisher to subscriber at which a Tracer records the time. Tracing a sample of
// the messages in this way shows where their latency is spent.
type Point uint8

// The points, in path order. A message passes the points up to PointFanout once, and the later points once per
// subscription. The times of PointIntended and PointSent are taken from the message's Stamp.
const (
	PointIntended      Point = iota // the message was scheduled to be sent
	PointSent                       // the message was handed to the client library
	PointClientWrite                // the client begins to write the message to QUIC
	PointClientWritten              // the client's write has returned
	PointBrokerRead                 // the broker has read the whole frame
	PointFanout                     // the broker begins to offer the message to subscriptions
	PointBrokerWrite                // the broker begins to write the message to QUIC
	PointBrokerWritten              // the broker's write has returned
	PointArrived                    // the subscriber's client has read the whole frame
	PointReceived                   // the application has the message

	// pointDue is a pseudo-point for the scheduled send time as read by the subscriber. It becomes Journey.Due.
	pointDue

	numPoints = int(PointReceived) + 1 // without pointDue
)
