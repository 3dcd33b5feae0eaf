package mqtt

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/eclipse/paho.golang/packets"
	packets311 "github.com/eclipse/paho.mqtt.golang/packets"

	"golang.org/x/sync/semaphore"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

func (system) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	unplanned := s.FaultDue != nil && !workload.Has(&t.Case, workload.PlannedOutage)
	if unplanned || s.Scouting { // the benchmark asks whether the server is back
		c, err := dial(ctx, t, s, connHooks{})
		if err != nil {
			return nil, err
		}
		c.Close()
	}
	return &subscribers{trial: t, server: s, returning: semaphore.NewWeighted(int64(driver.MaxDials(t.Case.Subscribers())))}, nil
}

type subscribers struct {
	socket.Opened
	trial  *driver.Trial
	server *driver.Server
	idle   bool

	returning *semaphore.Weighted // limits the devices that connect at once after their pause
	closing   sync.WaitGroup      // the devices that Close waits for
}

// Subscribe opens a connection for the new subscription. Close closes it.
func (subs *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	inbox, topic, spread := driver.NewInbox(), subs.server.Streams[stream], spreadOf(subs.trial)
	hooks := connHooks{
		onMessage: func(got, payload []byte) { inbox.Put(spread.Addressed(payload, got, topic)) },
		onEnd:     func(err error) { inbox.End(fmt.Errorf("the subscriber lost its connection: %w", err)) },
		idle:      subs.idle,
	}
	if workload.Has(&subs.trial.Case, workload.PausedSubscribers) {
		return subs.subscribeDevice(ctx, stream, i, inbox, hooks)
	}
	var subscription driver.Subscription = socket.Subscription{Inbox: inbox}
	if workload.Has(&subs.trial.Case, workload.PublishingSubscribers) && versionOf(subs.trial) == version5 {
		r := &responder{Subscription: subscription}
		subscription, hooks.protocol = r, r.wrap
	}
	c, err := dial(ctx, subs.trial, subs.server, hooks)
	if err != nil {
		return nil, err
	}
	subs.Keep(c)
	return subscription, c.subscribeTo(ctx, subs.filter(stream, i), qos(subs.trial), skipRetained)
}

func (subs *subscribers) filter(stream, i int) string {
	filter := spreadOf(subs.trial).Filter(subs.server.Streams[stream], anyLevel)
	if load := &subs.trial.Case; load.Members() > 1 {
		filter = "$share/" + clients.GroupName(stream, load.GroupOf(i)) + "/" + filter
	}
	return filter
}

// Close closes the connections.
func (subs *subscribers) Close(ctx context.Context) error {
	defer subs.closing.Wait()
	return subs.Opened.Close(ctx)
}

// Values of the subscription option Retain Handling (MQTT 5, section 3.8.3.1).
const (
	sendRetained = 0
	skipRetained = 2
)

// subscribeTo subscribes to one filter and waits for the server's confirmation. It fails if the server grants a lower
// QoS, because messages would then travel with a weaker guarantee than the record states. Calls must not overlap.
func (c *conn) subscribeTo(ctx context.Context, filter string, qos, retainHandling byte) error {
	request, err := c.version.subscribePacket(filter, qos, retainHandling)
	if err != nil {
		return err
	}
	c.dropRetained.Store(c.version == version311 && retainHandling == skipRetained)
	c.Lock()
	defer c.Unlock()
	c.suback = nil
	c.subscribing.Store(true)
	c.Add(request)
	if err := c.AwaitAnswer(ctx, func() bool { return c.suback != nil }); err != nil {
		return fmt.Errorf("the server did not confirm the subscription to %s: %w", filter, err)
	}
	suback, err := c.version.decodeSuback(c.suback)
	switch {
	case err != nil:
		return err
	case len(suback.Reasons) != 1:
		return fmt.Errorf("the server answered one subscription with %d reason codes", len(suback.Reasons))
	case suback.Reasons[0] >= minErrorCode:
		return newRefusal("refused the subscription to "+filter, suback.Reasons[0], suback.Properties, suback.Reason(0))
	case suback.Reasons[0] < qos:
		return &lowQoSError{granted: suback.Reasons[0], wanted: qos}
	}
	return nil
}

func (v version) subscribePacket(filter string, qos, retainHandling byte) (_ string, err error) {
	var b strings.Builder
	if v == version5 {
		options := []packets.SubOptions{{Topic: filter, QoS: qos, RetainHandling: retainHandling}}
		_, err = (&packets.Subscribe{PacketID: subscribeID, Subscriptions: options, Properties: &packets.Properties{}}).WriteTo(&b)
	} else {
		p := packets311.NewControlPacket(packets311.Subscribe).(*packets311.SubscribePacket)
		p.MessageID, p.Topics, p.Qoss = subscribeID, []string{filter}, []byte{qos}
		err = p.Write(&b)
	}
	return b.String(), err
}

// decodeSuback reads a whole SUBACK that has an identifier.
func (v version) decodeSuback(whole []byte) (*packets.Suback, error) {
	if v == version311 { // its codes mean the same in MQTT 5
		p, err := cutPacket(whole)
		return &packets.Suback{Reasons: p.body[idBytes:]}, err
	}
	content, err := decode(whole)
	if suback, ok := content.(*packets.Suback); ok {
		return suback, nil
	}
	return nil, cmp.Or(err, socket.Garbled(whole))
}
