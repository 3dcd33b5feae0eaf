// Package mqtt measures servers of MQTT 5 and 3.1.1. The one that it starts is Mosquitto.
package mqtt

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

func init() { driver.Register("mqtt", system{}) }

// system implements driver.Driver for MQTT 5 and 3.1.1. Its own server is mosquitto.
// Workloads without acks use QoS 0. Workloads with acks use QoS 1, or QoS 2 if the "qos" setting asks for it.
type system struct{}

func (system) Describe() driver.Traits {
	return driver.Traits{
		Schemes: []driver.Scheme{
			{Name: "mqtt", Port: 1883}, {Name: "mqtts", TLS: true, Port: 8883},
			{Name: "tcp", Port: 1883, Generic: true}, {Name: "ssl", TLS: true, Port: 8883, Generic: true}, // as Paho writes them
		},
		NoAcks: setQoS + "=0", OmitNoAcks: true,
		ConcurrentSubscribe: true,
		Sessions:            true,
		Groups:              true,
		Subjects:            true,
		Replies:             true,
		Separator:           "/",
	}
}

// WebSocket implements driver.WebSocketSpeaker. Section 6 demands the subprotocol, and most servers have this path or take any.
func (system) WebSocket() driver.WebSocket {
	return driver.WebSocket{Resource: "/mqtt", Subprotocol: "mqtt"}
}

// anyLevel is the wildcard for one level of a topic.
const anyLevel = "+"

func spreadOf(t *driver.Trial) driver.Spread { return t.Spread('/') }

// Names of settings. All but the first four are also keys of mosquitto's configuration file.
const (
	setVersion     = "version"
	setQoS         = "qos"
	setKeepAlive   = "keep_alive"
	setIDPrefix    = "client_id_prefix"
	setMaxQueued   = "max_queued_messages"
	setMaxInflight = "max_inflight_messages"
	setNoDelay     = "set_tcp_nodelay"
)

// toldReceiveMaximum is the name in Facts.Set of the server's Receive Maximum.
const toldReceiveMaximum = "receive_maximum"

const anyVersion = "auto"

func (system) Settings() []driver.Setting {
	return []driver.Setting{
		{
			Name:     setVersion,
			Help:     "of MQTT; auto is 5, or 3.1.1 if the server refuses or ignores 5",
			Default:  anyVersion,
			Values:   []string{anyVersion, "5", "3.1.1"},
			ByClient: true,
		},
		{
			Name:     setQoS,
			Help:     "quality of service; 0 is --acks none",
			Default:  "1",
			Values:   []string{"0", "1", "2"},
			ByClient: true,
		},
		{
			Name:     setMaxQueued,
			Help:     "messages that wait for a subscriber before the server drops more; 0 = no limit",
			Default:  "1000",
			Lossless: "0",

			SlowReader: driver.SlowDrops,
		},
		{
			Name:     setMaxInflight,
			Help:     "messages to a subscriber that wait for its acks; 0 = as many as make up to 8 MiB",
			Default:  "20",
			Lossless: "0",
			ByClient: true, // see receiveMaximum
		},
		{
			Name:     setNoDelay,
			Help:     "without it, single messages may wait 40 ms",
			Default:  "false",
			Lossless: "true",
			Values:   []string{"true", "false"},
		},
		{
			Name:     setKeepAlive,
			Help:     "the Keep Alive that clients announce; an idle one pings after half of it",
			Default:  "60s",
			ByClient: true,
		},
		{
			Name:     setIDPrefix,
			Help:     "how every client ID begins; 12 random letters and digits follow",
			Default:  usualIDPrefix,
			ByClient: true,
		},
		clients.PingTimeout,
	}
}

// qos returns the MQTT quality of service (0, 1 or 2) for a benchmark run.
func qos(t *driver.Trial) byte {
	switch {
	case t.Case.Acks == workload.AcksNone:
		return 0
	case t.Set[setQoS] == "2":
		return 2
	}
	return 1
}

