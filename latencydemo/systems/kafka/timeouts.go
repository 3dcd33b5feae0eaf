package kafka

import (
	"cmp"
	"context"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
)

// timeouts decide how long a client waits for a broker that is silent. A produce request grants the broker the time produce, and
// waits no longer, as in Java. Any other waits for request, and for the time that it grants the broker.
type timeouts struct {
	request, produce, delivery driver.Timeout
	idle, metadataAge          time.Duration
}

func parseTimeouts(t *driver.Trial) (c timeouts, err error) {
	if c.idle, err = parseTime(t, setIdleTimeout); err != nil {
		return c, err
	}
	if c.metadataAge, err = parseTime(t, setMetadataAge); err != nil {
		return c, err
	}
	if c.produce, err = parseTimeout(t, setProduceTimeout, javasLongest); err != nil {
		return c, err
	}
	if c.delivery, err = parseTimeout(t, setDeliveryTimeout, javasLongest); err != nil {
		return c, err
	}
	c.request = driver.Timeout{Setting: c.produce.Setting, After: min(c.produce.After, longestRequest)}
	if t.Set[setRequestTimeout] != auto {
		c.request, err = parseTimeout(t, setRequestTimeout, longestRequest)
	}
	return c, err
}

func parseTimeout(t *driver.Trial, name string, most time.Duration) (driver.Timeout, error) {
	after, err := quantity.ParseDuration(t.Set[name])
	if err != nil || after < time.Second || after > most {
		return driver.Timeout{}, badValue(t, name, err, "a time from 1s to "+most.Truncate(time.Minute).String())
	}
	return driver.Timeout{Setting: name + "=" + t.Set[name], After: after}, nil
}

// timeoutOptions apply the settings, and tell s of the requests that expire.
func timeoutOptions(t *driver.Trial, s *driver.Server) []kgo.Opt {
	c, _ := parseTimeouts(t) // Promise has checked the settings
	options := []kgo.Opt{
		kgo.RequestTimeoutOverhead(c.request.After), kgo.ProduceRequestTimeout(c.produce.After), kgo.RecordDeliveryTimeout(c.delivery.After),
		kgo.ConnIdleTimeout(cmp.Or(c.idle, 9*time.Minute)), kgo.MetadataMaxAge(cmp.Or(c.metadataAge, 5*time.Minute)),
	}
	if s.TimedOut != nil {
		options = append(options, kgo.WithHooks(expiryHook{c, s.TimedOut}))
	}
	return options
}

// timeToConnect follows request_timeout during an outage. A long --idle-timeout then allows for the server's recovery, and would
// make the outage seem longer if a client waited that long for a frozen broker.
func timeToConnect(t *driver.Trial, s *driver.Server) driver.Timeout {
	if s.FaultDue != nil && s.FaultDue() {
		c, _ := parseTimeouts(t) // Promise has checked the settings
		return c.request
	}
	return s.AtLeast(connectTimeout)
}

// producerDialer keeps the library from waiting for the sum of two timeouts. Without acks, no request waits.
func producerDialer(t *driver.Trial, s *driver.Server) kgo.Opt {
	c, _ := parseTimeouts(t) // Promise has checked the settings
	dial := dialer(t, s)
	return inTurn(s, func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil || t.Case.Acks == driver.AcksNone {
			return conn, err
		}
		return impatientConn{conn, c.produce.After}, nil
	})
}

// impatientConn shortens the deadlines for reading that lie further ahead than its patience.
type impatientConn struct {
	net.Conn
	patience time.Duration
}

func (c impatientConn) SetReadDeadline(deadline time.Time) error {
	if latest := time.Now().Add(c.patience); deadline.After(latest) {
		deadline = latest
	}
	return c.Conn.SetReadDeadline(deadline)
}

// expiryHook implements kgo.HookBrokerE2E.
type expiryHook struct {
	timeouts
	timedOut func(string)
}

func (h expiryHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	switch failure, ok := errors.AsType[net.Error](e2e.Err()); {
	case !ok || !failure.Timeout():
	case key == kmsg.Produce.Int16() && e2e.WriteErr == nil:
		h.timedOut(h.produce.Setting)
	default:
		h.timedOut(h.request.Setting)
	}
}
