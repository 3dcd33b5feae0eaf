package runplan

import (
	"encoding/base64"
	"fmt"
	"time"

	"felix/internal/felix/settings"
	"felix/internal/felix/wire"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
)

// Defaults of a Felix broker.
const (
	DefaultSubscriptionsPerConn = 4096 // also of the QUIC streams that its clients accept
	defaultConnsPerAddr         = 4096
	defaultHandshakesPerAddr    = 1024 // half of max_handshakes
)

// limitLayers raises those limits of a Felix broker that the trial starts which its case could exceed.
func (p *Plan) limitLayers() (layers []settings.Layer) {
	c := &p.Case
	if c.System != workload.SystemFelix || p.External != nil {
		return nil
	}
	raise := func(why string, value int, keys ...string) {
		for _, key := range keys {
			layers = append(layers, namedLayer(why, map[string]string{key: fmt.Sprint(value)}))
		}
	}
	demand := runsize.DemandOf(c)
	if demand.Conns > defaultConnsPerAddr {
		const mostConns = 1 << 20 // that the settings allow
		// A tenant has only a part of max_conns.
		raise("many connections", min(4*demand.Conns, mostConns), "max_conns", "max_conns_per_addr")
	}
	if p.Conns() > defaultConnsPerAddr && !workload.Has(c, workload.PlannedOutage) { // a ping is how a subscriber learns of a fault
		layers = append(layers, namedLayer("many connections", fewerPings(p.Conns())))
	}
	const longestHandshake = 5 * time.Second // after which a client gives up
	if max(c.ConnectRate, c.Churn)*longestHandshake.Seconds() > defaultHandshakesPerAddr {
		raise("many connections", 4*workload.MaxUnderWay, "max_handshakes")
	}
	if demand.SubscriptionsPerConn > DefaultSubscriptionsPerConn {
		raise("many subscriptions", demand.SubscriptionsPerConn, "max_subscriptions_per_conn")
	}
	if p.needsLargerFrames() {
		raise("large messages", jsonFrameBytes(c), "max_frame_bytes") // a case has no batch that is too large for a binary frame
	}
	return layers
}

// fewerPings returns the settings that spread the keep-alives of thousands of QUIC connections over a longer time. When a
// broker answers a thousand a second late, both ends repeat them, and the repeats leave no time for handshakes.
func fewerPings(conns int) map[string]string {
	const betweenPings, pingsPerTimeout = 20 * time.Millisecond, 3
	ms := min(time.Duration(conns)*betweenPings, time.Hour).Milliseconds()
	return map[string]string{"keep_alive_ms": fmt.Sprint(ms), "idle_timeout_ms": fmt.Sprint(pingsPerTimeout * ms)}
}

func (p *Plan) needsLargerFrames() bool {
	c := &p.Case
	return c.System == workload.SystemFelix && p.External == nil && c.Encoding == workload.EncodingJSON &&
		jsonFrameBytes(c) > wire.DefaultMaxFrameBytes
}

// frameWarning returns a warning if the batches fit only because limitLayers has raised the limit. Otherwise it returns "".
func (p *Plan) frameWarning() string {
	if !p.needsLargerFrames() {
		return ""
	}
	return fmt.Sprintf("an ordinary broker would refuse batches of up to %d bytes in JSON: the run has raised max_frame_bytes from %d",
		jsonFrameBytes(&p.Case), wire.DefaultMaxFrameBytes)
}

// jsonFrameBytes returns a size that no publish of the case exceeds in JSON.
func jsonFrameBytes(c *workload.Case) int {
	const quotesAndComma, namesAndFields = 3, 8 << 10
	return c.Batch*(base64.StdEncoding.EncodedLen(c.LargestMessage())+quotesAndComma) + namesAndFields
}
