package jetstream

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// Names of the settings of JetStream's clients.
const (
	setMaxUnacked = natsserver.SetMaxUnacked
	setPrefetch   = "prefetch"
	setAckWait    = "ack_wait"

	automatic = "auto" // a value that follows from the case
)

// ackWaitInOutage is how long a group then goes without the messages that were on their way to a member.
const ackWaitInOutage = 2 * time.Second

// clientSettings are the windows and timeouts of the clients. clients.PingTimeout comes with those of core NATS.
var clientSettings = []driver.Setting{
	{Name: setMaxUnacked, Default: strconv.Itoa(usualUnacked), ByClient: true, Help: "messages of a connection that wait for acks; by default fewer if large"},
	{Name: setPrefetch, Default: automatic, ByClient: true, Help: "messages that a subscriber asks for ahead; auto is 500, or less if large or slow"},
	clients.AckTimeout,
	{
		Name: setAckWait, Default: automatic, Fault: ackWaitInOutage.String(), ByClient: true,
		Help: "when a group gets an unacknowledged message again; auto: after an hour, or 2s once it was cut off",
	},
}

const usualUnacked = 4000

// unackedThatFit returns the largest window that keeps within half of what a server lets wait for one stream. Beyond that, it refuses
// messages with the code 429.
func unackedThatFit(t *driver.Trial) int {
	const ofStream = 64 << 20
	c := &t.Case
	return t.UnackedMessages(min(c.Publishers, c.PubConns), min(ofStream*max(1, c.Streams), driver.UnackedBytes))
}

// clientOptions are the settings of the clients, parsed.
type clientOptions struct {
	window, prefetch   int // messages
	ping, ack, ackWait driver.Timeout
	limits             consumerLimits
}

func parseClientOptions(t *driver.Trial) (o clientOptions, err error) {
	var errs [5]error
	o.limits = limitsOf(t)
	o.window, errs[0] = parseWindow(t, setMaxUnacked)
	o.window = max(o.window, t.Case.Batch)
	if t.Set[setPrefetch] == automatic {
		o.prefetch = prefetch(t)
	} else {
		o.prefetch, errs[1] = parseWindow(t, setPrefetch)
	}
	o.ping, errs[2] = t.Timeout(clients.PingTimeout.Name)
	o.ack, errs[3] = t.Timeout(clients.AckTimeout.Name)
	if t.Set[setAckWait] == automatic {
		o.ackWait = driver.Timeout{Setting: setAckWait + "=" + automatic, After: longestPause(&t.Case)}
	} else {
		o.ackWait, errs[4] = t.Timeout(setAckWait)
	}
	if each := t.Case.Slow.LongestTime(); each > 0 && t.Set[setPrefetch] == automatic {
		// What a subscriber has fetched must be done before the server sends it again, or deletes the consumer as idle.
		patience := min(o.ackWait.After, within(keptIdle, o.limits.inactive))
		o.prefetch = max(1, min(o.prefetch, int(patience/each)/2))
	}
	return o, cmp.Or(errs[:]...)
}

const largestWindow = 500_000 // the library drops what a subscription queues beyond that

func parseWindow(t *driver.Trial, name string) (int, error) {
	n, err := quantity.ParseCount(t.Set[name])
	if err != nil || n < 1 || n > largestWindow {
		return 0, fmt.Errorf("%s=%s: want 1 to %d", name, t.Set[name], largestWindow)
	}
	return int(n), nil
}

// ackPending returns how many unacknowledged messages a group may have: what the members hold, and as many acks on their way.
func (o *clientOptions) ackPending(c *driver.Case) int {
	return within(2*c.Members()*o.prefetch, o.limits.ackPending)
}

// Windows implements driver.Windowed. It leaves out a prefetch that a limit of the server bounds, because no setting raises that.
func (Driver) Windows(t *driver.Trial) []driver.ClientWindow {
	o, _ := parseClientOptions(t) // Promise has checked the settings
	windows := []driver.ClientWindow{
		{Setting: setMaxUnacked, Messages: int64(o.window), Count: min(t.Case.Publishers, t.Case.PubConns)},
	}
	if o.prefetch == o.limits.requestBatch || o.ackPending(&t.Case) <= t.Case.Members()*o.prefetch {
		return windows
	}
	return append(windows, driver.ClientWindow{Setting: setPrefetch, Receiving: true, Messages: int64(o.prefetch), Count: t.Case.Subscribers()})
}
