package mqtt

import (
	"bytes"
	"errors"
	"testing"

	"github.com/eclipse/paho.golang/packets"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// unconnected returns a client that only handles what the test gives it.
func unconnected(v version, qos byte, onMessage func(topic, payload []byte)) *conn {
	return &conn{
		Conn: &socket.Conn{}, version: v, qos: qos, quota: maxInFlight, hooks: connHooks{onMessage: onMessage},
		inFlight: map[uint16]*driver.Answer{}, unreleased: map[uint16]bool{},
	}
}

func FuzzHandle(f *testing.F) {
	f.Add(appendPublish(nil, version5, "a", 2, 7, []byte("b")))
	for _, seed := range []string{"\x40\x03\x00\x01\x87", "\xe0\x01\x8d", "\x30\xff\xff\xff\xff\x01", "\x20\x03\x00\x00\x00", "\x90\x02\xff\xff"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) == 0 {
			return
		}
		for _, v := range []version{version5, version311} {
			c := unconnected(v, 1, nil)
			_, _ = c.handleConnack(data)
			if n, err := c.Handle(data); err == nil && n > 0 {
				if short, err := c.Handle(data[:n-1]); short != 0 || err != nil {
					t.Errorf("%s: a packet without its last byte gave %d, %v", v, short, err)
				}
			}
		}
	})
}

func TestPublishAgreesWithPaho(t *testing.T) {
	for _, size := range []int{0, 119, 120, 121, 122, 16_380, 1 << 21} {
		for qos := range byte(3) {
			payload := bytes.Repeat([]byte{0x81}, size)
			content, err := decode(appendPublish(nil, version5, "a/b", qos, 300, payload))
			p, ok := content.(*packets.Publish)
			if !ok || p.Topic != "a/b" || p.QoS != qos || qos > 0 && p.PacketID != 300 || !bytes.Equal(p.Payload, payload) {
				t.Fatalf("%d bytes, QoS %d: Paho reads another packet, %v", size, qos, err)
			}
			p.Properties.User = []packets.User{{Key: "added by", Value: "the server"}}
			var b bytes.Buffer
			_, _ = p.WriteTo(&b)
			same := false
			c := unconnected(version5, qos, func(topic, got []byte) { same = string(topic) == "a/b" && bytes.Equal(got, payload) })
			if n, err := c.Handle(b.Bytes()); n != b.Len() || err != nil || !same {
				t.Errorf("%d bytes, QoS %d: we read another packet, %v", size, qos, err)
			}
		}
	}
}

func TestOutcomeOfABatch(t *testing.T) {
	for _, tt := range []struct {
		name                   string
		qos                    byte
		answers                []string
		acked, refused, partly bool
	}{
		{"out of order", 1, []string{"\x40\x02\x00\x02", "\x40\x03\x00\x01\x10"}, true, false, false},
		{"one ack twice", 1, []string{"\x40\x02\x00\x01", "\x40\x02\x00\x01"}, false, false, false},
		{"one refused", 1, []string{"\x40\x02\x00\x01", "\x40\x03\x00\x02\x97"}, false, true, true},
		{"both refused", 2, []string{"\x50\x03\x00\x01\x97", "\x50\x03\x00\x02\x97"}, false, true, false},
		{"never completed", 2, []string{"\x50\x02\x00\x01", "\x50\x02\x00\x02"}, false, false, false},
		{"acks of a lower QoS", 2, []string{"\x40\x02\x00\x01", "\x40\x02\x00\x02"}, false, false, false},
	} {
		c := unconnected(version5, tt.qos, nil)
		ack, _ := c.AddBatch(t.Context(), "a", make([][]byte, 2), driver.AcksPerBatch)
		for _, answer := range tt.answers {
			_, _ = c.Handle([]byte(answer))
		}
		c.Ended(errors.New("the end"))
		got, failed := errors.AsType[*driver.PublishError](ack.Wait(t.Context()))
		if failed == tt.acked || failed && (got.Refused != tt.refused || got.Partly != tt.partly) {
			t.Errorf("%s: got %#v", tt.name, got)
		}
	}
}

func TestIdentifierInFlightIsNotReused(t *testing.T) {
	c := unconnected(version5, 1, nil)
	c.lastID, c.inFlight[1] = maxInFlight, driver.NewAnswer(1)
	if id := c.unusedID(); id != 2 {
		t.Errorf("got %d, want 2", id)
	}
}
