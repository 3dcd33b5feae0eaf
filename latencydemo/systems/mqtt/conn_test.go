package mqtt

import (
	"errors"
	"net"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/paho"

	"felix/internal/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
)

// countingConn counts the calls that reach a socket.
type countingConn struct {
	net.Conn
	reads, writes atomic.Int64
}

func (c *countingConn) Read(b []byte) (int, error)  { c.reads.Add(1); return c.Conn.Read(b) }
func (c *countingConn) Write(b []byte) (int, error) { c.writes.Add(1); return c.Conn.Write(b) }

// StartMosquitto starts a server with the given lines in its configuration, and with an ACL file unless acl is empty.
func StartMosquitto(t *testing.T, lines, acl string) *driver.Server {
	t.Helper()
	return drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		c := system{}.Serve(&driver.Trial{Set: map[string]string{setMaxQueued: "1000", setMaxInflight: "20", setNoDelay: "true"}}, at)
		if acl != "" {
			c.Files["acl"] = acl + "\n"
			lines += "\nacl_file acl"
		}
		c.Files["mosquitto.conf"] += lines + "\n"
		return c
	})
}

// dialCounting connects in a version of MQTT. quota is the server's limit of messages in flight.
func dialCounting(t *testing.T, s *driver.Server, protocol string, quota int, onMessage func(string, []byte)) (client, *countingConn) {
	t.Helper()
	conn, err := s.Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	counting, hooks := &countingConn{Conn: conn}, connHooks{onMessage, func(error) {}}
	var c client
	if protocol == protocol311 {
		c, err = newConn311(t.Context(), counting, s, quota, hooks)
	} else {
		conn := newConn5(counting, hooks)
		c, err = conn, conn.logIn(t.Context(), s, 100)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.disconnect() })
	return c, counting
}

// Paho once reached the socket with three writes and three reads for each packet.
func TestMQTTWritesAndReadsWholePackets(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, protocol := range []string{protocol5, protocol311} {
		t.Run(protocol, func(t *testing.T) { testWholePackets(t, protocol) })
	}
}

func testWholePackets(t *testing.T, protocol string) {
	const messages = 640
	for _, tt := range []struct {
		name        string
		qos         byte
		batch, size int
		quota       int     // the server's Receive Maximum
		perMessage  float64 // packets that each client sends for a message, and receives
		maxWrites   float64 // of the publisher, per packet
	}{
		{"QoS 0", 0, 1, 256, 20, 1, 1.2},
		{"QoS 1", 1, 1, 256, 20, 1, 1.2},
		{"QoS 2", 2, 1, 256, 20, 2, 1.2},
		{"a batch shares a write", 0, 64, 256, 20, 1, 1.2 / 64},
		{"also with acks", 1, 16, 256, 20, 1, 1.2 / 16},
		{"a batch beyond the quota", 1, 64, 256, 5, 1, 1.2},
		{"the same with QoS 2", 2, 64, 256, 5, 2, 1.2},
		{"packets beyond the buffer", 1, 2, packetBufferSize + 1000, 20, 1, 1.2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := StartMosquitto(t, "max_inflight_messages "+strconv.Itoa(tt.quota), "")
			received := make(chan int, messages)
			sub, subSocket := dialCounting(t, s, protocol, tt.quota, func(_ string, payload []byte) { received <- len(payload) })
			if err := sub.subscribeTo(t.Context(), "latency", tt.qos, skipRetained); err != nil {
				t.Fatal(err)
			}
			pub, pubSocket := dialCounting(t, s, protocol, tt.quota, func(string, []byte) {})
			pubSocket.writes.Store(0) // CONNECT
			pubs := &publishers{Failure: driver.NewFailure(), topics: []string{"latency"}, qos: tt.qos, conns: []client{pub}}
			publisher, sizes := pubs.Publisher(0), make([]int, tt.batch)
			for i := range sizes {
				sizes[i] = tt.size
			}
			for range messages / tt.batch {
				ack, err := publisher.PublishFunc(t.Context(), 0, sizes, func([][]byte) {}, 0)
				if err == nil {
					err = ack.Wait(t.Context())
				}
				if err != nil {
					t.Fatal(err)
				}
				for range tt.batch {
					select {
					case size := <-received:
						if size != tt.size {
							t.Fatalf("received %d bytes, want %d", size, tt.size)
						}
					case <-time.After(time.Minute):
						t.Fatal("a message did not arrive")
					}
				}
			}
			packets := messages * tt.perMessage
			if got := float64(pubSocket.writes.Load()) / packets; got > tt.maxWrites {
				t.Errorf("the publisher made %.3f writes a packet, want at most %.3f", got, tt.maxWrites)
			}
			if got := float64(subSocket.writes.Load()) / packets; got > 1.2 {
				t.Errorf("the subscriber made %.3f writes a packet, want at most 1.2", got)
			}
			if got := float64(subSocket.reads.Load()) / packets; got > 1.2 && tt.size < packetBufferSize {
				t.Errorf("the subscriber made %.3f reads a packet, want at most 1.2", got)
			}
		})
	}
}

// A server may grant a lower QoS than the subscriber asks for.
func TestMQTTGrantedQoS(t *testing.T) {
	t.Parallel()
	s := StartMosquitto(t, "max_qos 1", "")
	for _, protocol := range []string{protocol5, protocol311} {
		c, _ := dialCounting(t, s, protocol, 20, func(string, []byte) {})
		if err := c.subscribeTo(t.Context(), "latency", 1, skipRetained); err != nil {
			t.Errorf("%s, QoS 1: %v", protocol, err)
		}
		err := c.subscribeTo(t.Context(), "latency", 2, skipRetained)
		if low, ok := errors.AsType[*lowQoSError](err); !ok || low.granted != 1 {
			t.Errorf("%s, QoS 2: got %v, want that QoS 1 was granted", protocol, err)
		}
	}
}

// A message that an earlier client has left on the topic is none of the trial's.
func TestMQTTSkipsRetained(t *testing.T) {
	t.Parallel()
	s := StartMosquitto(t, "", "")
	earlier, _ := dialCounting(t, s, protocol5, 20, nil)
	if _, err := earlier.(*conn5).Publish(t.Context(), &paho.Publish{Topic: "latency", QoS: 1, Retain: true, Payload: []byte("old")}); err != nil {
		t.Fatal(err)
	}
	for _, protocol := range []string{protocol5, protocol311} {
		received := make(chan string, 4)
		c, _ := dialCounting(t, s, protocol, 20, func(_ string, payload []byte) { received <- string(payload) })
		if err := c.subscribeTo(t.Context(), "latency", 1, skipRetained); err != nil {
			t.Fatal(err)
		}
		if _, err := c.publish(t.Context(), "latency", 1, func() [][]byte { return [][]byte{[]byte("new")} }); err != nil {
			t.Fatal(err)
		}
		if got := <-received; got != "new" {
			t.Errorf("%s: the first message is %q, want the new one", protocol, got)
		}
	}
}

func TestMQTTClientID(t *testing.T) {
	if id := newClientID(); !regexp.MustCompile(`^[0-9a-zA-Z]{1,23}$`).MatchString(id) || id == newClientID() {
		t.Errorf("identifier %q: want a new one each time, of at most 23 letters and digits", id)
	}
}
