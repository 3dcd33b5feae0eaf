package rabbitmq

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// Methods of AMQP 0-9-1: the class in the upper half, and the method in the lower. The answer to most is the next number.
const (
	connectionStart   = 10<<16 | 10
	connectionStartOK = 10<<16 | 11
	connectionTune    = 10<<16 | 30
	connectionOpen    = 10<<16 | 40
	connectionClose   = 10<<16 | 50
	channelOpen       = 20<<16 | 10
	channelClose      = 20<<16 | 40
	exchangeDeclare   = 40<<16 | 10
	exchangeDelete    = 40<<16 | 20
	queueDeclare      = 50<<16 | 10
	queueBind         = 50<<16 | 20
	queueDelete       = 50<<16 | 40
	basicQos          = 60<<16 | 10
	basicConsume      = 60<<16 | 20
)

func shortString(s string) string { return string([]byte{byte(len(s))}) + s }
func longString(s string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(len(s)))) + s
}

// startStrictServer starts a server that carries no messages. It refuses every queue argument that begins with x-, as Qpid Broker-J
// refuses those of RabbitMQ. It has the queue "work", and finds nothing to delete.
func startStrictServer(t *testing.T, product string) *driver.Server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var serving sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			context.AfterFunc(t.Context(), func() { c.Close() })
			serving.Go(func() { serveStrictly(c, product) })
		}
	})
	return &driver.Server{Addr: l.Addr().String(), Streams: []string{"latency"}}
}

func serveStrictly(c net.Conn, product string) {
	const methodFrame, frameEnd, zeros = 1, 0xce, "\x00\x00\x00\x00"
	var header [7]byte // type, channel and size of the latest frame
	send := func(method uint32, fields string) {
		payload := string(binary.BigEndian.AppendUint32(nil, method)) + fields
		c.Write(append(append([]byte{methodFrame, header[1], header[2]}, longString(payload)...), frameEnd))
	}
	refuse := func(code uint16, text string) {
		send(channelClose, string(binary.BigEndian.AppendUint16(nil, code))+shortString(text)+zeros)
	}
	if _, err := io.ReadFull(c, make([]byte, len("AMQP0091"))); err != nil {
		return
	}
	send(connectionStart, "\x00\x09"+longString(shortString("product")+"S"+longString(product))+longString("PLAIN")+longString("en_US"))
	for {
		if _, err := io.ReadFull(c, header[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(header[3:])+1)
		if _, err := io.ReadFull(c, frame); err != nil {
			return
		}
		if header[0] != methodFrame {
			continue
		}
		switch method := binary.BigEndian.Uint32(frame); method {
		case connectionStartOK:
			send(connectionTune, zeros+zeros)
		case connectionOpen, basicConsume:
			send(method+1, shortString(""))
		case channelOpen:
			send(method+1, longString(""))
		case connectionClose, channelClose, queueBind, basicQos:
			send(method+1, "")
		case queueDelete, exchangeDelete:
			refuse(amqp.NotFound, "does not exist")
		case queueDeclare, exchangeDeclare:
			name, rest := string(frame[7:][:frame[6]]), frame[7:][frame[6]:]
			switch {
			case name != "work" && !strings.Contains(name, ownPrefix):
				refuse(amqp.NotFound, "does not exist")
			case method == exchangeDeclare:
				send(method+1, "")
			case bytes.Contains(rest, []byte("x-")):
				refuse(amqp.PreconditionFailed, "unsupported argument")
			default:
				send(method+1, shortString(name)+zeros+zeros)
			}
		}
	}
}

// subscribeAt does what a trial does up to its first subscription, and cleans up.
func subscribeAt(t *testing.T, s *driver.Server, trial *driver.Trial) error {
	ctx := t.Context()
	streams, remove, err := rabbitMQ{}.Prepare(ctx, trial, s)
	if err != nil {
		return err
	}
	defer func() { must(t, remove(ctx)) }()
	s.Streams = streams
	facts, err := rabbitMQ{}.Inspect(ctx, trial, s)
	must(t, err)
	trial.Facts = &facts
	subs, err := rabbitMQ{}.Subscribers(ctx, trial, s)
	must(t, err)
	_, err = subs.Subscribe(ctx, 0, 0)
	return errors.Join(err, subs.Close(ctx))
}

func TestOtherServerGetsNoExtensionsAndNoGuarantees(t *testing.T) {
	for _, product := range []string{"qpid", ""} {
		s, trial := startStrictServer(t, product), trialOf(t, caseWith(t, "delivery_mode=persistent"))
		must(t, subscribeAt(t, s, trial))
		p, err := rabbitMQ{}.Promise(trial)
		if got := p.String(); err != nil || got != "ack received, slow readers: unknown, no TLS" {
			t.Errorf("%q: promise %q, %v", product, got, err)
		}
		crowd, err := rabbitMQ{}.Crowd(t.Context(), trial, s)
		must(t, err)
		guest, err := crowd.Idle(t.Context(), 0)
		must(t, err)
		must(t, guest.Leave(t.Context()))
	}
}

func TestRefusedArgumentIsNoMissingPermission(t *testing.T) {
	for _, setting := range []string{"queue_arguments=x-max-length=5", "queue_type=quorum"} {
		err := subscribeAt(t, startStrictServer(t, "qpid"), trialOf(t, caseWith(t, setting)))
		if hinted, ok := errors.AsType[*driver.HintError](err); !ok || !strings.Contains(hinted.Hint, queueArguments) {
			t.Errorf("%s: error %v, want a hint that names %s", setting, err, queueArguments)
		}
	}
}

func TestUsersQueueIsSaidToBeUnused(t *testing.T) {
	for name, warnings := range map[string]int{"work": 1, "other": 0} {
		s, trial := startStrictServer(t, "qpid"), trialOf(t, caseWith(t))
		s.Streams, s.StreamsNamed = []string{name}, true
		must(t, subscribeAt(t, s, trial))
		if got := trial.Facts.Warnings; len(got) != warnings || warnings > 0 && !strings.HasPrefix(got[0], "your queue work is not") {
			t.Errorf("--stream %s: warnings %q", name, got)
		}
	}
}

// What a limit may have removed is not lost, and a limit that was never reached excuses nothing.
func TestLimitsOfQueues(t *testing.T) {
	trial := trialOf(t, caseWith(t, "queue_arguments=x-max-length=100"))
	o, err := parseOptions(trial)
	must(t, err)
	if got := (rabbitMQ{}).MaxBacklog(trial); got != 90*256 {
		t.Errorf("the largest backlog is %d bytes, want 90 messages", got)
	}
	alone := caseWith(t)
	alone.NoSubscribers = true
	alone = trialOf(t, alone).Case
	if !o.mayHaveDropped(&trial.Case, 0, 0) || !o.mayHaveDropped(&alone, 100, 0) || o.mayHaveDropped(&alone, 99, 0) {
		t.Error("want drops to be possible with subscribers, and without them only in a full queue")
	}
}

func FuzzArguments(f *testing.F) {
	for _, seed := range []string{"none", "", "a=1,b=true+c=x", "=", "a", "a=1 b=2", "x-expires=1", "a==,,"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if args, err := parseArguments(text); err == nil {
			must(t, amqp.Table(args).Validate())
			if args[amqp.QueueTTLArg] != nil || args[amqp.QueueTypeArg] != nil || args[""] != nil {
				t.Errorf("%q: arguments %v", text, args)
			}
		}
	})
}