// Promise derives the meaning of an ack from the QoS. MQTT leaves open what happens to a slow subscriber. With mosquitto it
// loses messages, unless the length of its queue is unlimited.
func (system) Promise(t *driver.Trial) (runrecord.Promise, error) {
	ackByQoS := [...]string{runrecord.AckNone, runrecord.AckReceived, runrecord.AckOnce}
	p := runrecord.Promise{Ack: ackByQoS[qos(t)], SlowReader: runrecord.SlowDrops, Batch: t.Batch()}
	p.MayResend = qos(t) == 1                     // section 4.3.2; some servers resend under a new identifier, and without the flag DUP
	p.SlowReaderAssumed = t.Assumed(setMaxQueued) // MQTT has no way to ask for it
	maxQueued, err := strconv.ParseUint(t.Set[setMaxQueued], 10, 31)
	if err != nil {
		return p, fmt.Errorf("%s=%s: want 0 to %d", setMaxQueued, t.Set[setMaxQueued], math.MaxInt32)
	}
	if maxQueued == 0 {
		p.SlowReader = runrecord.SlowCatchUp
	}
	if _, statedByUser := t.Case.SystemSet[setMaxQueued]; !statedByUser && !isMosquitto(t) {
		p.SlowReader, p.SlowReaderAssumed = runrecord.SlowUnknown, false
	}
	if _, err := strconv.ParseUint(t.Set[setMaxInflight], 10, 16); err != nil {
		return p, fmt.Errorf("%s=%s: want 0 to %d", setMaxInflight, t.Set[setMaxInflight], math.MaxUint16)
	}
	if err := clients.CheckName(t, setIDPrefix); err != nil {
		return p, err
	}
	if _, err := keepAlive(t); err != nil {
		return p, err
	}
	if _, err := t.Timeout(clients.PingTimeout.Name); err != nil {
		return p, err
	}
	if workload.Has(&t.Case, workload.PausedSubscribers) && qos(t) == 0 { // section 4.1
		return p, workload.FactorErrorf("backlog", "needs acks: a server need not keep messages with QoS 0 for a client that is offline")
	}
	p.Order = spreadOf(t).OrderOfSubjects() // section 4.6 orders only the messages of one topic
	if t.Case.Members() > 1 {
		if versionOf(t) == version311 {
			return p, workload.FactorErrorf("group_size", "needs the shared subscriptions of MQTT 5, which 3.1.1 does not have")
		}
		p.Order = driver.OrderNone // section 4.6 orders only the messages of subscriptions that are not shared
		if qos(t) == 1 && p.SlowReader == runrecord.SlowCatchUp {
			p.Delivery = driver.AtLeastOnce
		}
	}
	return p, clients.CheckSubConns(t)
}

// isMosquitto reports whether the server is the bench's own, or has said that it is mosquitto.
func isMosquitto(t *driver.Trial) bool {
	return !t.UsersServer || t.Facts != nil && namesMosquitto(t.Facts.Server)
}

func namesMosquitto(version string) bool { return strings.HasPrefix(version, "mosquitto ") }

// MaxBacklog stays a tenth below the length of the queue, even if all messages have the smallest size.
func (system) MaxBacklog(t *driver.Trial) int64 {
	maxQueued, _ := strconv.ParseInt(t.Set[setMaxQueued], 10, 64) // Promise has checked it
	return (maxQueued - maxQueued/10) * int64(slices.Min(t.Case.PayloadSizes()))
}

// receiveMaximum returns the Receive Maximum that the clients send in CONNECT: the number of messages that the server may
// send ahead of their acks.
//
// mosquitto takes it in place of max_inflight_messages. Without it, max_inflight_messages 0 would leave every message in
// flight, and max_queued_messages would never apply.
func receiveMaximum(t *driver.Trial) uint16 {
	if n, err := strconv.ParseUint(t.Set[setMaxInflight], 10, 16); err == nil && n > 0 {
		return uint16(n)
	}
	const overhead = 256 // bytes allowed for the topic and the server's note of a message
	return uint16(min(max(1, t.InboxBytes()/(t.Case.MessageBytes()+overhead)), math.MaxUint16))
}

// usualInflight is mosquitto's default of max_inflight_messages.
const usualInflight = 20

// ReadAhead implements driver.AheadReader. Other servers than mosquitto may send fewer messages ahead than a client allows.
func (system) ReadAhead(t *driver.Trial) driver.ReadAhead {
	if qos(t) == 0 || versionOf(t) == version311 || !isMosquitto(t) {
		return driver.ReadAhead{}
	}
	maxQueued, _ := strconv.ParseInt(t.Set[setMaxQueued], 10, 64) // Promise has checked it
	return driver.ReadAhead{
		Name: "Receive Maximum", Setting: setMaxInflight, Messages: int64(receiveMaximum(t)), Usual: usualInflight, ServerQueue: maxQueued,
	}
}

// sendQuota311 returns how many messages a publisher's connection sends ahead in MQTT 3.1.1, where the server cannot tell its limit.
func sendQuota311(t *driver.Trial) int {
	// mosquitto does not take more messages with QoS 2 than its own max_inflight_messages.
	if t.UsersServer && qos(t) == 2 && t.Case.SystemSet[setMaxInflight] == "" {
		return usualInflight
	}
	own := *t
	if t.UsersServer || qos(t) < 2 { // or else the limit of our mosquitto holds, which follows from the subscribers
		own.Case.SubConns = t.Case.PubConns
	}
	return min(int(receiveMaximum(&own)), maxInFlight)
}

// sendQuota5 bounds in bytes what a publisher's connection sends ahead in MQTT 5, where a server may allow 65535 messages of any
// size. A larger number of the user's holds.
func sendQuota5(t *driver.Trial) int {
	given, _ := strconv.Atoi(t.Case.SystemSet[setMaxInflight]) // Promise has checked it
	return min(max(given, t.UnackedMessages(min(t.Case.PubConns, t.Case.Publishers), driver.UnackedBytes)), maxInFlight)
}

