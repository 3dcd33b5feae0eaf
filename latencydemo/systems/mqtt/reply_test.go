package mqtt

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/eclipse/paho.golang/packets"
	"github.com/google/go-cmp/cmp"
)

// Paho's codec and ours must agree on the properties of a request, whatever others it has.
func TestPropertiesAgreeWithPaho(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	text := func() string { return strings.Repeat("x", rng.IntN(300)) }
	for range 500 {
		want := packets.Publish{Topic: "t" + text(), QoS: byte(rng.IntN(3)), Payload: []byte(text()), Properties: &packets.Properties{}}
		if want.QoS > 0 {
			want.PacketID = 7
		}
		want.Properties.ResponseTopic, want.Properties.CorrelationData = text(), []byte(text())
		ours := properties{[]byte(want.Properties.ResponseTopic), want.Properties.CorrelationData}
		decoded, err := decode(ours.appendPublish(nil, []byte(want.Topic), want.QoS, want.PacketID, want.Payload))
		got, ok := decoded.(*packets.Publish)
		if err != nil || !ok || got.Topic != want.Topic || got.PacketID != want.PacketID || !bytes.Equal(got.Payload, want.Payload) ||
			got.Properties.ResponseTopic != want.Properties.ResponseTopic || !bytes.Equal(got.Properties.CorrelationData, ours.correlation) {
			t.Fatalf("Paho reads %v, %v; want %v", decoded, err, &want)
		}

		others := want.Properties
		others.PayloadFormat, others.MessageExpiry, others.TopicAlias = new(byte(1)), new(rng.Uint32()), new(uint16(9))
		others.SubscriptionIdentifier, others.ContentType = new(1+rng.IntN(1<<20)), text()
		others.User = []packets.User{{Key: text(), Value: text()}}
		var wire bytes.Buffer
		if _, err := want.WriteTo(&wire); err != nil {
			t.Fatal(err)
		}
		p, _ := cutPacket(wire.Bytes())
		if got := p.properties(); !bytes.Equal(got.responseTopic, ours.responseTopic) || !bytes.Equal(got.correlation, ours.correlation) {
			t.Fatalf("we read %q, want %q", got, ours)
		}
		for range 20 { // a damaged packet must not make the reader panic
			p.body[rng.IntN(len(p.body))] = byte(rng.Uint32())
			p.properties()
		}
	}
}

// A reply that arrives while another publisher subscribes on the same connection waits for that SUBACK.
func TestAnEarlyMessageKeepsItsProperties(t *testing.T) {
	c := &conn{version: version5}
	var got []string
	c.hooks.onMessage = func(_, payload []byte) {
		got = append(got, string(payload)+" "+string(c.delivering.properties().correlation))
	}
	c.subscribing.Store(true)
	for _, name := range []string{"a", "b"} {
		data := properties{correlation: []byte(name)}.appendPublish(nil, []byte("topic"), 0, 0, []byte(name))
		if _, err := c.Handle(data); err != nil {
			t.Fatal(err)
		}
		clear(data) // the connection reads into it again
	}
	c.deliverEarly()
	if diff := cmp.Diff([]string{"a a", "b b"}, got); diff != "" {
		t.Errorf("payloads and Correlation Data (-want +got):\n%s", diff)
	}
}
