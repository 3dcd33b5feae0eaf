// Package brokertest runs a broker on a simulated network, so that tests can send raw frames to it. Its
// functions must be called inside a testing/synctest bubble. Everything they start is shut down when
// the test ends.
package brokertest

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/tls"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"felix/broker"
	"felix/client/endpoint"
	"felix/internal/felix/transport"
)

// Tenant and KeyID are the tenant and the key id of Net.Token.
const (
	Tenant = "t1"
	KeyID  = "k1"
)

// AllPerms grants access to every stream and cache. Net.Token uses these permissions.
var AllPerms = []string{
	"stream.publish:stream:*",
	"stream.subscribe:stream:*",
	"cache.read:cache:*",
	"cache.write:cache:*",
}

// Demo is a stream that Start registers with every broker.
var Demo = broker.Scope{Tenant: Tenant, Namespace: "default", Stream: "demo"}

// Defaults for Options.
const (
	defaultLatency = time.Millisecond
	defaultHosts   = 8
)

// Options configures a test network. The zero value is ready to use.
type Options struct {
	// Latency is the simulated delay in each direction. If zero, 1 ms.
	Latency time.Duration
	// Hosts is the number of client endpoints. Each connection uses up one endpoint. If zero, 8.
	Hosts int
	// OneAddress gives all clients the same IP address, as behind a NAT.
	OneAddress bool
	// Server and Client are transport settings. ListenPacket is replaced by the simulated network.
	Server, Client endpoint.Config
}

// Net is a simulated network with one broker.
type Net struct {
	TB     testing.TB
	Broker *broker.Broker
	Key    ed25519.PrivateKey // signs the tokens
	Addr   string             // the broker's host:port
	TLS    *tls.Config        // client configuration that trusts the broker's certificate

	sim          *simnet.Simnet
	clientConfig transport.Config
	listener     *transport.Listener // nil after Close
	served       chan error          // receives the result of Broker.Serve

	mu    sync.Mutex
	hosts []net.PacketConn  // unused client endpoints
	conns []*transport.Conn // dialled connections, for Close
}

// Start runs a broker that serves cfg.Streams and Demo. If cfg has no Verifier, the broker accepts
// tokens from TokenFor for every tenant that has a stream. The network is closed when the test ends,
// but the test may call Close earlier.
func Start(tb testing.TB, cfg broker.Config, o Options) *Net {
	tb.Helper()
	if o.Latency == 0 {
		o.Latency = defaultLatency
	}
	if o.Hosts == 0 {
		o.Hosts = defaultHosts
	}
	seed := sha256.Sum256([]byte("brokertest")) // fixed, so that every Net has the same key
	n := &Net{
		TB:           tb,
		Key:          ed25519.NewKeyFromSeed(seed[:]),
		sim:          &simnet.Simnet{Router: &simnet.PerfectRouter{}},
		clientConfig: o.Client,
		served:       make(chan error, 1),
	}
	n.Broker = n.newBroker(cfg)

	// The simulated network needs all endpoints before it starts, so create the client endpoints now.
	link := simnet.NodeBiDiLinkSettings{Latency: o.Latency}
	for i := range o.Hosts {
		n.hosts = append(n.hosts, n.sim.NewEndpoint(clientAddr(i, o.OneAddress), link))
	}
	n.listen(o.Server, link)

	go func() { n.served <- n.Broker.Serve(context.Background(), n.listener) }()
	tb.Cleanup(n.Close)
	return n
}

// newBroker returns a broker for cfg, with Demo and the default Verifier added.
func (n *Net) newBroker(cfg broker.Config) *broker.Broker {
	n.TB.Helper()
	jwks, err := broker.JWKS(n.Key.Public().(ed25519.PublicKey), KeyID)
	n.must(err)
	cfg.Streams = append(cfg.Streams, Demo)
	if cfg.Verifier == nil {
		jwksByTenant := make(map[string][]byte)
		for _, s := range cfg.Streams {
			jwksByTenant[s.Tenant] = jwks
		}
		cfg.Verifier, err = broker.NewKeyring(jwksByTenant)
		n.must(err)
	}
	b, err := broker.New(cfg)
	n.must(err)
	return b
}

