package kafka

import (
	"errors"
	"math"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/quantity"
	"felix/latencydemo/driver"
)

// timeouts decide how long a client waits for a broker that is silent. A request waits for request, and for the time that it
// grants the broker.
type timeouts struct{ request, produce, delivery time.Duration }

func parseTimeouts(t *driver.Trial) (c timeouts, err error) {
	for name, value := range map[string]*time.Duration{
		setRequestTimeout: &c.request, setProduceTimeout: &c.produce, setDeliveryTimeout: &c.delivery,
	} {
		most := math.MaxInt32 * time.Millisecond // as in Java
		if name == setRequestTimeout {
			most = 15 * time.Minute
		}
		if *value, err = quantity.ParseDuration(t.Set[name]); err != nil || *value < time.Second || *value > most {
			return c, badValue(t, name, err, "a time from 1s to "+most.Truncate(time.Minute).String())
		}
	}
	return c, nil
}

// timeoutOptions apply the settings, and tell s.TimedOut of the requests that expire.
func timeoutOptions(t *driver.Trial, s *driver.Server) []kgo.Opt {
	c, _ := parseTimeouts(t) // Promise has checked the settings
	options := []kgo.Opt{
		kgo.RequestTimeoutOverhead(c.request), kgo.ProduceRequestTimeout(c.produce), kgo.RecordDeliveryTimeout(c.delivery),
	}
	if s.TimedOut != nil {
		options = append(options, kgo.WithHooks(expiryHook{t.Set, s.TimedOut}))
	}
	return options
}

// expiryHook implements kgo.HookBrokerE2E.
type expiryHook struct {
	set      map[string]string
	timedOut func(string)
}

func (h expiryHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if failure, ok := errors.AsType[net.Error](e2e.Err()); !ok || !failure.Timeout() {
		return
	}
	settings := setRequestTimeout + "=" + h.set[setRequestTimeout]
	if key == kmsg.Produce.Int16() {
		settings += " + " + setProduceTimeout + "=" + h.set[setProduceTimeout]
	}
	h.timedOut(settings)
}
