package workload

// Property is something that a kind of run does, and that code outside the kind must allow for. Such code asks Has for the
// property and never for the kind, so a new kind is treated correctly once its row lists its properties.
type Property uint

const (
	// RateResult says that the main result is a rate.
	RateResult Property = 1 << iota
	// LatencyResult says that the main result is the time that the messages of the load take.
	LatencyResult

	// VaryingRate says that the schedule changes the rate during the measurement.
	VaryingRate
	// CyclingRate says that the rate rises and falls in the cycle of Case.RateProfile, which may have rests. A mean then says
	// little about any moment.
	CyclingRate
	// PreparatoryLoad says that the publishers only fill the store, and stop before the part that is measured.
	PreparatoryLoad

	// PlannedPileUp says that unread messages are meant to pile up.
	PlannedPileUp
	// PlannedOverrun says that the rate doubles in each Case.Ramp until the system cannot take it, and that the run ends there.
	PlannedOverrun
	// PausedSubscribers says that all subscribers stop reading, and that the server must keep Case.Backlog for them.
	PausedSubscribers
	// PlannedOutage says that clients are meant to lose their server, and must come back.
	PlannedOutage
	// LastingChange says that the load or the server changes for good, so the end of a run is not comparable with its start.
	LastingChange

	// NoDeliveries says that nobody reads the messages. Each ends with its ack or its write, and stays where the server puts it.
	NoDeliveries
	// PublishingSubscribers says that subscribers send messages too, and that publishers receive them.
	PublishingSubscribers
	// EndAtPublishers says that the publishers see a message end, so they count and time it in place of the subscribers.
	EndAtPublishers

	// TimedConnects says that clients connect during the measurement, and that their time for it is recorded.
	TimedConnects
	// PassingClients says that clients come and go, and that each must be sent a message on a topic of its own.
	PassingClients
)

// Has reports whether a kind of c has the property.
func Has(c *Case, p Property) bool {
	for _, k := range RunKinds {
		if k.Joins && k.properties&p != 0 && k.has(c) {
			return true
		}
	}
	return KindOf(c).properties&p != 0
}