// Windows implements driver.Windowed. In MQTT 5 the window of the publishers is the server's, and in 3.1.1 that of the subscribers.
func (system) Windows(t *driver.Trial) []driver.ClientWindow {
	switch c := &t.Case; {
	case qos(t) == 0:
		return nil
	case versionOf(t) == version311:
		return []driver.ClientWindow{{Setting: setMaxInflight, Messages: int64(sendQuota311(t)), Count: min(c.PubConns, c.Publishers)}}
	case serverWindowIsTighter(t):
		return nil
	default:
		windows := []driver.ClientWindow{{Setting: setMaxInflight, Receiving: true, Messages: int64(receiveMaximum(t)), Count: c.Subscribers()}}
		if announced, _ := strconv.Atoi(t.Set[toldReceiveMaximum]); sendQuota5(t) < min(announced, maxInFlight) {
			windows = append(windows, driver.ClientWindow{Setting: setMaxInflight, Messages: int64(sendQuota5(t)), Count: min(c.PubConns, c.Publishers)})
		}
		return windows
	}
}

// serverWindowIsTighter reports whether the server's Receive Maximum lets too few messages in for that of our subscribers to matter.
func serverWindowIsTighter(t *driver.Trial) bool {
	c := &t.Case
	announced, err := strconv.Atoi(t.Set[toldReceiveMaximum])
	if err != nil || announced >= maxInFlight || workload.Has(c, workload.PausedSubscribers) { // a backlog is read without the publishers
		return false
	}
	theirs, ours := announced*min(c.PubConns, c.Publishers)*c.Fanout, int(receiveMaximum(t))*c.Subscribers()
	return theirs < ours || theirs == ours && !t.UsersServer // on our own server, one setting raises both
}

// keepAlive returns the Keep Alive of CONNECT, in seconds.
func keepAlive(t *driver.Trial) (uint16, error) {
	timeout, err := t.Timeout(setKeepAlive)
	if err != nil || timeout.After%time.Second != 0 {
		return 0, fmt.Errorf("%s=%s: want whole seconds from 1s to 1h", setKeepAlive, t.Set[setKeepAlive])
	}
	return uint16(timeout.After / time.Second), nil
}

func (system) Serve(t *driver.Trial, at driver.Listen) driver.Command {
	return driver.Command{
		Args:    []string{"mosquitto", "-c", "mosquitto.conf"},
		Files:   map[string]string{"mosquitto.conf": mosquittoConfig(t, at)},
		Install: "install it with: apt-get install mosquitto",
	}
}

func mosquittoConfig(t *driver.Trial, at driver.Listen) string {
	listener := func(port int) string { return fmt.Sprintf("listener %d %s\n", port, at.Host) }
	conf := listener(at.Port)
	if t.WebSocket {
		// mosquitto 2.0 does not start without a listener for TCP, and with IPv6 it takes WebSocket at every address.
		conf = listener(at.SparePorts[0]) + conf + "protocol websockets\nsocket_domain ipv4\n"
	}
	conf += "allow_anonymous true\n" +
		"persistence false\n" +
		"log_dest stderr\n" +
		"log_type error\n" +
		"log_type warning\n" +
		"sys_interval 1\n" + // publish server statistics as often as possible, for WatchDrops
		"max_queued_bytes 0\n" // unlimited, so that only max_queued_messages applies
	// When started as root, mosquitto would switch to a user who cannot read the TLS key.
	if me, err := user.Current(); err == nil {
		conf += "user " + me.Username + "\n"
	}
	const longestHeader = 1 << 17
	if packet := t.Case.LargestMessage() + longestHeader; packet > defaultMaxPacket {
		conf += fmt.Sprintf("max_packet_size %d\n", packet)
	}
	maxInflight := t.Set[setMaxInflight]
	if t.Set[setVersion] == "3.1.1" { // its clients cannot send the limit
		maxInflight = strconv.Itoa(int(receiveMaximum(t)))
	}
	conf += setMaxInflight + " " + maxInflight + "\n"
	for _, name := range []string{setMaxQueued, setNoDelay} {
		conf += name + " " + t.Set[name] + "\n"
	}
	if t.TLS {
		conf += "certfile " + at.CertFile + "\n"
		conf += "keyfile " + at.KeyFile + "\n"
	}
	return conf
}

// Tuned implements driver.Tuner.
func (system) Tuned() []string { return []string{"sys_interval=1"} }

func (system) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	return socket.DialPublishers(ctx, t, s, func(failure *driver.Failure) (socket.Client, error) {
		hooks := connHooks{
			onRefusal: func(err error) {
				if refusal, ok := errors.AsType[*refusalError](err); ok && refusal.code == packets.PubackNotAuthorized {
					failure.Fail(driver.Permanent(err)) // every later publish would be refused too
				}
			},
			onEnd: func(err error) {
				// Publishes and acks count a broken connection, but not by the reason in a DISCONNECT packet.
				if _, hasReason := errors.AsType[*refusalError](err); hasReason {
					failure.Fail(err)
				}
			},
		}
		if workload.Has(&t.Case, workload.PublishingSubscribers) {
			return dialAsking(ctx, t, s, hooks)
		}
		c, err := dial(ctx, t, s, hooks)
		if err == nil {
			c.Spread = spreadOf(t)
		}
		return c, err
	})
}
