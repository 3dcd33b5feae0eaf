package model_test

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
)

var (
	orders     = broker.Scope{Tenant: "acme", Namespace: "shop", Stream: "orders"}
	brokerAddr = &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5000}
	signingKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
)

const (
	keyID       = "k"
	otherTenant = "globex"
	latency     = time.Millisecond
	idleTimeout = 5 * time.Second
)

// A life is the time from one start of the broker to its end.
type life struct {
	name        string    // as in client.Position
	partitioned bool      // the network was cut, or the broker frozen, for a while
	stopped     time.Time // when Shutdown was called; zero after a kill
	killed      time.Time
	drained     bool   // Shutdown has said that everything arrived
	published   uint64 // the broker's own count
}

// world is a network with a broker that comes and goes.
type world struct {
	t                    *testing.T
	router               router
	net                  simnet.Simnet
	idleTimeout          time.Duration
	tokenLife            time.Duration
	latency              time.Duration // at each end of the plain network
	streamWindow         int64
	connWindow           int64
	path                 *path // nil for the plain network
	serverTLS, clientTLS *tls.Config
	config               broker.Config

	lives    []*life
	current  atomic.Int32 // index in lives, for the clients' goroutines
	broker   *broker.Broker
	listener *endpoint.Listener
	served   chan error
}

func newWorld(t *testing.T, config broker.Config) *world {
	w := &world{t: t, config: config, idleTimeout: idleTimeout, latency: latency, tokenLife: 2 * time.Second, streamWindow: 16 << 10, connWindow: 256 << 10, served: make(chan error, 1)}
	w.net.Router = &w.router
	t.Cleanup(func() { w.net.Close() })
	cert, key, err := endpoint.DevelopmentCertificate(time.Now())
	w.must(err)
	w.serverTLS, err = endpoint.ServerTLS(cert, key)
	w.must(err)
	w.clientTLS, err = endpoint.ClientTLS(endpoint.ClientTLSOptions{CAPEM: cert})
	w.must(err)
	jwks, err := broker.JWKS(signingKey.Public().(ed25519.PublicKey), keyID)
	w.must(err)
	w.config.Verifier, err = broker.NewKeyring(map[string][]byte{orders.Tenant: jwks, otherTenant: jwks})
	w.must(err)
	w.config.Streams = append([]broker.Scope{orders}, config.Streams...)
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// transport has small windows, so that few messages fill every queue.
func (w *world) transport(addr func() *net.UDPAddr) endpoint.Config {
	if w.path != nil {
		return w.path.transport(w, addr)
	}
	return endpoint.Config{StreamRecvWindow: w.streamWindow, ConnRecvWindow: w.connWindow, IdleTimeout: w.idleTimeout,
		ListenPacket: func(string, string) (net.PacketConn, error) {
			return w.net.NewEndpoint(addr(), simnet.NodeBiDiLinkSettings{Latency: w.latency}), nil
		}}
}

// token returns a token that the broker accepts for so long.
func token(tenant string, validFor time.Duration) (string, error) {
	const brokersLeeway = time.Minute
	perms := []string{broker.ActionPublish.Permission("*"), broker.ActionSubscribe.Permission("*"), broker.ActionCacheRead.Permission("*")}
	return broker.MintToken(signingKey, keyID, tenant, perms, time.Now().Add(-brokersLeeway), validFor)
}

func (w *world) dial(ctx context.Context, c client.Config) (*client.Client, error) {
	c.Addr, c.TLS, c.Tenant = brokerAddr.String(), w.clientTLS, cmp.Or(c.Tenant, orders.Tenant)
	c.TokenFunc = func(context.Context) (string, error) { return token(c.Tenant, w.tokenLife) }
	c.PublishConnPool, c.PublishStreamsPerConn, c.EventConnPool = max(1, c.PublishConnPool), 1, max(1, c.EventConnPool)
	c.Logger = slog.New(slog.DiscardHandler)
	owner := c.Transport.Role
	c.Transport = w.transport(func() *net.UDPAddr { return w.router.newAddr(owner) })
	return client.Dial(ctx, c)
}

func (w *world) life() *life { return w.lives[len(w.lives)-1] }

// start begins a life, and learns its name from a subscription.
func (w *world) start() {
	ctx := w.t.Context()
	w.current.Store(int32(len(w.lives)))
	var err error
	w.broker, err = broker.New(w.config)
	w.must(err)
	w.listener, err = endpoint.Listen(brokerAddr.String(), w.serverTLS, w.transport(func() *net.UDPAddr { return brokerAddr }))
	w.must(err)
	go func() { w.served <- w.broker.Serve(ctx, w.listener) }()

	c, err := w.dial(ctx, client.Config{})
	w.must(err)
	sub, err := c.Subscribe(ctx, orders, client.SubscribeOptions{})
	w.must(err)
	w.lives = append(w.lives, &life{name: sub.Position().Life})
	w.must(c.Close(ctx))
}

// stop ends the broker in an orderly way.
func (w *world) stop(timeout time.Duration) {
	ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
	defer cancel()
	w.life().stopped = time.Now()
	discarded, err := w.broker.Shutdown(ctx)
	w.life().drained = err == nil && discarded == 0
	w.release()
}

// kill ends the broker so that no client hears of it.
func (w *world) kill() {
	w.life().killed = time.Now()
	w.router.cut.Store(true)
	w.must(w.broker.Close())
	w.release()
	w.router.cut.Store(false)
}

func (w *world) release() {
	w.must(<-w.served)
	w.must(w.listener.Close())
	w.life().published = w.broker.Stats().Streams[0].PublishedMsgs
	time.Sleep(10 * w.latency) // the last acks arrive before the next life begins
}

func (w *world) partition(d time.Duration) {
	w.life().partitioned = true
	w.router.cut.Store(true)
	time.Sleep(d)
	w.router.cut.Store(false)
}

// freeze is SIGSTOP and SIGCONT as the clients see them.
func (w *world) freeze(d time.Duration) {
	w.life().partitioned = true
	w.router.freeze()
	time.Sleep(d)
	w.router.thaw()
}

// vanish lets a subscriber come, read for a moment, and go without a word.
func (w *world) vanish() {
	const owner = "vanishes"
	ctx, cancel := context.WithTimeout(w.t.Context(), 100*latency)
	defer cancel()
	c, err := w.dial(ctx, client.Config{Transport: endpoint.Config{Role: owner}})
	w.must(err)
	_, err = c.Subscribe(ctx, orders, client.SubscribeOptions{})
	w.must(err)
	<-ctx.Done()
	w.router.unplug(owner)
	c.Close(ctx)
}
