package rabbitmq

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// maxChannels is the number of channels on a connection beyond which publishers share them. Servers limit their number.
const maxChannels = 64

// publishers spreads the publishers of one process over its connections, round-robin, with a channel for each.
type publishers struct {
	*driver.Failure
	options
	server    *driver.Server
	exchanges []string // by stream
	nacked    error    // the outcome of a message with a basic.nack
	renews    bool     // whether a channel that nacks is renewed
	conns     []*conn
	channels  [][]*channel   // by connection
	watchers  sync.WaitGroup // they end with their connections
}

// channel is a channel that publishes.
type channel struct {
	*amqp.Channel
	conn *conn
	turn driver.Window // of one slot, for all channels of conn: held while a batch is written

	entering    driver.Window // of one slot: held while a publisher waits for room in window
	window      driver.Window // a slot for each unconfirmed message
	unconfirmed chan batch    // as long as window, so it is never full; read by awaitConfirms
	flow        flow
	asking      bool // it has the consumer of a publisher's replies

	openedAt time.Time
	answered atomic.Bool   // a message has had its outcome since then
	stale    atomic.Bool   // the next publisher must renew the channel
	ended    chan struct{} // closed when awaitConfirms has returned

	// These belong to awaitConfirms.
	returns  <-chan amqp.Return // without a buffer, so a return is noted before the library handles the confirm that follows it
	returned map[messageID]error
}

