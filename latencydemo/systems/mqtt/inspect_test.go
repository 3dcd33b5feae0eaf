package mqtt

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// The server confirms no subscription until clients.ChecksAtOnce are waiting, so checks one by one would never end.
func TestMQTTChecksTopicsConcurrently(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var (
		serving            sync.WaitGroup
		subscribed, probed atomic.Int64
		topics             sync.Map
		allWaiting         = make(chan struct{})
	)
	t.Cleanup(serving.Wait)
	defer l.Close()
	serve := func(c net.Conn) {
		defer c.Close()
		for p, err := packets.ReadPacket(c); err == nil; p, err = packets.ReadPacket(c) {
			switch p := p.(type) {
			case *packets.ConnectPacket:
				_ = packets.NewControlPacket(packets.Connack).Write(c)
			case *packets.SubscribePacket:
				if subscribed.Add(1) == clients.ChecksAtOnce {
					close(allWaiting)
				}
				select {
				case <-allWaiting:
				case <-t.Context().Done():
				}
				ack := packets.NewControlPacket(packets.Suback).(*packets.SubackPacket)
				ack.MessageID, ack.ReturnCodes = p.MessageID, p.Qoss
				_ = ack.Write(c)
			case *packets.PublishPacket:
				if _, repeated := topics.LoadOrStore(p.TopicName, true); !repeated {
					probed.Add(1)
				}
				ack := packets.NewControlPacket(packets.Puback).(*packets.PubackPacket)
				ack.MessageID, p.Qos = p.MessageID, 0
				_, _ = ack.Write(c), p.Write(c)
			case *packets.DisconnectPacket:
				return
			}
		}
	}
	serving.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			serving.Go(func() { serve(c) })
		}
	})

	s := &driver.Server{Addr: l.Addr().String()}
	for i := range 500 {
		s.Streams = append(s.Streams, fmt.Sprint("topic-", i))
	}
	trial := &driver.Trial{Case: workload.Case{Acks: workload.AcksNone, SubConns: 500}, Set: map[string]string{setVersion: "3.1.1"}}
	if err := (system{}).Probe(t.Context(), trial, s); err != nil || probed.Load() != 500 {
		t.Errorf("%d of 500 topics were checked: %v", probed.Load(), err)
	}
}
