package clients

import "felix/latencydemo/driver"

// The timeouts that several drivers have among their settings.
var (
	// PingTimeout finds a server that has fallen silent.
	PingTimeout = driver.Setting{
		Name: "ping_timeout", Default: "2m", Fault: "1s", ByClient: true,
		Help: "silence, in spite of a ping, after which a client gives up its connection",
	}
	// AckTimeout finds a server that answers pings, but no publishes.
	AckTimeout = driver.Setting{
		Name: "ack_timeout", Default: "30s", Fault: "1s", ByClient: true,
		Help: "how long a publisher waits for the next ack that is due",
	}
)