func (rabbitMQ) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	o, err := parseOptions(t)
	if err != nil {
		return nil, err
	}
	p := &publishers{Failure: driver.NewFailure(), options: o, server: s, exchanges: s.Streams}
	p.channels = make([][]*channel, t.Case.PubConns)
	p.nacked, p.renews = nackError(&t.Case), o.quorum && workload.Has(&t.Case, workload.PlannedOutage)
	p.conns, err = dialAll(ctx, t.Case.PubConns, func(ctx context.Context, i int) (*conn, error) {
		c, err := o.dialClient(ctx, s, nil)
		if err != nil {
			return nil, err
		}
		n := min(ceilDiv(t.Case.Publishers, t.Case.PubConns), maxChannels, int(c.Config.ChannelMax))
		return c, c.ask(ctx, func() (err error) {
			p.channels[i], err = p.open(c, n)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// open opens n channels on c.
func (p *publishers) open(c *conn, n int) ([]*channel, error) {
	blocked := c.NotifyBlocked(make(chan amqp.Blocking, 1))
	p.watchers.Go(func() { p.watchAlarms(c, blocked) })
	turn := make(driver.Window, 1)
	var channels []*channel
	for range n {
		ch := &channel{conn: c, turn: turn, entering: make(driver.Window, 1), returned: map[messageID]error{}}
		ch.window, ch.unconfirmed = make(driver.Window, p.window), make(chan batch, p.window)
		if err := p.start(ch); err != nil {
			return nil, err
		}
		channels = append(channels, ch)
	}
	return channels, nil
}

// start opens ch at the server.
func (p *publishers) start(ch *channel) error {
	opened, err := ch.conn.Channel()
	if err == nil && p.confirms {
		if err = opened.Confirm(false); err != nil && !ch.conn.toRabbitMQ() {
			err = &driver.HintError{Err: err, Hint: "confirms are an extension of RabbitMQ: --acks none does without them"}
		}
	}
	if err != nil {
		return fmt.Errorf("open a channel: %w", err)
	}
	ch.Channel, ch.openedAt, ch.ended = opened, time.Now(), make(chan struct{})
	ch.returns = ch.NotifyReturn(make(chan amqp.Return))
	ch.flow.requests = ch.NotifyFlow(make(chan bool))
	closed := ch.NotifyClose(make(chan *amqp.Error, 1))
	p.watchers.Go(func() {
		defer close(ch.ended)
		defer p.watchFirstConfirm(ch)()
		p.awaitConfirms(ch, closed)
	})
	return nil
}

// renew replaces a channel on its connection, once all its messages have an outcome. In RabbitMQ 3.10, a channel that first
// publishes to a quorum queue during an election keeps asking the failed leader, and nacks everything until that is back.
func (p *publishers) renew(ctx context.Context, ch *channel) error {
	if err := ch.window.Drain(ctx); err != nil {
		return err
	}
	return ch.conn.ask(ctx, func() error {
		if err := ch.Close(); err != nil {
			return err
		}
		<-ch.ended
		ch.stale.Store(false)
		return p.start(ch)
	})
}

// watchAlarms ends the trial if the server stops reading from c for long. It does so while it is short of memory or disk.
func (p *publishers) watchAlarms(c *conn, blocked <-chan amqp.Blocking) {
	var reason string
	var tooLong <-chan time.Time
	limits := "the limit at which it sends connection.blocked"
	if c.toRabbitMQ() {
		limits = "vm_memory_high_watermark, or the disk space above disk_free_limit"
	}
	throttle := p.server.NewThrottle(limits)
	for {
		select {
		case alarm, open := <-blocked:
			throttle.Release()
			if !open {
				return
			}
			if reason, tooLong = alarm.Reason, nil; alarm.Active {
				throttle.Hold(time.Now(), driver.UntilReleased)
				tooLong = time.After(c.timeout.After)
				if c.toRabbitMQ() { // another server may only be slowing this client down
					noteBlocked(p.server)
				}
			}
		case <-tooLong:
			p.Fail(driver.Permanent(fmt.Errorf("the server has blocked the publishers for too long (%s): %s", c.timeout.Setting, reason)))
			c.socket.abort()
		}
	}
}

func (p *publishers) Publisher(i int) driver.Publisher {
	channels := p.channels[i%len(p.conns)]
	return &publisher{publishers: p, ch: channels[i/len(p.conns)%len(channels)]}
}

func (p *publishers) Flush(ctx context.Context) error {
	for _, channels := range p.channels {
		for _, ch := range channels {
			if err := ch.window.Drain(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *publishers) Close(ctx context.Context) error {
	err := cmp.Or(p.Flush(ctx), closeAll(ctx, p.conns))
	p.watchers.Wait()
	return err
}

type publisher struct {
	*publishers
	ch       *channel
	payloads driver.Batch
	replyTo  string // "" unless Replies was called
}

// PublishFunc waits until the channel has room for the whole batch, and then sends each payload as a message of its own.
func (p *publisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ driver.Acks,
) (driver.Ack, error) {
	slots := 0
	if p.confirms {
		slots = len(sizes)
	}
	if err := p.enter(ctx, p.ch, slots); err != nil {
		return nil, err
	}
	defer p.ch.turn.Leave(1)
	sent, err := p.write(ctx, p.exchanges[stream], p.payloads.Make(sizes, fill))
	if err != nil {
		p.ch.window.Leave(slots)
		return nil, err
	}
	if !p.confirms {
		return driver.Accepted, nil
	}
	answer := driver.NewAnswer(len(sent))
	p.ch.unconfirmed <- batch{sent, answer}
	return answer, nil
}

// enter takes n slots of the window, and then the turn to write.
func (p *publishers) enter(ctx context.Context, ch *channel, n int) error {
	if err := ch.entering.Enter(ctx, 1); err != nil {
		return err
	}
	defer ch.entering.Leave(1)
	if ch.stale.Load() {
		if err := p.renew(ctx, ch); err != nil {
			return err
		}
	}
	if err := ch.window.Enter(ctx, n); err != nil {
		return err
	}
	err := ch.flow.wait(ctx)
	if err == nil {
		err = ch.turn.Enter(ctx, 1)
	}
	if err != nil {
		ch.window.Leave(n)
	}
	return err
}

// write blocks while the server's flow control does not read. Half a message cannot be taken back, so the connection ends if
// the write is still blocked a while after ctx is done.
func (p *publisher) write(ctx context.Context, exchange string, payloads [][]byte) (sent []sentMessage, err error) {
	const grace = 2 * time.Second
	socket := p.ch.conn.socket
	written := make(chan struct{})
	defer close(written)
	defer context.AfterFunc(ctx, func() {
		select {
		case <-written:
		case <-time.After(grace):
			socket.abort()
		}
	})()

	message := amqp.Publishing{DeliveryMode: amqp.Transient, ReplyTo: p.replyTo}
	if p.persistent {
		message.DeliveryMode = amqp.Persistent
	}
	mandatory := p.confirms // or the server would confirm a message that it can route to no queue
	to, onPath := routeOf(exchange)
	socket.hold()
	for _, message.Body = range payloads {
		if !onPath {
			to = route{exchange: exchange, key: p.routingKey(message.Body)}
		}
		var confirm *amqp.DeferredConfirmation
		if confirm, err = p.ch.PublishWithDeferredConfirm(to.exchange, to.key, mandatory, false, message); err != nil {
			break
		}
		if p.confirms {
			sent = append(sent, sentMessage{confirm, idOf(message.Body)})
		}
	}
	if err = cmp.Or(err, socket.release()); err != nil {
		return nil, &driver.PublishError{Cause: errLost.Cause, Err: cmp.Or(p.Err(), err)}
	}
	return sent, nil
}