// clientAddr returns the address of client endpoint i, counted from 0. The clients differ in their
// IP address or, with oneAddress, in their port.
func clientAddr(i int, oneAddress bool) *net.UDPAddr {
	if oneAddress {
		return &net.UDPAddr{IP: net.IPv4(1, 0, 0, 2), Port: 5002 + i}
	}
	return &net.UDPAddr{IP: net.IPv4(1, 0, 0, byte(2+i)), Port: 5000}
}

// brokerAddr returns the address of the broker's endpoint.
func brokerAddr() *net.UDPAddr {
	return &net.UDPAddr{IP: net.IPv4(1, 0, 0, 1), Port: 5000}
}

// listen opens the broker's listener with a new certificate. It sets n.listener, n.Addr and n.TLS.
func (n *Net) listen(cfg transport.Config, link simnet.NodeBiDiLinkSettings) {
	n.TB.Helper()
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	n.must(err)
	serverTLS, err := transport.ServerTLS(certPEM, keyPEM)
	n.must(err)
	n.TLS, err = transport.ClientTLS(transport.ClientTLSOptions{CAPEM: certPEM})
	n.must(err)

	addr := brokerAddr()
	cfg.ListenPacket = func(string, string) (net.PacketConn, error) {
		return n.sim.NewEndpoint(addr, link), nil
	}
	n.listener, err = transport.Listen(addr.String(), serverTLS, cfg)
	n.must(err)
	n.Addr = n.listener.Addr().String()
}

// Close shuts down the clients, the broker and the network. It fails the test if the broker has
// leaked a batch, that is, has not returned a message buffer to its pool.
func (n *Net) Close() {
	n.mu.Lock()
	conns := n.conns
	n.conns = nil
	n.mu.Unlock()
	for _, c := range conns {
		c.Close(transport.CodeDone, "")
	}
	if n.listener == nil { // the test has called Close before
		return
	}
	n.must(n.Broker.Close())
	n.must(<-n.served)
	n.must(n.listener.Close())
	n.listener = nil
	n.sim.Close()
	if live := n.Broker.Stats().LiveBatches; live != 0 {
		n.TB.Errorf("%d batches are still held after Close", live)
	}
}

// must fails the test if err is not nil.
func (n *Net) must(err error) {
	n.TB.Helper()
	if err != nil {
		n.TB.Fatal(err)
	}
}

// Token returns a token for Tenant with all permissions, valid for 1 h.
func (n *Net) Token() string { return n.TokenFor(Tenant, AllPerms...) }

// TokenFor returns a token for a tenant with these permissions, valid for 1 h.
func (n *Net) TokenFor(tenant string, perms ...string) string {
	token, err := broker.MintToken(n.Key, KeyID, tenant, perms, time.Now(), time.Hour)
	n.must(err)
	return token
}

// Dial opens a connection from an unused endpoint.
func (n *Net) Dial() *endpoint.Conn { return n.DialConfig(n.clientConfig) }

// DialConfig is like Dial, but uses cfg instead of Options.Client.
func (n *Net) DialConfig(cfg endpoint.Config) *endpoint.Conn {
	n.TB.Helper()
	host := n.Host()
	cfg.ListenPacket = func(string, string) (net.PacketConn, error) { return host, nil }
	c, err := transport.Dial(context.Background(), n.Addr, n.TLS, cfg)
	n.must(err)
	n.mu.Lock()
	n.conns = append(n.conns, c)
	n.mu.Unlock()
	return c
}

// Host returns an unused endpoint of the network. It fails the test if there is none; see
// Options.Hosts.
func (n *Net) Host() net.PacketConn {
	n.TB.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.hosts) == 0 {
		n.TB.Fatal("no host left: set Options.Hosts")
	}
	host := n.hosts[0]
	n.hosts = n.hosts[1:]
	return host
}
