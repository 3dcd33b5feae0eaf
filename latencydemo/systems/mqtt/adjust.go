package mqtt

import (
	"strconv"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// Adjust implements driver.Adjuster. It takes back the values of --policy lossless where they would only slow our own mosquitto.
func (system) Adjust(t *driver.Trial) map[string]string {
	c := &t.Case
	ofPolicy := func(name, value string) bool { return c.SystemSet[name] == "" && t.Set[name] == value }
	if t.UsersServer || !ofPolicy(setMaxInflight, "0") {
		return nil
	}
	if window := windowOfQoS2(c); qos(t) == 2 && window < int(receiveMaximum(t)) {
		return map[string]string{setMaxInflight: strconv.Itoa(window)}
	}
	nobodyWaits := qos(t) == 1 && workload.Has(c, workload.NoDeliveries) && c.Unpaced() && !c.HasCrowd() && versionOf(t) != version311
	if nobodyWaits && ofPolicy(setNoDelay, "true") { // which would cost a packet for each ack
		return map[string]string{setNoDelay: "false"}
	}
	return nil
}

// windowOfQoS2 returns a window that keeps the server busy, and has room for what the case itself puts in flight.
//
// mosquitto keeps the unfinished messages of a connection in a list for each direction, and searches it for each PUBLISH, PUBREL and
// PUBREC. So its time for a message grows with the window. With QoS 1 it keeps no incoming message, and a PUBACK is for the first.
func windowOfQoS2(c *driver.Case) int {
	const (
		local      = 100
		roundTrips = 2      // of each message
		ampleRate  = 20_000 // messages a second, about what mosquitto carries
	)
	onLink := int(roundTrips * c.Link.RTT.Seconds() * max(ampleRate, c.PeakRate()))
	sharing := (c.Publishers + c.PubConns - 1) / c.PubConns
	return max(local+onLink, sharing*c.Inflight*c.Batch)
}
