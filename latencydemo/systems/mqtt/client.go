package mqtt

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/eclipse/paho.golang/paho"

	"felix/internal/runrecord"
	"felix/latencydemo/driver"
)

// The versions of MQTT, as the record names them.
const (
	protocol5   = "MQTT 5"
	protocol311 = "MQTT 3.1.1"
)

// client is a connection to a server, in either version of MQTT. Several publishers may share it.
type client interface {
	// subscribeTo subscribes to one topic and waits for the server's confirmation. It fails if the server grants a lower
	// QoS, because messages would then travel with a weaker guarantee than the record states.
	subscribeTo(ctx context.Context, topic string, qos, retainHandling byte) error
	// publish sends each payload of a batch as a PUBLISH packet, in as few writes as the limit of messages in flight allows.
	// It calls batch once the connection is free. wait blocks until the server has answered every packet with QoS 1 or 2.
	publish(ctx context.Context, topic string, qos byte, batch func() [][]byte) (wait func() error, err error)
	// describe returns the protocol, the client library, and the limits that the server has announced.
	describe() (protocol, library string, limits paho.ConnackProperties)
	// Done returns a channel that closes when the connection has ended.
	Done() <-chan struct{}
	// disconnect closes the connection. The server reads all earlier packets first.
	disconnect() error
}

// connHooks receive what happens on a connection.
type connHooks struct {
	onMessage    func(topic string, payload []byte)
	onDisconnect func(error) // the connection has broken
}

// dial opens a connection that never reconnects. Unless a setting or an earlier connection has decided the version, it
// tries MQTT 5 and then 3.1.1.
func dial(ctx context.Context, t *driver.Trial, s *driver.Server, hooks connHooks) (client, error) {
	protocol := t.Set[runrecord.ProtocolKey]
	if version := t.Set[setVersion]; version != anyVersion {
		protocol = "MQTT " + version
	}
	if protocol == protocol311 {
		return dialAs(ctx, protocol311, t, s, hooks)
	}
	c, err := dialAs(ctx, protocol5, t, s, hooks)
	switch {
	case !refusesVersion5(err):
		return c, err
	case protocol == "":
		return dialAs(ctx, protocol311, t, s, hooks)
	}
	if c, err311 := dialAs(ctx, protocol311, t, s, connHooks{func(string, []byte) {}, func(error) {}}); err311 == nil {
		return nil, &driver.HintError{
			Err:  errors.Join(errors.New("the server speaks MQTT 3.1.1, and not MQTT 5"), c.disconnect()),
			Hint: "use --system-set version=3.1.1",
		}
	}
	return nil, err
}

// refusesVersion5 reports whether err may be the answer of an older server to CONNECT. Such a server hangs up, or sends a
// CONNACK that is too short for MQTT 5.
func refusesVersion5(err error) bool {
	const unsupportedVersion = 0x84
	if refusal, ok := errors.AsType[*refusalError](err); ok {
		return refusal.code == unsupportedVersion
	}
	hungUp := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
	return hungUp && !errors.Is(err, driver.ErrNoTLS)
}

// newClientID returns an identifier that every server must accept: at most 23 letters and digits (section 3.1.3.1 in
// both versions).
func newClientID() string {
	const maxLength = 23
	return ("latencydemo" + rand.Text())[:maxLength]
}

// Values of the subscription option Retain Handling (MQTT 5, section 3.8.3.1).
const (
	sendRetained = 0
	skipRetained = 2
)

// lowQoSError reports that the server does not offer the QoS of the trial.
type lowQoSError struct{ granted, wanted byte }

func (e *lowQoSError) Error() string {
	return fmt.Sprintf("the server grants QoS %d, and the run needs QoS %d", e.granted, e.wanted)
}

// errAckLost is the outcome of a publish that the server has not answered.
var errAckLost = &driver.PublishError{Cause: "connection lost", Err: errors.New("the connection ended before the ack")}
