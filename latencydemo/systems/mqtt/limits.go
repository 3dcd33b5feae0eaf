package mqtt

import (
	"errors"
	"fmt"
	"math"
	"sort"
	"strconv"

	"github.com/eclipse/paho.golang/packets"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
)

// serverLimits is what a server has announced in CONNACK. One of MQTT 3.1.1 cannot announce any.
type serverLimits struct {
	receiveMaximum *uint16
	keepAlive      *uint16 // in seconds; it replaces that of the client
	sessionExpiry  *uint32 // likewise
	qos            *byte
	packetSize     *uint32
	noWildcards    bool
	noShared       bool // subscriptions
}

func limitsOf(told *packets.Properties) serverLimits {
	lacks := func(available *byte) bool { return optional.Or(available, 1) == 0 }
	return serverLimits{
		receiveMaximum: told.ReceiveMaximum, keepAlive: told.ServerKeepAlive, qos: told.MaximumQOS, packetSize: told.MaximumPacketSize,
		sessionExpiry: told.SessionExpiryInterval, noWildcards: lacks(told.WildcardSubAvailable), noShared: lacks(told.SharedSubAvailable),
	}
}

// sendQuota returns how many publishes with QoS 1 or 2 the server allows to be unacknowledged.
func (l serverLimits) sendQuota() int { return int(optional.Or(l.receiveMaximum, math.MaxUint16)) }

// serverWindow describes a Receive Maximum of the server.
func serverWindow(t *driver.Trial, messages int) driver.ServerWindow {
	w := driver.ServerWindow{Messages: messages, Name: "Receive Maximum", Setting: "the server's Receive Maximum"}
	if !t.UsersServer {
		w.Setting = "--system-set " + setMaxInflight
	} else if isMosquitto(t) {
		w.Setting = setMaxInflight + " in Mosquitto"
	}
	return w
}

// check returns an error if the limits rule the trial out.
func (l serverLimits) check(t *driver.Trial, streams []string) error {
	switch {
	case l.qos != nil && *l.qos < qos(t):
		return &lowQoSError{granted: *l.qos, wanted: qos(t)}
	case l.noWildcards && spreadOf(t).Wide():
		return &driver.HintError{
			Err:  errors.New("--subjects needs wildcard subscriptions, and the server says that it has none"),
			Hint: "use --streams for several topics, or enable wildcards on the server",
		}
	case l.noShared && t.Case.Members() > 1:
		return &driver.HintError{
			Err:  errors.New("--group-size needs shared subscriptions, and the server says that it has none"),
			Hint: "leave --group-size out, or enable shared subscriptions on the server",
		}
	}
	return l.checkPacketSize(t, streams)
}

func (l serverLimits) checkPacketSize(t *driver.Trial, streams []string) error {
	topic := 0 // the length of the longest
	for _, stream := range streams {
		topic = max(topic, len(stream))
	}
	if spreadOf(t).Wide() {
		topic += len("/" + strconv.Itoa(t.Case.Subjects-1))
	}
	payload := t.Case.LargestMessage()
	if workload.Has(&t.Case, workload.PublishingSubscribers) {
		topic += requestOverhead + topic // its Response Topic
	}
	exceeds := func(payload int) bool { return int64(publishBytes(topic, qos(t), payload)) > int64(*l.packetSize) }
	if l.packetSize == nil || !exceeds(payload) {
		return nil
	}
	hint := "raise the server's Maximum Packet Size"
	if fits := sort.Search(payload, exceeds) - 1; fits >= workload.StampBytes {
		hint = fmt.Sprintf("use a --payload of at most %d, or %s", fits, hint)
	}
	return &driver.HintError{
		Err: fmt.Errorf("the server takes packets of at most %d bytes, and a message needs %d with its topic",
			*l.packetSize, publishBytes(topic, qos(t), payload)),
		Hint: hint,
	}
}

// defaultMaxPacket is the limit that mosquitto has from version 2.1 on.
const defaultMaxPacket = 2_000_000

// sizeWarnings says so if the messages fit only because Serve has raised the limit. server is the name and the version.
func sizeWarnings(t *driver.Trial, server, topic string) []string {
	var major, minor int
	_, _ = fmt.Sscanf(server, "mosquitto %d.%d", &major, &minor) // of another server, nothing is known
	hasLimit, largest := major > 2 || major == 2 && minor >= 1, t.Case.LargestMessage()
	if t.UsersServer || !hasLimit || publishBytes(len(topic), qos(t), largest) <= defaultMaxPacket {
		return nil
	}
	return []string{fmt.Sprintf("an ordinary server would refuse messages of %d bytes: the run has raised max_packet_size from %d",
		largest, defaultMaxPacket)}
}
